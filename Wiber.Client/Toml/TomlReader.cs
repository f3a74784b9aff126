using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace Wiber.Client.Toml;

/// <summary>Reads a document with Tomlyn and puts its tables together. One use.</summary>
internal sealed class TomlReader
{
    /// <summary>Tomlyn counts arrays and inline tables, and the document as the first; key parts are counted here.</summary>
    private static readonly TomlSerializerOptions Options = new() { MaxDepth = TomlDocument.DepthMax + 1 };

    private readonly string _sourceName;
    private readonly TomlWideTimes _wideTimes = new();
    private readonly TomlTableRules _rules;
    private string _text;
    private List<TomlKey> _header = [];
    private List<TomlKey> _key = [];

    public TomlReader(string text, string sourceName)
    {
        // A string of several lines is the same wherever the file was saved.
        _text = text.Replace("\r\n", "\n", StringComparison.Ordinal);
        _sourceName = sourceName;
        _rules = new TomlTableRules(Error);
    }

    public TomlTable Read()
    {
        DocumentSyntax document = Parse();
        var root = new TomlTable(new TomlPosition(1, 1), TomlTableOrigin.Header);
        ReadPairs(root, document.KeyValues);
        foreach (TableSyntaxBase table in document.Tables)
        {
            _key = [];
            bool isArray = table is TableArraySyntax;
            _header = ReadKey(table.Name!, depth: isArray ? 1 : 0);
            ReadPairs(isArray ? _rules.AppendTable(root, _header) : _rules.OpenTable(root, _header), table.Items);
        }

        return root;
    }

    private DocumentSyntax Parse()
    {
        DocumentSyntax document;
        try
        {
            document = ParseSyntax(_text);
        }
        catch (Tomlyn.TomlException)
        {
            throw TooDeep(TomlFault.FindTooDeep(_text, Options));
        }
        catch (ArgumentOutOfRangeException)
        {
            // Tomlyn cannot say what stands behind a backslash where the document ends.
            document = ParseSyntax(_text + "\n");
        }

        if (document.HasErrors && _wideTimes.Replace(document, _text) is { } text)
        {
            _text = text;
            document = ParseSyntax(_text);
        }

        return document.HasErrors && TomlFault.FindFirst(document, _text) is { } fault
            ? throw new TomlException(_sourceName, fault.Position, fault.Key, fault.Detail)
            : document;
    }

    /// <summary>Without Tomlyn's own check of the tables, which lets some be lost: <see cref="TomlTableRules"/>.</summary>
    private DocumentSyntax ParseSyntax(string text) => SyntaxParser.Parse(text, Options, _sourceName, validate: false);

    private void ReadPairs(TomlTable table, SyntaxList<KeyValueSyntax> pairs)
    {
        foreach (KeyValueSyntax pair in pairs)
        {
            _key = [];
            _key = ReadKey(pair.Key!, _header.Count);
            _rules.Set(table, _key, ReadValue(pair.Value!, _header.Count + _key.Count));
        }
    }

    /// <param name="key">The key.</param>
    /// <param name="depth">How deep the table is that the key belongs to.</param>
    private List<TomlKey> ReadKey(KeySyntax key, int depth)
    {
        List<TomlKey> parts = key.ToParts();
        return depth + parts.Count <= TomlDocument.DepthMax ? parts : throw TooDeep(parts[TomlDocument.DepthMax - depth].Position);
    }

    private TomlValue ReadValue(ValueSyntax value, int depth)
    {
        TomlPosition start = value.ToPosition();
        if (depth > TomlDocument.DepthMax)
        {
            throw TooDeep(start);
        }

        return value switch
        {
            StringValueSyntax text => new TomlString(start, text.Value!),
            IntegerValueSyntax number => ReadInteger(start, number),
            FloatValueSyntax number => ReadFloat(start, number),
            BooleanValueSyntax boolean => new TomlBoolean(start, boolean.Value),
            DateTimeValueSyntax time => _wideTimes.Find(time.Span.Offset, start) ?? ReadTime(start, time.Value),
            ArraySyntax array => ReadArray(start, array, depth),
            InlineTableSyntax table => ReadTable(start, table, depth),
            _ => throw new NotSupportedException($"unsupported TOML value type {value.Kind}"),
        };
    }

    private TomlInteger ReadInteger(TomlPosition start, IntegerValueSyntax number)
    {
        // Tomlyn takes what has 64 bits, and the highest one for the sign.
        string token = number.Token!.Text!;
        return number.Value >= 0 || token.StartsWith('-')
            ? new TomlInteger(start, number.Value)
            : throw Error(start, $"{token} does not fit into a 64-bit integer");
    }

    private TomlFloat ReadFloat(TomlPosition start, FloatValueSyntax number)
    {
        string token = number.Token!.Text!;
        return double.IsInfinity(number.Value) && !token.EndsWith("inf", StringComparison.Ordinal)
            ? throw Error(start, $"{token} is too large for a 64-bit float")
            : new TomlFloat(start, number.Value);
    }

    private static TomlValue ReadTime(TomlPosition start, TomlDateTime time)
    {
        DateTime written = time.DateTime.DateTime;
        return time.Kind switch
        {
            TomlDateTimeKind.LocalDateTime => new TomlLocalDateTime(start, written),
            TomlDateTimeKind.LocalDate => new TomlLocalDate(start, DateOnly.FromDateTime(written)),
            TomlDateTimeKind.LocalTime => new TomlLocalTime(start, TimeOnly.FromDateTime(written)),
            _ => new TomlOffsetDateTime(start, written, time.DateTime.Offset),
        };
    }

    private TomlArray ReadArray(TomlPosition start, ArraySyntax syntax, int depth)
    {
        var array = new TomlArray(start, isArrayOfTables: false);
        foreach (ArrayItemSyntax item in syntax.Items)
        {
            array.Add(ReadValue(item.Value!, depth + 1));
        }

        return array;
    }

    private TomlTable ReadTable(TomlPosition start, InlineTableSyntax syntax, int depth)
    {
        var table = new TomlTable(start, TomlTableOrigin.Inline);
        foreach (InlineTableItemSyntax item in syntax.Items)
        {
            List<TomlKey> key = ReadKey(item.KeyValue!.Key!, depth);
            _rules.Set(table, key, ReadValue(item.KeyValue.Value!, depth + key.Count));
        }

        return table;
    }

    private TomlException TooDeep(TomlPosition at) => Error(at, $"nested deeper than {TomlDocument.DepthMax} levels");

    private TomlException Error(TomlPosition at, string detail) =>
        new(_sourceName, at, _key.Count == 0 ? null : TomlKey.Format(_header.Concat(_key)), detail);
}

/// <summary>Tomlyn's syntax in the terms of this namespace.</summary>
internal static class TomlSyntax
{
    public static TomlPosition ToPosition(this SyntaxNode node) => node.Span.Start.ToPosition();

    public static TomlPosition ToPosition(this TextPosition position) => new(position.Line + 1, position.Column + 1);

    public static List<TomlKey> ToParts(this KeySyntax key)
    {
        var parts = new List<TomlKey>(1 + key.DotKeys.ChildrenCount) { ToPart(key.Key!) };
        foreach (DottedKeyItemSyntax item in key.DotKeys)
        {
            parts.Add(ToPart(item.Key!));
        }

        return parts;
    }

    private static TomlKey ToPart(BareKeyOrStringValueSyntax part) =>
        new(part is StringValueSyntax quoted ? quoted.Value! : ((BareKeySyntax)part).Key!.Text!, part.ToPosition());
}
