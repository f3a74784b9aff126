using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Wiber.Admin.Importing;

/// <summary>The fields of a message in JSON. Those up to <see cref="Headers"/> can also come from the template.</summary>
internal enum LineField
{
    Id,
    Key,
    Sender,
    Recipient,
    ContentType,
    Headers,
    Payload,
    Encoding,
    Timestamp,
    ClientTimestamp,
    IdIsExplicit,
    ClockOffsetMs,
    ClockBoundMs,
    KeyBase64,
    HeaderList,
    PayloadIsNull,
    DelayMs,
    DeliverAt,
    Topic,
    Offset,
    Hlc,
    CorrectedTimestamp,
    CorrectedBoundMs,

    /// <summary>A field of a stored message that a copy does not need.</summary>
    Ignored,
    Unknown,
}

/// <summary>The kind of a field's value and its position in the line.</summary>
internal readonly record struct LineValue(JsonTokenType Kind, int Start, int End);

/// <summary>
/// Locates the fields of a line in one pass, and decodes a value on demand. A <see cref="JsonDocument"/> would search the line
/// again for each optional field, which takes longer than the nodes need to store the message.
/// </summary>
internal readonly ref struct JsonLineFields
{
    public const int Count = (int)LineField.Unknown + 1;

    private static readonly JsonReaderOptions Options = new() { MaxDepth = PayloadForm.JsonDepthMax + 1 };

    private readonly ReadOnlyMemory<byte> _line;
    private readonly Span<LineValue> _values;

    /// <param name="line">Valid UTF-8.</param>
    /// <param name="values">Cleared space for <see cref="Count"/> values.</param>
    /// <exception cref="JsonException">The line is not a single JSON value.</exception>
    public JsonLineFields(ReadOnlyMemory<byte> line, Span<LineValue> values)
    {
        _line = line;
        _values = values;
        var json = new Utf8JsonReader(line.Span, Options);
        json.Read();
        IsObject = json.TokenType == JsonTokenType.StartObject;
        while (IsObject && json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            ReadOnlySpan<byte> name = json.ValueIsEscaped ? Encoding.UTF8.GetBytes(json.GetString()!) : json.ValueSpan;
            LineField field = Find(name);
            json.Read();
            (JsonTokenType kind, int start) = (json.TokenType, (int)json.TokenStartIndex);
            json.Skip();
            if (kind != JsonTokenType.Null || field > LineField.Headers)
            {
                values[(int)field] = new LineValue(kind, start, (int)json.BytesConsumed);
            }

            if (field == LineField.Unknown || (kind != JsonTokenType.Null && !IsValid(field, kind)))
            {
                InvalidName ??= Encoding.UTF8.GetString(name);
            }
        }

        while (json.Read())
        {
            // The reader throws if the rest of the line is invalid.
        }
    }

    public bool IsObject { get; }

    /// <summary>The name of the first field that is unknown or has the wrong type, or null.</summary>
    public string? InvalidName { get; }

    /// <summary>The kind of a field's value; <see cref="JsonTokenType.None"/> if the field is missing.</summary>
    public JsonTokenType KindOf(LineField field) => _values[(int)field].Kind;

    /// <summary>Whether a field is present and not null.</summary>
    public bool Has(LineField field) => KindOf(field) is not (JsonTokenType.None or JsonTokenType.Null);

    /// <summary>The JSON text of a value.</summary>
    public ReadOnlyMemory<byte> Raw(LineField field) => _line[_values[(int)field].Start.._values[(int)field].End];

    /// <summary>Returns a reader at the first token of a value.</summary>
    public Utf8JsonReader Open(LineField field)
    {
        var json = new Utf8JsonReader(Raw(field).Span, Options);
        json.Read();
        return json;
    }

    /// <summary>The UTF-8 text of a string value. It refers to the line unless it has escapes.</summary>
    /// <exception cref="InvalidOperationException">It has an unpaired surrogate.</exception>
    public ReadOnlyMemory<byte> Utf8(LineField field)
    {
        ReadOnlyMemory<byte> text = Raw(field)[1..^1];
        if (!text.Span.Contains((byte)'\\'))
        {
            return text;
        }

        byte[] unescaped = new byte[text.Length];
        return unescaped.AsMemory(0, Open(field).CopyString(unescaped));
    }

    /// <summary>A string value, or null if the field has none.</summary>
    /// <exception cref="InvalidOperationException">It has an unpaired surrogate.</exception>
    public string? Text(LineField field) =>
        KindOf(field) == JsonTokenType.String ? Encoding.UTF8.GetString(Utf8(field).Span) : null;

    /// <summary>A number value, or null if the field has none.</summary>
    public double? Number(LineField field) =>
        KindOf(field) == JsonTokenType.Number && Open(field).TryGetDouble(out double number) ? number : null;

    private static LineField Find(ReadOnlySpan<byte> utf8)
    {
        const int NameLengthMax = 18;
        Span<char> name = stackalloc char[NameLengthMax];
        bool isAscii = Ascii.ToUtf16(utf8, name, out int length) == OperationStatus.Done;
        return !isAscii ? LineField.Unknown : name[..length] switch
        {
            "payload" => LineField.Payload,
            "id" => LineField.Id,
            "key" => LineField.Key,
            "sender" => LineField.Sender,
            "recipient" => LineField.Recipient,
            "contentType" => LineField.ContentType,
            "headers" => LineField.Headers,
            "encoding" => LineField.Encoding,
            "timestamp" => LineField.Timestamp,
            "clientTimestamp" => LineField.ClientTimestamp,
            "idIsExplicit" => LineField.IdIsExplicit,
            "clockOffsetMs" => LineField.ClockOffsetMs,
            "clockBoundMs" => LineField.ClockBoundMs,
            "keyBase64" => LineField.KeyBase64,
            "headerList" => LineField.HeaderList,
            "payloadIsNull" => LineField.PayloadIsNull,
            "delayMs" => LineField.DelayMs,
            "deliverAt" => LineField.DeliverAt,
            "topic" => LineField.Topic,
            "offset" => LineField.Offset,
            "hlc" => LineField.Hlc,
            "correctedTimestamp" => LineField.CorrectedTimestamp,
            "correctedBoundMs" => LineField.CorrectedBoundMs,
            "partition" or "term" or "timestampBoundMs" or "late" => LineField.Ignored,
            _ => LineField.Unknown,
        };
    }

    private bool IsValid(LineField field, JsonTokenType kind) => field switch
    {
        <= LineField.ContentType or LineField.Timestamp or LineField.ClientTimestamp or LineField.KeyBase64 =>
            kind == JsonTokenType.String,
        LineField.IdIsExplicit or LineField.PayloadIsNull => kind is JsonTokenType.True or JsonTokenType.False,
        LineField.ClockOffsetMs or LineField.ClockBoundMs => kind == JsonTokenType.Number,
        LineField.Headers => kind == JsonTokenType.StartObject,
        LineField.HeaderList => kind == JsonTokenType.StartArray,
        LineField.DelayMs => JsonLineTimes.ReadDelay(this) is not null,
        LineField.DeliverAt => JsonLineTimes.Read(this, LineField.DeliverAt) is not null,
        _ => true,
    };
}
