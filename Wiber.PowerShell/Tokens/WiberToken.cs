namespace Wiber.PowerShell.Tokens;

/// <summary>An API token, without its secret.</summary>
public sealed class WiberToken
{
    /// <summary>The name.</summary>
    public required string Name { get; init; }

    /// <summary>The role that the token was created with.</summary>
    public required string Role { get; init; }

    /// <summary>Where it is stored: cluster or file.</summary>
    public required string Source { get; init; }

    /// <summary>When it expires; null if it does not.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>When the grace period of a rotation ends; null if no earlier secret is valid.</summary>
    public DateTimeOffset? PreviousExpiresAt { get; init; }

    /// <summary>Whether it has expired.</summary>
    public bool IsExpired => ExpiresAt <= DateTimeOffset.UtcNow;

    /// <summary>Its access rules; null if it has its role on all topics and groups.</summary>
    public IReadOnlyList<string>? Rules { get; init; }

    /// <summary>The nodes whose token file has it.</summary>
    public IReadOnlyList<string>? Nodes { get; init; }

    /// <summary>The cluster's configuration file or addresses.</summary>
    public required string Config { get; init; }

    /// <summary>Returns the name.</summary>
    public override string ToString() => Name;
}

/// <summary>A new API token, with its secret.</summary>
public sealed class WiberNewToken
{
    /// <summary>The name.</summary>
    public required string Name { get; init; }

    /// <summary>The role.</summary>
    public required string Role { get; init; }

    /// <summary>The token: a SecureString, or a string with -AsPlainText.</summary>
    public required object Token { get; init; }

    /// <summary>When it expires; null if it does not.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>When the grace period of a rotation ends; null if no earlier secret is valid.</summary>
    public DateTimeOffset? PreviousExpiresAt { get; init; }

    /// <summary>Where it is stored: cluster or file.</summary>
    public required string Source { get; init; }

    /// <summary>The nodes that have not confirmed it.</summary>
    public required IReadOnlyList<string> Unconfirmed { get; init; }

    /// <summary>The cluster's configuration file or addresses.</summary>
    public required string Config { get; init; }

    /// <summary>Returns the name.</summary>
    public override string ToString() => Name;
}
