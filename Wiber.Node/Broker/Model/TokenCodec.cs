using System.Text;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// Encodes tokens for the log, the state store and peers.
/// <code>
/// entry: text name, i32 role, bytes hash, i64 expiry in Unix ms or 0, bytes rules, i32 count, text SCRAM credential ...
/// state: i32 count, (entry, u8 is overlay, u64 version) ..., i32 count, (text name, bytes hash, u8 is of file) ...;
///     only if a token has previous secrets: secrets of each token ...
/// secrets: i32 count, (bytes hash, i32 count, text SCRAM credential ..., i64 end in Unix ms or 0, u8 is of file) ...
/// </code>
/// </summary>
internal static class TokenCodec
{
    private const int MechanismsMax = 2;

    public static byte[] Encode(IReadOnlyList<TokenEntry> entries) => FieldWriter.Encode((ref writer) =>
    {
        writer.Write(entries.Count);
        foreach (TokenEntry entry in entries)
        {
            Write(ref writer, entry);
        }
    });

    public static byte[] Encode(TokenState state) => FieldWriter.Encode((ref writer) =>
    {
        writer.Write(state.Tokens.Count);
        foreach (StoredToken token in state.Tokens)
        {
            Write(ref writer, token.Entry);
            writer.Write(token.IsOverlay ? (byte)1 : (byte)0);
            writer.Write(token.Version);
        }

        writer.Write(state.Revoked.Count);
        foreach (RevokedToken token in state.Revoked)
        {
            writer.Write(token.Name);
            writer.Write(Convert.FromHexString(token.Hash));
            writer.Write(token.IsOfFile ? (byte)1 : (byte)0);
        }

        foreach (StoredToken token in state.Tokens.Any(each => each.Previous.Count > 0) ? state.Tokens : [])
        {
            Write(ref writer, token.Previous);
        }
    });

    /// <exception cref="FormatException">The bytes are corrupt.</exception>
    public static IReadOnlyList<TokenEntry> DecodeEntries(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var entries = new TokenEntry[reader.ReadCount(TokenState.TokensMax, ApiToken.HashBytes)];
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = Read(ref reader);
        }

        return reader.IsWhole ? entries : throw Corrupt();
    }

    /// <exception cref="FormatException">The bytes are corrupt.</exception>
    public static TokenState DecodeState(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var tokens = new StoredToken[reader.ReadCount(TokenState.TokensMax, ApiToken.HashBytes)];
        for (int i = 0; i < tokens.Length; i++)
        {
            tokens[i] = new StoredToken(Read(ref reader), reader.ReadFlag(), reader.ReadIndex());
        }

        var revoked = new RevokedToken[reader.ReadCount(int.MaxValue, ApiToken.HashBytes)];
        for (int i = 0; i < revoked.Length; i++)
        {
            revoked[i] = new RevokedToken(reader.ReadText(), Convert.ToHexString(reader.ReadBytes()), reader.ReadFlag());
        }

        bool hasSecrets = !reader.IsWhole;
        for (int i = 0; hasSecrets && i < tokens.Length; i++)
        {
            tokens[i] = new StoredToken(tokens[i].Entry, tokens[i].IsOverlay, tokens[i].Version) { Previous = ReadSecrets(ref reader) };
        }

        return reader.IsWhole ? new TokenState(tokens, revoked) : throw Corrupt();
    }

    public static void Write(ref FieldWriter writer, TokenEntry entry)
    {
        writer.Write(entry.Name);
        writer.Write((int)entry.Role);
        writer.Write(entry.Hash.Span);
        writer.Write(entry.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
        writer.Write(Encoding.UTF8.GetBytes(entry.Rights.ToString()));
        Write(ref writer, entry.Scram);
    }

    public static void Write(ref FieldWriter writer, IReadOnlyList<PreviousSecret> secrets)
    {
        writer.Write(secrets.Count);
        foreach (PreviousSecret secret in secrets)
        {
            writer.Write(Convert.FromHexString(secret.Hash));
            Write(ref writer, secret.Scram);
            writer.Write(secret.Until?.ToUnixTimeMilliseconds() ?? 0);
            writer.Write(secret.IsOfFile ? (byte)1 : (byte)0);
        }
    }

    /// <exception cref="FormatException">The bytes are corrupt.</exception>
    public static PreviousSecret[] ReadSecrets(ref FieldReader reader)
    {
        var secrets = new PreviousSecret[reader.ReadCount(int.MaxValue, ApiToken.HashBytes)];
        for (int i = 0; i < secrets.Length; i++)
        {
            secrets[i] = new PreviousSecret(Convert.ToHexString(reader.ReadBytes()), ReadScram(ref reader), ReadTime(ref reader), reader.ReadFlag());
        }

        return secrets;
    }

    /// <exception cref="FormatException">The bytes are corrupt.</exception>
    public static TokenEntry Read(ref FieldReader reader)
    {
        (string name, var role, byte[] hash) = (reader.ReadText(), (ApiRole)reader.ReadInt32(), reader.ReadBytes());
        return !Enum.IsDefined(role) ? throw Corrupt() : new TokenEntry(name, role, hash)
        {
            ExpiresAt = ReadTime(ref reader),
            Rights = TokenRights.Parse(Encoding.UTF8.GetString(reader.ReadBytes())),
            Scram = ReadScram(ref reader),
        };
    }

    private static void Write(ref FieldWriter writer, IReadOnlyList<ScramCredential> scram)
    {
        writer.Write(scram.Count);
        foreach (ScramCredential credential in scram)
        {
            writer.Write(credential.Format());
        }
    }

    private static ScramCredential[] ReadScram(ref FieldReader reader)
    {
        var scram = new ScramCredential[reader.ReadCount(MechanismsMax, sizeof(ushort))];
        for (int i = 0; i < scram.Length; i++)
        {
            scram[i] = ScramCredential.Parse(reader.ReadText());
        }

        return scram;
    }

    private static DateTimeOffset? ReadTime(ref FieldReader reader)
    {
        long ms = reader.ReadInt64();
        bool isTime = ms >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds() && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return !isTime ? throw Corrupt() : ms == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(ms);
    }

    private static FormatException Corrupt() => new("the encoded tokens are corrupt");
}
