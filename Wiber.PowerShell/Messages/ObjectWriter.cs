using System.Buffers;
using System.Collections;
using System.Collections.Specialized;
using System.Data;
using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>Writes a PowerShell object as JSON. It writes the whole object, or rejects it. Not thread-safe.</summary>
/// <param name="depthMax">How many levels the object may have.</param>
internal sealed class ObjectWriter(int depthMax = PayloadForm.JsonDepthMax)
{
    /// <summary>The default limit of a payload. Readers accept 64 levels, including those around the payload.</summary>
    public const int DepthMax = 60;

    private const int ShownStepsMax = 8;

    private static readonly JsonWriterOptions Compact = new()
    {
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly ArrayBufferWriter<byte> _buffer = new();

    /// <summary>A step is the name of a member, or without one the index of an item.</summary>
    private readonly Stack<(string? Name, int Index)> _path = new();
    private readonly Stack<object> _around = new();

    /// <summary>Whether the methods that write a value return its <see cref="PayloadTypes"/>.</summary>
    public bool DescribesTypes { get; init; }

    /// <summary>The size after which the JSON is incomplete. The caller must reject it, and some collections are infinite.</summary>
    public int BytesMax { get; init; } = int.MaxValue;

    /// <summary>Lists all properties. Only a custom object that was deserialized, and has lost this type name, has adapted ones.</summary>
    public static PSPropertyInfo[] ListProperties(PSObject value)
    {
        bool isCustom = value.BaseObject is JsonPayload
            || (value.BaseObject is PSCustomObject && value.TypeNames.Contains(typeof(PSCustomObject).FullName!));
        PSPropertyInfo[] extended = isCustom ? [.. AddedProperties.ExtendedOf(value)] : [];
        return extended.Length > 0 ? extended : [.. value.Properties];
    }

    /// <param name="value">The object.</param>
    /// <param name="properties">Its properties, if the caller has already listed them.</param>
    /// <exception cref="CommandException">JSON cannot hold the whole object.</exception>
    public (byte[] Json, string? Types) Write(object? value, PSPropertyInfo[]? properties = null)
    {
        // The previous object may have been rejected halfway.
        _buffer.ResetWrittenCount();
        _path.Clear();
        _around.Clear();
        string? types;
        using (var writer = new Utf8JsonWriter(_buffer, Compact))
        {
            types = Write(writer, value, properties);
        }

        return (_buffer.WrittenSpan.ToArray(), types);
    }

    private string? Write(Utf8JsonWriter writer, object? value, PSPropertyInfo[]? properties = null)
    {
        object? plain = value is PSObject wrapped && wrapped.BaseObject is not PSCustomObject ? wrapped.BaseObject : value;
        OpaqueValues.RequireNoSecret(plain);
        bool mayHaveText = value is PSObject && plain is double or DateTime or DateTimeOffset or DateOnly or TimeOnly;
        string? sent = mayHaveText ? SentText.Find(value) : null;
        if (sent is not null && plain is double)
        {
            writer.WriteRawValue(sent);
            return null;
        }

        if (TryWriteScalar(writer, sent ?? OpaqueValues.FindText(plain) ?? plain))
        {
            AddedProperties.RequireNone(value);

            // A number is a string only if it is not finite.
            return !DescribesTypes || plain is null || (plain is double number && double.IsFinite(number))
                ? null
                : PayloadTypes.OfString(plain.GetType());
        }

        if (IsInFile && plain is not (PSObject or IEnumerable))
        {
            // A file's folder, drive and provider lead to the whole file system, and their names identify them.
            writer.WriteStringValue(WholeText.Require(LanguagePrimitives.ConvertTo<string>(value), "text"));
            return null;
        }

        if (_around.Contains(plain!, ReferenceEqualityComparer.Instance))
        {
            throw Reject("refers to an object that contains it");
        }

        if (_around.Count >= depthMax)
        {
            throw Reject($"exceeds the limit of {depthMax} levels");
        }

        _around.Push(plain!);
        string? types = plain switch
        {
            IDictionary table => WriteMembers(writer, ReadInOrder(table).Concat(ReadAdded(value)), isHashtable: true),
            DataSet set => WriteMembers(writer, ReadTables(set).Concat(ReadAdded(value))),
            DataTable table => WriteItems(writer, value, table.Rows.Cast<DataRow>().Where(row => row.RowState != DataRowState.Deleted)),
            DataRow row => WriteMembers(writer, ReadColumns(row.Table, index => row[index]).Concat(ReadAdded(value))),
            DataRowView row => WriteMembers(writer, ReadColumns(row.Row.Table, index => row[index]).Concat(ReadAdded(value))),
            IDataRecord row and not IEnumerable => WriteMembers(
                writer, Enumerable.Range(0, row.FieldCount).Select(i => (row.GetName(i), (object?)row[i])).Concat(ReadAdded(value))),
            NameObjectCollectionBase or Array { Rank: > 1 } => throw Reject($"is a {plain.GetType().Name}, which is not a simple list"),
            IEnumerable many => WriteItems(writer, value, many),
            IDisposable => throw Reject($"is a {plain.GetType().Name}, which is a live resource"),
            _ => WriteMembers(writer, ReadProperties(PSObject.AsPSObject(value), properties), hasUniqueNames: true),
        };
        _around.Pop();
        return types;
    }

    private string? WriteItems(Utf8JsonWriter writer, object? list, IEnumerable items)
    {
        AddedProperties.RequireNone(list);
        writer.WriteStartArray();
        List<string?>? types = DescribesTypes ? [] : null;
        int i = 0;
        foreach (object? each in items)
        {
            string? inner = WriteInner(writer, (null, i++), each);
            types?.Add(inner);
            if (IsTooLarge(writer))
            {
                break;
            }
        }

        writer.WriteEndArray();
        return types is null ? null : PayloadTypes.OfItems(types);
    }

    private string? WriteMembers(
        Utf8JsonWriter writer, IEnumerable<(string Name, object? Value)> members, bool isHashtable = false, bool hasUniqueNames = false)
    {
        List<(string, string?)>? types = DescribesTypes ? [] : null;
        HashSet<string>? names = hasUniqueNames ? null : new(StringComparer.Ordinal);
        writer.WriteStartObject();
        foreach ((string name, object? value) in members)
        {
            writer.WritePropertyName(names?.Add(name) == false ? throw Reject($"has the name \"{name}\" twice") : WholeText.Require(name, "name"));
            string? inner = WriteInner(writer, (name, 0), value);
            types?.Add((name, inner));
            if (IsTooLarge(writer))
            {
                break;
            }
        }

        writer.WriteEndObject();
        return types is null ? null : PayloadTypes.OfProperties(types, isHashtable);
    }

    private string? WriteInner(Utf8JsonWriter writer, (string? Name, int Index) step, object? value)
    {
        _path.Push(step);
        string? types = Write(writer, value);
        _path.Pop();
        return types;
    }

    private bool IsInFile => _around.TryPeek(out object? parent) && parent is FileSystemInfo;

    private bool IsTooLarge(Utf8JsonWriter writer) => writer.BytesCommitted + writer.BytesPending > BytesMax;

    private string ShownPath =>
        string.Concat(_path.Reverse().Take(ShownStepsMax).Select(step => step.Name is null ? $"[{step.Index}]" : $".{step.Name}"));

    private CommandException Reject(string problem) => CommandException.InvalidArgument(
        $"the object cannot be sent whole: $_{ShownPath}{(_path.Count > ShownStepsMax ? "…" : "")} "
        + $"{problem}; choose its properties with Select-Object, or convert it to a string",
        "Send only the data that the receiver needs.");

    /// <summary>A hashtable has another order in each process, but a repeated message must have the same checksum.</summary>
    private static IEnumerable<(string Name, object? Value)> ReadInOrder(IDictionary table) =>
        table.GetType() == typeof(Hashtable) ? ReadTable(table).OrderBy(each => each.Name, StringComparer.Ordinal) : ReadTable(table);

    private static IEnumerable<(string Name, object? Value)> ReadTable(IDictionary table)
    {
        foreach (DictionaryEntry each in table)
        {
            yield return (each.Key as string ?? LanguagePrimitives.ConvertTo<string>(each.Key), each.Value);
        }
    }

    private static IEnumerable<(string Name, object? Value)> ReadColumns(DataTable table, Func<int, object?> read) =>
        table.Columns.Cast<DataColumn>().Select(column => (column.ColumnName, read(column.Ordinal)));

    private static IEnumerable<(string Name, object? Value)> ReadTables(DataSet set) =>
        set.Tables.Cast<DataTable>().Select(each => (each.TableName, (object?)each));

    private IEnumerable<(string Name, object? Value)> ReadAdded(object? value) =>
        AddedProperties.Of(value).Select(each => (each.Name, Read(each)));

    private (string Name, object? Value)[] ReadProperties(PSObject value, PSPropertyInfo[]? properties)
    {
        (string, object?)[] members = [.. (properties ?? ListProperties(value)).Where(each => each.IsGettable).Select(each => (each.Name, Read(each)))];
        return members.Length > 0 || value.BaseObject is PSCustomObject or JsonPayload
            ? members
            : throw Reject($"is a {value.BaseObject.GetType().Name}, which has no properties");
    }

    private object? Read(PSPropertyInfo property)
    {
        try
        {
            return property.Value;
        }
        catch (GetValueException error)
        {
            // Some properties of a file, such as its version, exist only if it can be opened.
            return IsInFile ? null : throw Reject($"cannot return its property {property.Name} ({error.GetBaseException().Message})");
        }
    }

    private static bool TryWriteScalar(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case null or DBNull:
                writer.WriteNullValue();
                break;
            case string text:
                writer.WriteStringValue(WholeText.Require(text, "text"));
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case SwitchParameter flag:
                writer.WriteBooleanValue(flag.IsPresent);
                break;
            case double number when double.IsFinite(number):
                writer.WriteNumberValue(number);
                break;
            case float number when float.IsFinite(number):
                writer.WriteNumberValue(number);
                break;
            case double or float:
                // JSON has only finite numbers.
                writer.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
            case decimal number:
                writer.WriteNumberValue(number);
                break;
            case byte or sbyte or short or ushort or int or uint or long:
                writer.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case ulong number:
                writer.WriteNumberValue(number);
                break;
            case BigInteger number:
                writer.WriteRawValue(number.ToString(CultureInfo.InvariantCulture));
                break;
            case DateTime time:
                writer.WriteStringValue(time);
                break;
            case DateTimeOffset time:
                writer.WriteStringValue(time);
                break;
            case DateOnly or TimeOnly:
                writer.WriteStringValue(((IFormattable)value).ToString("o", CultureInfo.InvariantCulture));
                break;
            case TimeSpan time:
                writer.WriteStringValue(time.ToString("c", CultureInfo.InvariantCulture));
                break;
            case byte[] bytes:
                writer.WriteBase64StringValue(bytes);
                break;
            case JsonElement { ValueKind: not JsonValueKind.Undefined } json:
                json.WriteTo(writer);
                break;
            case JsonNode json:
                json.WriteTo(writer);
                break;
            default:
                return false;
        }

        return true;
    }
}
