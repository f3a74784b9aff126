using Wiber.Client.Security;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>Changes the <see cref="TokenState"/>. Requires <see cref="ClusterFeature.ReplicatedTokens"/>.</summary>
internal abstract record TokenCommand : BrokerCommand
{
    private const int NameBytesMax = 128;

    /// <summary>More than one for each member and for the client.</summary>
    private const int HashesMax = 64;

    private protected sealed override int FieldBytes
    {
        get
        {
            var counter = FieldWriter.Counting();
            Write(ref counter);
            return counter.Bytes;
        }
    }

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

    private protected abstract void Write(ref FieldWriter writer);

    private protected sealed override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        var writer = new FieldWriter(target);
        Write(ref writer);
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

    /// <summary>The file tokens that it revokes. Requires <see cref="ClusterFeature.TokenReplacement"/>.</summary>
    public IReadOnlyList<string> FileHashes { get; init; } = [];

    public override bool IsValid => AreHashes(FileHashes)
        && IsName(Entry.Name) && Enum.IsDefined(Entry.Role) && Entry.Hash.Length == ApiToken.HashBytes && FieldBytes <= BytesMax
        && Entry.Scram.DistinctBy(credential => credential.Mechanism).Count() == Entry.Scram.Count;

    private protected override BrokerCommandType Type => BrokerCommandType.PutToken;

    /// <summary>Reads the fields; null if they are invalid.</summary>
    public static PutToken? Read(ReadOnlySpan<byte> fields)
    {
        try
        {
            var reader = new FieldReader(fields);
            var command = new PutToken(TokenCodec.Read(ref reader), reader.ReadFlag(), reader.ReadIndex());
            bool revokes = !reader.IsWhole;
            command = revokes ? command with { FileHashes = ReadHashes(ref reader) } : command;
            return reader.IsWhole && (!revokes || command.FileHashes.Count > 0) && command.IsValid ? command : null;
        }
        catch (FormatException)
        {
            return null;
        }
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

    private protected override BrokerCommandType Type => BrokerCommandType.RevokeToken;

    public static bool IsHash(string text) => text.Length == ApiToken.HashBytes * 2 && text.All(char.IsAsciiHexDigitUpper);

    /// <summary>Reads the fields; null if they are invalid.</summary>
    public static RevokeToken? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new RevokeToken(reader.ReadText(), ReadHashes(ref reader));
        return reader.IsWhole && command.IsValid ? command : null;
    }

    public override (ApplyStatus Status, TokenState State) Change(TokenState tokens, LogIndex index) =>
        tokens.Replace(Name, null, tokens.ListSecrets(Name, FileHashes));

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Name);
        WriteHashes(ref writer, FileHashes);
    }
}
