using System.ComponentModel;

namespace Wiber.Client.Toml;

/// <summary>Represents a date and time with an offset from UTC.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlOffsetDateTime : TomlValue
{
    internal TomlOffsetDateTime(TomlPosition position, DateTime local, TimeSpan offset)
        : base(position)
    {
        Local = local;
        Offset = offset;
    }

    /// <summary>Gets the date and time as written, of kind Unspecified, truncated to 100 ns.</summary>
    public DateTime Local { get; }

    /// <summary>Gets the offset from UTC as written. <c>Z</c> is zero.</summary>
    public TimeSpan Offset { get; }

    /// <summary>Gets the same instant in UTC.</summary>
    public DateTime Utc => DateTime.SpecifyKind(Local - Offset, DateTimeKind.Utc);

    /// <inheritdoc/>
    public override string TypeName => "an offset date-time";
}

/// <summary>Represents a date and time without an offset, of kind Unspecified, truncated to 100 ns.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlLocalDateTime : TomlValue
{
    internal TomlLocalDateTime(TomlPosition position, DateTime value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public DateTime Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a local date-time";
}

/// <summary>Represents a date without a time.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlLocalDate : TomlValue
{
    internal TomlLocalDate(TomlPosition position, DateOnly value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public DateOnly Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a local date";
}

/// <summary>Represents a time of day without a date, truncated to 100 ns.</summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlLocalTime : TomlValue
{
    internal TomlLocalTime(TomlPosition position, TimeOnly value)
        : base(position) => Value = value;

    /// <summary>Gets the value.</summary>
    public TimeOnly Value { get; }

    /// <inheritdoc/>
    public override string TypeName => "a local time";
}
