using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Replaces the secret of a token, unless the token has changed since the proposer read it. A file's token moves into the cluster.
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

    public override CommandInfo Info =>
        new(BrokerCommandType.RotateToken, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    public static RotateToken Read(ref FieldReader reader) =>
        new(TokenCodec.Read(ref reader), reader.ReadIndex(), TokenCodec.ReadSecrets(ref reader));

    public StoredToken ToStored(LogIndex index) =>
        new(Entry, isOverlay: false, index) { Previous = [.. Previous.Where(secret => secret.Until is not null)] };

    public override (ApplyStatus Status, TokenState State) Change(TokenState tokens, LogIndex index)
    {
        string name = Entry.Name;
        return tokens.HasConflict(Entry, ExpectedVersion) || Previous.Any(secret => tokens.FindRevoked(secret.Hash) is not null)
            ? (ApplyStatus.TokenConflict, tokens)
            : tokens.Replace(
                name, ToStored(index), Previous.Where(secret => secret.Until is null).Select(secret => secret.ToRevoked(name)));
    }

    private protected override void Write(ref FieldWriter writer)
    {
        TokenCodec.Write(ref writer, Entry);
        writer.Write(ExpectedVersion);
        TokenCodec.Write(ref writer, Previous);
    }
}
