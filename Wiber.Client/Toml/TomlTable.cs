using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Wiber.Client.Toml;

/// <summary>Represents a key and its value in a table.</summary>
/// <param name="Key">The unquoted key.</param>
/// <param name="KeyPosition">The position at which the key first appears.</param>
/// <param name="Value">The value.</param>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TomlEntry(string Key, TomlPosition KeyPosition, TomlValue Value);

/// <summary>Represents a table. Keys are kept in document order with their positions, and are compared ordinally.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlTable : TomlValue
{
    private readonly List<TomlEntry> _entries = [];
    private readonly Dictionary<string, TomlEntry> _byKey = new(StringComparer.Ordinal);

    internal TomlTable(TomlPosition position, TomlTableOrigin origin)
        : base(position) => Origin = origin;

    /// <summary>Gets the entries in document order.</summary>
    public IReadOnlyList<TomlEntry> Entries => _entries;

    /// <inheritdoc/>
    public override string TypeName => "a table";

    internal TomlTableOrigin Origin { get; set; }

    /// <summary>Tries to get the entry with the specified key.</summary>
    public bool TryGet(string key, [NotNullWhen(true)] out TomlEntry? entry) => _byKey.TryGetValue(key, out entry);

    internal void Add(TomlKey key, TomlValue value)
    {
        var entry = new TomlEntry(key.Name, key.Position, value);
        _byKey.Add(key.Name, entry);
        _entries.Add(entry);
    }
}

/// <summary>Represents an array, or an array of tables (<c>[[name]]</c>), in document order.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlArray : TomlValue, IReadOnlyList<TomlValue>
{
    private readonly List<TomlValue> _values = [];

    internal TomlArray(TomlPosition position, bool isArrayOfTables)
        : base(position) => IsArrayOfTables = isArrayOfTables;

    /// <summary>
    /// Gets a value indicating whether the array was written as <c>[[name]]</c> headers, in which case every element is a
    /// <see cref="TomlTable"/>.
    /// </summary>
    public bool IsArrayOfTables { get; }

    /// <inheritdoc/>
    public int Count => _values.Count;

    /// <inheritdoc/>
    public override string TypeName => IsArrayOfTables ? "an array of tables" : "an array";

    /// <inheritdoc/>
    public TomlValue this[int index] => _values[index];

    /// <inheritdoc/>
    public IEnumerator<TomlValue> GetEnumerator() => _values.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    internal void Add(TomlValue value) => _values.Add(value);
}

/// <summary>How a table came to be, which decides what may be added to it later.</summary>
internal enum TomlTableOrigin
{
    /// <summary>Named only on the way to a deeper header; its own header may still follow.</summary>
    Implicit,

    /// <summary>The root, a <c>[header]</c> or an element of a <c>[[header]]</c>.</summary>
    Header,

    /// <summary>Named on the way of a dotted key; a header of its own is refused.</summary>
    Dotted,

    /// <summary>Written as <c>{ }</c>, complete at its closing brace.</summary>
    Inline,
}
