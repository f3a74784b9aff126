using Wiber.Client.Security;
using Wiber.Protocol.Security;

namespace Wiber.Platform.Security;

/// <summary>Represents the permissions of an accepted token until it is revoked.</summary>
internal sealed class Grant
{
    // Never disposed of: it has no timer, and whoever is cut off by it may look at it any time later.
    private readonly CancellationTokenSource _revoked = new();

    internal Grant(TokenEntry entry) => (Entry, Rights) = (entry, entry.Rights);

    /// <summary>Gets the name of the token.</summary>
    public string Name => Entry.Name;

    /// <summary>Gets the role given at creation. Authorize by <see cref="Rights"/>, which can be narrower.</summary>
    public ApiRole Role => Entry.Role;

    /// <summary>Gets the rights of the token.</summary>
    public TokenRights Rights { get; }

    /// <summary>
    /// Gets a cancellation token that is canceled when the API token is revoked, expires or changes its rights.
    /// </summary>
    public CancellationToken Revoked => _revoked.Token;

    /// <summary>Gets the stored form of the token.</summary>
    public TokenEntry Entry { get; internal set; }

    /// <summary>Whether a client has presented the token to this process.</summary>
    internal bool IsUsed { get; set; }

    internal bool IsFor(TokenEntry other) =>
        other.Name == Name && other.Role == Role && other.Rights.Equals(Rights) && other.Hash.Span.SequenceEqual(Entry.Hash.Span);

    internal void Revoke() => _revoked.Cancel();
}
