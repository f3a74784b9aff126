using Wiber.Client.Security;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Tokens;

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
        [.. tokens.Where(token => !token.IsOverlay).Select(token => token.Entry), .. Filter(file)];

    /// <summary>
    /// The entries of a token file that are not revoked or replaced, with the rules and SCRAM keys that the cluster has for them.
    /// </summary>
    public IEnumerable<TokenEntry> Filter(IEnumerable<TokenEntry> file) =>
        from entry in file
        where FindRevoked(HashOf(entry)) is null && Find(entry.Name) is not { ReplacesFileTokens: true }
        select Find(entry.Name) is { IsOverlay: true, Entry: var overlay }
            && overlay.Role == entry.Role && overlay.Hash.Span.SequenceEqual(entry.Hash.Span)
                ? entry with { Rights = overlay.IsScoped ? overlay.Rights : entry.Rights, Scram = overlay.Scram }
                : entry;

    /// <summary>Returns the outcome of a command and the state after it.</summary>
    public (ApplyStatus Status, TokenState State) Apply(TokenCommand command, LogIndex index) => command switch
    {
        PutToken put => Put(put, index),
        _ => Revoke((RevokeToken)command),
    };

    private (ApplyStatus, TokenState) Put(PutToken command, LogIndex index)
    {
        StoredToken? old = Find(command.Entry.Name);
        if ((old?.Version ?? LogIndex.Zero) != command.ExpectedVersion || FindRevoked(HashOf(command.Entry)) is not null)
        {
            return (ApplyStatus.TokenConflict, this);
        }

        StoredToken[] next = [.. tokens.Where(token => token != old), new StoredToken(command.Entry, command.IsOverlay, index)];
        (ApplyStatus status, TokenState cleared) = command.FileHashes.Count > 0
            ? Revoke(new RevokeToken(command.Entry.Name, command.FileHashes))
            : (ApplyStatus.TokenChanged, this);
        return status != ApplyStatus.TokenChanged || next.Length > TokensMax || next.Sum(token => token.Bytes) > TokenBytesMax
            ? (ApplyStatus.TooManyTokens, this)
            : (ApplyStatus.TokenChanged, new TokenState(next, cleared.Revoked));
    }

    private (ApplyStatus, TokenState) Revoke(RevokeToken command)
    {
        StoredToken? old = Find(command.Name);
        List<RevokedToken> added = [.. command.FileHashes.Select(hash => new RevokedToken(command.Name, hash, IsOfFile: true))];
        if (old is not null)
        {
            added.Add(new RevokedToken(command.Name, HashOf(old.Entry), old.IsOverlay));
        }

        ILookup<bool, RevokedToken> byKind = revoked.Concat(added).Distinct().ToLookup(each => each.IsOfFile);
        RevokedToken[] next = [.. byKind[true], .. byKind[false].TakeLast(RevokedOfClusterMax)];
        return byKind[true].Count() > RevokedOfFilesMax
            ? (ApplyStatus.TooManyTokens, this)
            : (ApplyStatus.TokenChanged, new TokenState([.. tokens.Where(token => token != old)], next));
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

    public int Bytes { get; } = TokenCodec.Encode([entry]).Length;

    /// <summary>A password also replaces the token in the file of a node that was down, and could not report its hash.</summary>
    public bool ReplacesFileTokens => !isOverlay && entry.Scram.Count > 0 && HasOnlyPasswords(entry);

    public static bool HasOnlyPasswords(TokenEntry token) => !token.Hash.Span[..MarkBytes].ContainsAnyExcept((byte)0);
}

/// <summary>A revoked token.</summary>
/// <param name="Name">Its name, which another token may have now.</param>
/// <param name="Hash">See <see cref="TokenState.HashOf"/>.</param>
/// <param name="IsOfFile">Whether it was in a token file.</param>
internal sealed record RevokedToken(string Name, string Hash, bool IsOfFile);
