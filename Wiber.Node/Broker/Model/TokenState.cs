using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// The replicated tokens and revocations. It holds hashes and SCRAM keys, never a secret. It is immutable, so any thread can read
/// it, and it changes so rarely that it is stored as a whole.
/// </summary>
internal sealed class TokenState(IReadOnlyList<StoredToken> tokens, IReadOnlyList<RevokedToken> revoked)
{
    public const int TokensMax = TokenFile.TokensMax;

    /// <summary>The limit for all tokens together, which only rules can reach.</summary>
    public const int TokenBytesMax = 4 * 1024 * 1024;

    /// <summary>Revoked tokens of files are never forgotten, because a file may still have them.</summary>
    public const int RevokedOfFilesMax = 10_000;

    /// <summary>Other revoked tokens are kept only to name them in the audit log.</summary>
    private const int RevokedOfClusterMax = 1_000;

    public static readonly TokenState Empty = new([], []);

    private readonly Dictionary<string, RevokedToken> _revokedByHash =
        revoked.DistinctBy(each => each.Hash).ToDictionary(each => each.Hash);

    public IReadOnlyList<StoredToken> Tokens => tokens;

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<RevokedToken> Revoked => revoked;

    /// <summary>The form in which hashes are compared.</summary>
    public static string HashOf(TokenEntry entry) => Convert.ToHexString(entry.Hash.Span);

    public StoredToken? Find(string name) => tokens.FirstOrDefault(token => token.Entry.Name == name);

    public RevokedToken? FindRevoked(string hash) => _revokedByHash.GetValueOrDefault(hash);

    /// <summary>The tokens of a node that has these entries in its token file: the cluster's first.</summary>
    public IReadOnlyList<TokenEntry> Merge(IReadOnlyList<TokenEntry> file) =>
        [.. tokens.Where(token => !token.IsOverlay).SelectMany(token => token.Secrets), .. Filter(file)];

    /// <summary>The hashes of the secrets that are revoked, or past their grace period.</summary>
    public IEnumerable<string> ListEnded(DateTimeOffset now) => _revokedByHash.Keys
        .Concat(tokens.SelectMany(token => token.Previous).Where(secret => secret.Until <= now).Select(secret => secret.Hash));

    /// <summary>
    /// The entries of a token file that are not revoked or replaced, with the rules and SCRAM keys that the cluster has for them.
    /// </summary>
    public IEnumerable<TokenEntry> Filter(IEnumerable<TokenEntry> file) =>
        from entry in file
        where FindRevoked(HashOf(entry)) is null && Find(entry.Name)?.Replaces(entry) != true
        select Find(entry.Name) is { IsOverlay: true, Entry: var overlay }
            && overlay.Role == entry.Role && overlay.Hash.Span.SequenceEqual(entry.Hash.Span)
                ? entry with { Rights = overlay.IsScoped ? overlay.Rights : entry.Rights, Scram = overlay.Scram }
                : entry;

    /// <summary>Whether a token file has a secret, or had it until a rotation put the current secret in its place.</summary>
    public bool IsBackedByFile(TokenEntry secret, IEnumerable<TokenEntry> file)
    {
        string hash = HashOf(secret);
        string? successor = Find(secret.Name) is { } token && token.Previous.Any(each => each.IsOfFile && each.Hash == hash)
            ? HashOf(token.Entry)
            : null;
        return file.Select(HashOf).Any(each => each == hash || each == successor);
    }

    public bool HasConflict(TokenEntry entry, LogIndex expectedVersion) =>
        (Find(entry.Name)?.Version ?? LogIndex.Zero) != expectedVersion || FindRevoked(HashOf(entry)) is not null;

    public List<RevokedToken> ListSecrets(string name, IReadOnlyList<string> fileHashes)
    {
        List<RevokedToken> secrets = [.. fileHashes.Select(hash => new RevokedToken(name, hash, IsOfFile: true))];
        if (Find(name) is { } old)
        {
            secrets.Add(new RevokedToken(name, HashOf(old.Entry), old.IsOverlay));
            secrets.AddRange(old.Previous.Select(secret => secret.ToRevoked(name)));
        }

        return secrets;
    }

    public (ApplyStatus, TokenState) Replace(string name, StoredToken? token, IEnumerable<RevokedToken> ended)
    {
        StoredToken[] others = [.. tokens.Where(each => each.Entry.Name != name)];
        StoredToken[] next = token is null ? others : [.. others, token];
        ILookup<bool, RevokedToken> byKind = revoked.Concat(ended).Distinct().ToLookup(each => each.IsOfFile);
        return byKind[true].Count() > RevokedOfFilesMax || next.Length > TokensMax || next.Sum(each => each.Bytes) > TokenBytesMax
            ? (ApplyStatus.TooManyTokens, this)
            : (ApplyStatus.TokenChanged, new TokenState(next, [.. byKind[true], .. byKind[false].TakeLast(RevokedOfClusterMax)]));
    }
}

/// <summary>A token in the replicated state.</summary>
/// <param name="entry">The token.</param>
/// <param name="isOverlay">
/// Whether it only holds the rules and SCRAM keys of a file's token, and grants nothing by itself.
/// </param>
/// <param name="version">The log entry that changed it last.</param>
internal sealed class StoredToken(TokenEntry entry, bool isOverlay, LogIndex version)
{
    /// <summary>A hash that begins with this many zero bytes marks a user that has only passwords.</summary>
    public const int MarkBytes = 8;

    public TokenEntry Entry => entry;

    public bool IsOverlay => isOverlay;

    public LogIndex Version => version;

    /// <summary>They remain after their grace period, until the next rotation revokes them.</summary>
    public IReadOnlyList<PreviousSecret> Previous { get; init; } = [];

    /// <summary>One entry for each secret, the current one first.</summary>
    public IEnumerable<TokenEntry> Secrets => Previous.Select(secret => secret.ToEntry(entry)).Prepend(entry);

    public int Bytes { get; } = TokenCodec.Encode([entry]).Length;

    /// <summary>A password also replaces the token in the file of a node that was down, and could not report its hash.</summary>
    public bool ReplacesFileTokens => !isOverlay && entry.Scram.Count > 0 && HasOnlyPasswords(entry);

    public static bool HasOnlyPasswords(TokenEntry token) => !token.Hash.Span[..MarkBytes].ContainsAnyExcept((byte)0);

    /// <summary>Whether this token decides about a secret of its name, instead of a token file.</summary>
    public bool Replaces(TokenEntry other) =>
        ReplacesFileTokens || (!isOverlay && Secrets.Any(each => each.Hash.Span.SequenceEqual(other.Hash.Span)));

    public DateTimeOffset? FindGraceEnd(DateTimeOffset now) => Previous.Where(secret => secret.Until > now).Max(secret => secret.Until);
}

/// <summary>A revoked token.</summary>
/// <param name="Name">Its name, which another token may have now.</param>
/// <param name="Hash">See <see cref="TokenState.HashOf"/>.</param>
/// <param name="IsOfFile">Whether it was in a token file.</param>
internal sealed record RevokedToken(string Name, string Hash, bool IsOfFile);

/// <summary>A secret that a rotation has replaced. It has the current rights of its token.</summary>
/// <param name="Hash">See <see cref="TokenState.HashOf"/>.</param>
/// <param name="Scram">Its SCRAM keys.</param>
/// <param name="Until">The end of its grace period. Like an expiry, each node compares it with its system clock.</param>
/// <param name="IsOfFile">Whether a token file had it.</param>
internal sealed record PreviousSecret(string Hash, IReadOnlyList<ScramCredential> Scram, DateTimeOffset? Until, bool IsOfFile)
{
    /// <summary>The limit for one token.</summary>
    public const int CountMax = 4;

    public TokenEntry ToEntry(TokenEntry current) =>
        current with { Hash = Convert.FromHexString(Hash), Scram = Scram, ExpiresAt = Until, IsPrevious = true };

    public RevokedToken ToRevoked(string name) => new(name, Hash, IsOfFile);

    /// <summary>Drops the keys of SCRAM mechanisms that the token has lost.</summary>
    public PreviousSecret LimitTo(TokenEntry current) =>
        this with { Scram = [.. Scram.Where(old => current.Scram.Any(each => each.Mechanism == old.Mechanism))] };
}
