using System.Collections;
using System.Data;
using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Client.Text;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Writes PowerShell objects as JSON. Tables, lists and custom objects are data, and written whole. Of other objects, such as a
/// process, one leads to the next without end, so they are followed only so far; what lies deeper is written as text, as
/// ConvertTo-Json does, and so is what an object says of itself within itself.
/// </summary>
/// <param name="dataDepth">How many levels of data are written.</param>
/// <param name="objectDepth">How many levels are written from the first object on that is not data.</param>
internal sealed class ObjectWriter(int dataDepth, int objectDepth)
{
    /// <summary>What every reader of a message takes: 64 levels, with those around the payload.</summary>
    public const int DepthMax = 60;

    private static readonly JsonWriterOptions Compact = new()
    {
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Stack<string> _path = new();
    private readonly Stack<object> _around = new();

    /// <summary>Where something was first written as text because it lies too deep, such as a.b[0].c; null if nothing was.</summary>
    public string? FirstCut { get; private set; }

    /// <summary>Whether the methods that write a value return its <see cref="PayloadTypes"/>.</summary>
    public bool DescribesTypes { get; init; }

    /// <summary>Writes an object. More than a message can hold is not written to its end.</summary>
    public (byte[] Json, string? Types) Write(object? value)
    {
        using var buffer = new MemoryStream();
        string? types;
        using (var writer = new Utf8JsonWriter(buffer, Compact))
        {
            types = Write(writer, value, dataDepth);
        }

        return (buffer.ToArray(), types);
    }

    private string? Write(Utf8JsonWriter writer, object? value, int depth)
    {
        object? plain = value is PSObject wrapped && wrapped.BaseObject is not PSCustomObject ? wrapped.BaseObject : value;
        OpaqueValues.RequireNoSecret(plain);
        if (TryWriteScalar(writer, OpaqueValues.FindXml(plain) ?? plain))
        {
            // A number is a string only if it is not finite.
            return !DescribesTypes || plain is null || (plain is double number && double.IsFinite(number))
                ? null
                : PayloadTypes.OfString(plain.GetType());
        }

        bool isData = plain is PSObject or IEnumerable;

        // The string form of a table has none of its data, so -Depth does not cut it.
        int left = OpaqueValues.IsTable(plain) ? Math.Max(depth, 1) : isData ? depth : Math.Min(depth, objectDepth);
        if (left <= 0 || _around.Contains(plain!, ReferenceEqualityComparer.Instance))
        {
            FirstCut ??= string.Concat(_path.Reverse()).TrimStart('.');
            writer.WriteStringValue(WholeText.Require(LanguagePrimitives.ConvertTo<string>(value), "text"));
            return null;
        }

        _around.Push(plain!);
        string? types = plain switch
        {
            IDictionary table => WriteMembers(writer, ReadTable(table), left - 1, isHashtable: true),
            DataSet set =>
                WriteMembers(writer, set.Tables.Cast<DataTable>().Select(each => (each.TableName, (object?)each)), left - 1),
            DataTable table =>
                WriteItems(writer, table.Rows.Cast<DataRow>().Where(row => row.RowState != DataRowState.Deleted), left - 1),
            DataRow row => WriteMembers(writer, ReadColumns(row.Table, index => row[index]), left - 1),
            DataRowView row => WriteMembers(writer, ReadColumns(row.Row.Table, index => row[index]), left - 1),
            IDataRecord row and not IEnumerable =>
                WriteMembers(
                    writer, Enumerable.Range(0, row.FieldCount).Select(i => (row.GetName(i), (object?)row[i])), left - 1),
            IEnumerable many => WriteItems(writer, many, left - 1),
            _ => WriteMembers(writer, ReadProperties(PSObject.AsPSObject(value)), left - 1),
        };
        _around.Pop();
        return types;
    }

    private string? WriteItems(Utf8JsonWriter writer, IEnumerable items, int depth)
    {
        writer.WriteStartArray();
        List<string?>? types = DescribesTypes ? [] : null;
        int i = 0;
        foreach (object? each in items)
        {
            string? inner = WriteInner(writer, string.Create(CultureInfo.InvariantCulture, $"[{i++}]"), each, depth);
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
        Utf8JsonWriter writer, IEnumerable<(string Name, object? Value)> members, int depth, bool isHashtable = false)
    {
        List<(string, string?)>? types = DescribesTypes ? [] : null;
        writer.WriteStartObject();
        foreach ((string name, object? value) in members)
        {
            writer.WritePropertyName(WholeText.Require(name, "name"));
            string? inner = WriteInner(writer, $".{name}", value, depth);
            types?.Add((name, inner));
            if (IsTooLarge(writer))
            {
                break;
            }
        }

        writer.WriteEndObject();
        return types is null ? null : PayloadTypes.OfProperties(types, isHashtable);
    }

    private string? WriteInner(Utf8JsonWriter writer, string place, object? value, int depth)
    {
        _path.Push(place);
        string? types = Write(writer, value, depth);
        _path.Pop();
        return types;
    }

    /// <summary>It is refused for its size; to go on would only take time, with some objects without end.</summary>
    private static bool IsTooLarge(Utf8JsonWriter writer) =>
        writer.BytesCommitted + writer.BytesPending > MessageBatchLimits.PayloadBytesMax;

    private static IEnumerable<(string Name, object? Value)> ReadTable(IDictionary table)
    {
        foreach (DictionaryEntry each in table)
        {
            yield return (each.Key as string ?? LanguagePrimitives.ConvertTo<string>(each.Key), each.Value);
        }
    }

    private static IEnumerable<(string Name, object? Value)> ReadColumns(DataTable table, Func<int, object?> read) =>
        table.Columns.Cast<DataColumn>().Select(column => (column.ColumnName, read(column.Ordinal)));

    private static IEnumerable<(string Name, object? Value)> ReadProperties(PSObject value) =>
        value.Properties.Where(property => property.IsGettable).Select(property => (property.Name, Read(property)));

    private static object? Read(PSPropertyInfo property)
    {
        try
        {
            return property.Value;
        }
        catch (GetValueException)
        {
            // Some objects have properties that only work in some states, such as the start time of a process that ended.
            return null;
        }
    }

    private static bool TryWriteScalar(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case null or DBNull:
                writer.WriteNullValue();
                break;
            case string or char or Guid or Uri or Version or Enum or Type or ScriptBlock:
                writer.WriteStringValue(WholeText.Require(value.ToString()!, "text"));
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case SwitchParameter flag:
                writer.WriteBooleanValue(flag.IsPresent);
                break;
            case double number:
                WriteFinite(writer, number);
                break;
            case float number:
                WriteFinite(writer, number);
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
            default:
                return false;
        }

        return true;
    }

    /// <summary>JSON has no numbers beyond the finite ones.</summary>
    private static void WriteFinite(Utf8JsonWriter writer, double number)
    {
        if (double.IsFinite(number))
        {
            writer.WriteNumberValue(number);
        }
        else
        {
            writer.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
        }
    }
}
