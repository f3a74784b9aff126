using Tomlyn.Syntax;

namespace Wiber.Protocol.Configuration;

/// <summary>
/// A key in Tomlyn's syntax tree. It hides whether its table is written with a header, inline, or as dotted keys.
/// </summary>
/// <param name="Parts">The parts of the key, relative to its table.</param>
/// <param name="Syntax">The value of the last part, or the table below a header.</param>
internal sealed record ConfigKey(string[] Parts, SyntaxNode Syntax)
{
    public string Name => Parts[0];

    public int Line => Syntax.Span.Start.Line + 1;

    public bool IsDotted => Parts.Length > 1;

    /// <summary>The syntax that <see cref="Name"/> refers to, or null for a dotted key, which only implies a table.</summary>
    public SyntaxNode? Value => IsDotted ? null : Syntax;

    public bool IsTable => Value is null or TableSyntax or InlineTableSyntax;

    public string TypeName => Value switch
    {
        _ when IsTable => "a table",
        TableArraySyntax => "an array of tables",
        ArraySyntax => "an array",
        StringValueSyntax => "a string",
        IntegerValueSyntax => "an integer",
        FloatValueSyntax => "a float",
        BooleanValueSyntax => "a boolean",
        _ => "a date or time",
    };

    /// <summary>The keys of this table.</summary>
    public IEnumerable<ConfigKey> Children => Value switch
    {
        null => [new ConfigKey(Parts[1..], Syntax)],
        TableSyntaxBase table => table.Items.Select(Of),
        InlineTableSyntax table => table.Items.Select(item => Of(item.KeyValue!)),
        _ => [],
    };

    /// <summary>The elements of an array, or else this key, which is one element if it is a <c>[[header]]</c>.</summary>
    public IEnumerable<ConfigKey> Elements =>
        Value is ArraySyntax array ? array.Items.Select(item => new ConfigKey(Parts, item.Value!)) : [this];

    public static ConfigKey Of(KeyValueSyntax pair) => new(Split(pair.Key!), pair.Value!);

    /// <summary>cluster.toml has no nested tables, so a dotted header is one name, which is rejected as unknown.</summary>
    public static ConfigKey Of(TableSyntaxBase table) => new([string.Join('.', Split(table.Name!))], table);

    /// <summary>Returns the first key of this table with the specified name, or null.</summary>
    public ConfigKey? Find(string name) => Children.FirstOrDefault(each => each.Name == name);

    /// <summary>Returns the value of a key of this table, or null if it is missing or is not a string.</summary>
    public string? FindString(string name) => (Find(name)?.Value as StringValueSyntax)?.Value;

    private static string[] Split(KeySyntax key) => [Unquote(key.Key), .. key.DotKeys.Select(each => Unquote(each.Key))];

    /// <summary>A part is null in a document with a syntax error.</summary>
    private static string Unquote(BareKeyOrStringValueSyntax? part) =>
        (part as StringValueSyntax)?.Value ?? (part as BareKeySyntax)?.Key?.Text ?? "";
}
