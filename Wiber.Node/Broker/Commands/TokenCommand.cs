using Wiber.Client.Security;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Broker.Commands;

/// <summary>Changes the <see cref="TokenState"/>.</summary>
internal abstract record TokenCommand : BrokerCommand
{
    private const int NameBytesMax = 128;

    /// <summary>More than one for each member and for the client.</summary>
    private const int HashesMax = 64;

    /// <summary>Returns the outcome of the command and the tokens after it.</summary>
    public abstract (ApplyStatus Status, TokenState State) Change(TokenState tokens, LogIndex index);

    private protected static bool IsName(string name) => FieldWriter.TextBytes(name) is > 0 and <= NameBytesMax;

    private protected static bool AreHashes(IReadOnlyList<string> hashes) => hashes.Count <= HashesMax && hashes.All(RevokeToken.IsHash);

    private protected static string[] ReadHashes(ref FieldReader reader)
    {
        var hashes = new string[reader.ReadCount(HashesMax, ApiToken.HashBytes)];
        for (int i = 0; i < hashes.Length; i++)
        {
            hashes[i] = Convert.ToHexString(reader.ReadBytes());
        }

        return hashes;
    }

    private protected static void WriteHashes(ref FieldWriter writer, IReadOnlyList<string> hashes)
    {
        writer.Write(hashes.Count);
        foreach (string hash in hashes)
        {
            writer.Write(Convert.FromHexString(hash));
        }
    }
}

/// <summary>
/// Creates or replaces a token, unless it has changed since the proposer read it.
/// <code>
/// entry (see TokenCodec), u8 is overlay, u64 expected version; only if it revokes any: i32 count, bytes hash ...
/// </code>
/// </summary>
/// <param name="Entry">The token.</param>
/// <param name="IsOverlay">See <see cref="StoredToken"/>.</param>
/// <param name="ExpectedVersion">The version of the stored token of this name; 0 if there is none.</param>
internal sealed record PutToken(TokenEntry Entry, bool IsOverlay, LogIndex ExpectedVersion) : TokenCommand
{
    /// <summary>The limit for one token, which only rules can reach.</summary>
    public const int BytesMax = 256 * 1024;

    /// <summary>The file tokens that it revokes.</summary>
    public IReadOnlyList<string> FileHashes { get; init; } = [];

    public override bool IsValid => AreHashes(FileHashes)
        && IsName(Entry.Name) && Enum.IsDefined(Entry.Role) && Entry.Hash.Length == ApiToken.HashBytes
        && CountFieldBytes() <= BytesMax
        && Entry.Scram.DistinctBy(credential => credential.Mechanism).Count() == Entry.Scram.Count;

    public override CommandInfo Info =>
        new(BrokerCommandType.PutToken, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: false);

    public static PutToken? Read(ref FieldReader reader)
    {
        var command = new PutToken(TokenCodec.Read(ref reader), reader.ReadFlag(), reader.ReadIndex());
        return reader.IsWhole ? command : ReadHashes(ref reader) is [_, ..] hashes ? command with { FileHashes = hashes } : null;
    }

    public override (ApplyStatus Status, TokenState State) Change(TokenState tokens, LogIndex index)
    {
        StoredToken? old = tokens.Find(Entry.Name);
        if (tokens.HasConflict(Entry, ExpectedVersion))
        {
            return (ApplyStatus.TokenConflict, tokens);
        }

        // New rights leave a grace period running; a new password ends it.
        bool hasNewSecret = old is not null && TokenState.HashOf(old.Entry) != TokenState.HashOf(Entry);
        var next = new StoredToken(Entry, IsOverlay, index)
        {
            Previous = old is null || hasNewSecret ? [] : [.. old.Previous.Select(secret => secret.LimitTo(Entry))],
        };
        bool revokes = FileHashes.Count > 0 || (hasNewSecret && old!.Previous.Count > 0);
        return tokens.Replace(Entry.Name, next, revokes ? tokens.ListSecrets(Entry.Name, FileHashes) : []);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        TokenCodec.Write(ref writer, Entry);
        writer.Write(IsOverlay ? (byte)1 : (byte)0);
        writer.Write(ExpectedVersion);
        if (FileHashes.Count > 0)
        {
            WriteHashes(ref writer, FileHashes);
        }
    }
}

/// <summary>
/// Revokes the stored token of a name, and those of token files. They are identified by hash, so that the name can be used again.
/// <code>
/// text name, i32 count, bytes hash ...
/// </code>
/// </summary>
/// <param name="Name">The name.</param>
/// <param name="FileHashes">The hashes that token files have for the name; see <see cref="TokenState.HashOf"/>.</param>
internal sealed record RevokeToken(string Name, IReadOnlyList<string> FileHashes) : TokenCommand
{
    public override bool IsValid => IsName(Name) && AreHashes(FileHashes);

    public override CommandInfo Info =>
        new(BrokerCommandType.RevokeToken, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    public static bool IsHash(string text) => text.Length == ApiToken.HashBytes * 2 && text.All(char.IsAsciiHexDigitUpper);

    public static RevokeToken Read(ref FieldReader reader) => new(reader.ReadText(), ReadHashes(ref reader));

    public override (ApplyStatus Status, TokenState State) Change(TokenState tokens, LogIndex index) =>
        tokens.Replace(Name, null, tokens.ListSecrets(Name, FileHashes));

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Name);
        WriteHashes(ref writer, FileHashes);
    }
}
