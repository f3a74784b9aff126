using System.Buffers;
using System.Collections;
using System.Data;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Management.Automation;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.PowerShell.Errors;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Writes a PowerShell value as JSON, with the <see cref="PayloadTypes"/> that restore it. It walks only <see cref="Scalars"/>, tables,
/// and types whose <see cref="ObjectShape"/> is known, and rejects everything else. Not thread-safe.
/// </summary>
/// <param name="depthMax">How many levels the value may have.</param>
[SuppressMessage("Design", "CA1001", Justification = "The JSON writer holds only the buffer.")]
internal sealed class ObjectWriter(int depthMax = PayloadForm.JsonDepthMax)
{
    /// <summary>The default limit of a payload. Readers accept 64 levels, including those around the payload.</summary>
    public const int DepthMax = 60;

    private const int ShownStepsMax = 8;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Utf8JsonWriter _json = new(
        Stream.Null, new JsonWriterOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

    /// <summary>A step is the name of a member, or without one the index of an item.</summary>
    private readonly Stack<(string? Name, int Index)> _path = new();
    private readonly Stack<object> _containers = new();

    public PropertyLister Lister { get; init; } = new();

    /// <summary>Whether the types mark a dictionary, so that it is received as a hashtable instead of an object.</summary>
    public bool KeepsHashtables { get; init; }

    /// <summary>The size after which the JSON is incomplete. The caller must reject it, and some collections are infinite.</summary>
    public int BytesMax { get; init; } = int.MaxValue;

    private bool IsInFile => _containers.TryPeek(out object? parent) && parent is FileSystemInfo;

    private bool IsTooLarge => _json.BytesCommitted + _json.BytesPending > BytesMax;

    /// <param name="value">The value.</param>
    /// <param name="properties">Its properties, if the caller has already listed them.</param>
    /// <exception cref="CommandException">JSON cannot hold the whole value.</exception>
    public (byte[] Json, string? Types) Write(object? value, PSPropertyInfo[]? properties = null)
    {
        // The previous value may have been rejected halfway.
        _buffer.ResetWrittenCount();
        _json.Reset(_buffer);
        _path.Clear();
        _containers.Clear();
        try
        {
            string? types = WriteValue(value, properties);
            _json.Flush();
            return (_buffer.WrittenSpan.ToArray(), types);
        }
        catch (Exception error) when (error is not (CommandException or EncoderFallbackException or PipelineStoppedException))
        {
            // An enumerator is the code of the value's own type, and can throw anything.
            throw Reject($"cannot be read ({error.GetBaseException().Message}); {ObjectShape.SelectRemedy}");
        }
    }

    /// <returns>The types of the value, or null if it needs none.</returns>
    private string? WriteValue(object? value, PSPropertyInfo[]? properties = null)
    {
        object? plain = Scalars.Unwrap(value);
        if (plain is not PSObject && TryWriteScalar(value, plain, out string? types))
        {
            AddedProperties.RequireNone(plain is null ? null : value);
            return types;
        }

        Scalars.RequireNoSecret(plain);
        if (IsInFile && plain is FileSystemInfo or PSDriveInfo or ProviderInfo or FileVersionInfo)
        {
            // A file's folder, drive and provider lead to the whole file system, and their names identify them.
            _json.WriteStringValue(WholeText.Require(LanguagePrimitives.ConvertTo<string>(value), "text"));
            return null;
        }

        if (_containers.Count > 0 && _containers.Contains(plain!, ReferenceEqualityComparer.Instance))
        {
            throw Reject($"refers to an object that contains it; {ObjectShape.SelectRemedy}");
        }

        if (_containers.Count >= depthMax)
        {
            throw Reject($"exceeds the limit of {depthMax} levels; {ObjectShape.SelectRemedy}");
        }

        _containers.Push(plain!);
        types = WriteContainer(value!, plain!, properties);
        _containers.Pop();
        return types;
    }

    private string? WriteContainer(object value, object plain, PSPropertyInfo[]? properties) => plain switch
    {
        PSObject or JsonPayload => WriteRecord(PSObject.AsPSObject(value), properties),
        DataSet set => WriteMap(value, set.Tables.Cast<DataTable>().Select(table => (table.TableName, (object?)table))),
        DataTable table => WriteList(value, table.Rows.Cast<DataRow>().Where(row => row.RowState != DataRowState.Deleted)),
        DataView or IDataReader and IEnumerable => WriteList(value, (IEnumerable)plain),
        DataRow row => WriteMap(value, ReadColumns(row.Table, index => row[index])),
        DataRowView row => WriteMap(value, ReadColumns(row.Row.Table, index => row[index])),
        IDataRecord row => WriteMap(value, Enumerable.Range(0, row.FieldCount).Select(i => (row.GetName(i), (object?)row[i]))),
        _ => ObjectShape.Of(plain) switch
        {
            { Kind: ShapeKind.List } => WriteList(value, (IEnumerable)plain),
            { Kind: ShapeKind.Map } => WriteMap(value, ReadEntries((IEnumerable)plain), KeepsHashtables),
            { Kind: ShapeKind.Record } => WriteRecord(PSObject.AsPSObject(value), properties),
            { Kind: ShapeKind.JsonNetValue } => WriteValue(ReadMember(plain, "Value")),
            { Kind: ShapeKind.JsonNetContainer } => WriteValue(JsonElement.Parse(plain.ToString()!)),
            var unknown => throw Reject(unknown.Problem!),
        },
    };

    private string? WriteList(object list, IEnumerable items)
    {
        AddedProperties.RequireNone(list);
        _json.WriteStartArray();
        List<string?> types = [];
        foreach (object? item in items)
        {
            _path.Push((null, types.Count));
            types.Add(WriteValue(item));
            _path.Pop();
            if (IsTooLarge)
            {
                break;
            }
        }

        _json.WriteEndArray();
        return PayloadTypes.OfItems(types);
    }

    private string? WriteMap(object map, IEnumerable<(string Name, object? Value)> entries, bool isHashtable = false)
    {
        List<(string, string?)>? types = isHashtable ? [] : null;
        var names = new HashSet<string>(StringComparer.Ordinal);
        _json.WriteStartObject();
        foreach ((string name, object? value) in entries.Concat(AddedProperties.Of(map).Select(added => (added.Name, Read(added)))))
        {
            if (!names.Add(name))
            {
                throw Reject($"has the name \"{name}\" twice; {ObjectShape.SelectRemedy}");
            }

            if (!TryWriteMember(name, value, ref types))
            {
                break;
            }
        }

        _json.WriteEndObject();
        return types is null ? null : PayloadTypes.OfProperties(types, isHashtable);
    }

    private string? WriteRecord(PSObject record, PSPropertyInfo[]? properties)
    {
        properties ??= Lister.List(record);
        if (properties.Length == 0 && record.BaseObject is not (PSCustomObject or JsonPayload))
        {
            throw Reject($"is a {record.BaseObject.GetType().Name}, which has no properties; {ObjectShape.SelectRemedy}");
        }

        List<(string, string?)>? types = null;
        _json.WriteStartObject();
        foreach (PSPropertyInfo property in properties)
        {
            if (!property.IsGettable)
            {
                continue;
            }

            object? value = Read(property);
            if (IsLinkToTable(record, property.Name, value))
            {
                throw Reject(
                    $"is selected from a database row, and its property {property.Name} also has the columns that were not selected; "
                    + "name the columns in Select-Object, or add Table, ItemArray, Row and DataView to -ExcludeProperty");
            }

            if (!TryWriteMember(property.Name, value, ref types))
            {
                break;
            }
        }

        _json.WriteEndObject();
        return types is null ? null : PayloadTypes.OfProperties(types);
    }

    /// <returns>False if the JSON has become too large.</returns>
    private bool TryWriteMember(string name, object? value, ref List<(string, string?)>? types)
    {
        _json.WritePropertyName(WholeText.Require(name, "name"));
        _path.Push((name, 0));
        if (WriteValue(value) is { } type)
        {
            (types ??= []).Add((name, type));
        }

        _path.Pop();
        return !IsTooLarge;
    }

    private bool TryWriteScalar(object? value, object? plain, out string? types)
    {
        types = null;
        switch (plain)
        {
            case null or DBNull:
                _json.WriteNullValue();
                return true;
            case string text:
                _json.WriteStringValue(WholeText.Require(text, "text"));
                return true;
            case bool or SwitchParameter:
                _json.WriteBooleanValue(LanguagePrimitives.IsTrue(plain));
                return true;
            case IFormattable number when Scalars.IsNumber(plain):
                types = WriteNumber(value, number);
                return true;
            case DateTime or DateTimeOffset or DateOnly or TimeOnly when value is PSObject && SentText.Find(value) is { } sent:
                _json.WriteStringValue(sent);
                break;
            case DateTime time:
                _json.WriteStringValue(time);
                break;
            case DateTimeOffset time:
                _json.WriteStringValue(time);
                break;
            case byte[] bytes when plain.GetType() == typeof(byte[]):
                _json.WriteBase64StringValue(bytes);
                break;
            case JsonElement json:
                json.WriteTo(_json);
                break;
            case JsonNode json:
                json.WriteTo(_json);
                break;
            default:
                if (Scalars.FindText(plain) is not { } standard)
                {
                    return false;
                }

                _json.WriteStringValue(WholeText.Require(standard, "text"));
                break;
        }

        types = PayloadTypes.OfString(plain.GetType());
        return true;
    }

    private string? WriteNumber(object? value, IFormattable number)
    {
        if (value is PSObject && Scalars.FindSpelling(value, number) is [var first, ..] name && char.IsLetter(first))
        {
            // A deserialized enum is a number whose text is its name.
            _json.WriteStringValue(name);
            return null;
        }

        // A received double keeps the digits that it cannot hold.
        string text = (value is PSObject && number is double ? SentText.Find(value) : null) ?? number.ToString(null, CultureInfo.InvariantCulture);
        if (char.IsAsciiDigit(text[^1]))
        {
            _json.WriteRawValue(text, skipInputValidation: true);
            return null;
        }

        // JSON has only finite numbers.
        _json.WriteStringValue(text);
        return PayloadTypes.OfString(typeof(double));
    }

    /// <summary>Select-Object * also copies the properties through which a row reaches its table.</summary>
    private static bool IsLinkToTable(PSObject record, string name, object? value) =>
        name is "Table" or "ItemArray" or "Row" or "DataView"
        && (name, Scalars.Unwrap(value)) is ("Table", DataTable) or ("ItemArray", IList) or ("Row", DataRow) or ("DataView", DataView)
        && record.TypeNames.Any(type => type.Contains("Selected.", StringComparison.Ordinal));

    private static IEnumerable<(string Name, object? Value)> ReadColumns(DataTable table, Func<int, object?> read) =>
        table.Columns.Cast<DataColumn>().Select(column => (column.ColumnName, read(column.Ordinal)));

    private static List<(string Name, object? Value)> ReadEntries(IEnumerable map)
    {
        List<(string Name, object? Value)> entries = [];
        if (map is IDictionary table)
        {
            foreach (DictionaryEntry entry in table)
            {
                entries.Add((Scalars.ToText(entry.Key), entry.Value));
            }
        }
        else
        {
            entries.AddRange(map.Cast<object>().Select(pair => (Scalars.ToText(ReadMember(pair, "Key")), ReadMember(pair, "Value"))));
        }

        // A hashtable has another order in each process, but a repeated message must have the same checksum.
        if (map.GetType() == typeof(Hashtable))
        {
            entries.Sort((left, right) => string.CompareOrdinal(left.Name, right.Name));
        }

        return entries;
    }

    private static object? ReadMember(object owner, string name) => owner.GetType().GetProperty(name)!.GetValue(owner);

    private object? Read(PSPropertyInfo property)
    {
        try
        {
            return property.Value;
        }
        catch (GetValueException error)
        {
            // Some properties of a file, such as its version, exist only if it can be opened.
            return IsInFile ? null : throw Reject(
                $"cannot return its property {property.Name} ({error.GetBaseException().Message}); {ObjectShape.SelectRemedy}");
        }
    }

    private CommandException Reject(string problem)
    {
        string path = string.Concat(_path.Reverse().Take(ShownStepsMax).Select(step => step.Name is null ? $"[{step.Index}]" : $".{step.Name}"));
        return CommandException.InvalidArgument(
            $"the object cannot be sent whole: $_{path}{(_path.Count > ShownStepsMax ? "…" : "")} {problem}",
            "Send only the data that the receiver needs.");
    }
}
