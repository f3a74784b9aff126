using Wiber.Client.Security;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Tokens;

/// <summary>
/// Replaces the secret of a token, unless the token has changed since the proposer read it. A file's token moves into the cluster.
/// Requires <see cref="ClusterFeature.TokenRotation"/>.
/// <code>
/// entry, u64 expected version, secrets (see TokenCodec)
/// </code>
/// </summary>
/// <param name="Entry">The token with its new secret.</param>
/// <param name="ExpectedVersion">See <see cref="PutToken"/>.</param>
/// <param name="Previous">All earlier secrets that are not revoked yet. The command revokes those without an end.</param>
internal sealed record RotateToken(TokenEntry Entry, LogIndex ExpectedVersion, IReadOnlyList<PreviousSecret> Previous) : TokenCommand
{
    public override bool IsValid => new PutToken(Entry, IsOverlay: false, ExpectedVersion).IsValid
        && AreHashes([.. Previous.Select(secret => secret.Hash)])
        && Previous.Count(secret => secret.Until is not null) <= PreviousSecret.CountMax;

    private protected override BrokerCommandType Type => BrokerCommandType.RotateToken;

    /// <summary>Reads the fields; null if they are invalid.</summary>
    public static RotateToken? Read(ReadOnlySpan<byte> fields)
    {
        try
        {
            var reader = new FieldReader(fields);
            var command = new RotateToken(TokenCodec.Read(ref reader), reader.ReadIndex(), TokenCodec.ReadSecrets(ref reader));
            return reader.IsWhole && command.IsValid ? command : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    public StoredToken ToStored(LogIndex index) =>
        new(Entry, isOverlay: false, index) { Previous = [.. Previous.Where(secret => secret.Until is not null)] };

    private protected override void Write(ref FieldWriter writer)
    {
        TokenCodec.Write(ref writer, Entry);
        writer.Write(ExpectedVersion);
        TokenCodec.Write(ref writer, Previous);
    }
}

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
