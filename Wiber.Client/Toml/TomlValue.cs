using System.ComponentModel;

namespace Wiber.Client.Toml;

/// <summary>Represents a position in a TOML document.</summary>
/// <param name="Line">The one-based line number.</param>
/// <param name="Column">The one-based column, in Unicode code points.</param>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TomlPosition(int Line, int Column);

/// <summary>Represents a TOML value and its start position.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class TomlValue
{
    private protected TomlValue(TomlPosition position) => Position = position;

    /// <summary>
    /// Gets the start position. For a table created by a header or a dotted key, this is the position of that key part.
    /// </summary>
    public TomlPosition Position { get; }

    /// <summary>Gets the type name for error messages, with its article, such as <c>a string</c> or <c>an integer</c>.</summary>
    public abstract string TypeName { get; }
}

/// <summary>Represents a string with its escape sequences resolved. Multi-line strings use LF line endings.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlString : TomlValue
{
    internal TomlString(TomlPosition position, string value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public string Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a string";
}

/// <summary>Represents a 64-bit signed integer.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlInteger : TomlValue
{
    internal TomlInteger(TomlPosition position, long value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public long Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "an integer";
}

/// <summary>Represents a 64-bit IEEE 754 number, including infinities and NaN.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlFloat : TomlValue
{
    internal TomlFloat(TomlPosition position, double value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public double Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a float";
}

/// <summary>Represents <c>true</c> or <c>false</c>.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlBoolean : TomlValue
{
    internal TomlBoolean(TomlPosition position, bool value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public bool Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a boolean";
}
