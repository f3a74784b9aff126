namespace Wiber.Client.Backups;

/// <summary>Specifies the decisions that a restore cannot take from the backup. It fails if one that it needs is missing.</summary>
internal sealed record RestoreOptions
{
    /// <summary>Gets the purpose of the new cluster. It is required if there are tokens or schedules.</summary>
    public RestoreMode? As { get; init; }

    /// <summary>
    /// Gets the names of the tokens that stay valid, with the wildcards * and ?. The restore revokes the others. A replacement with tokens
    /// requires this list, because a backup lacks later revocations.
    /// </summary>
    public IReadOnlyList<string>? KeepTokens { get; init; }

    /// <summary>Gets a value indicating whether to restore even if there is newer data, or a node on another host is down.</summary>
    public bool AcceptLoss { get; init; }
}

/// <summary>Specifies the purpose of a restored cluster.</summary>
public enum RestoreMode
{
    /// <summary>It takes the place of the original, and runs its schedules.</summary>
    Replacement,

    /// <summary>It runs beside the original. Its schedules are paused, and by default the tokens of the backup are revoked.</summary>
    Copy,
}
