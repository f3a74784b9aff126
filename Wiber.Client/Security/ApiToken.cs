using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Files;
using Wiber.Client.Text;

namespace Wiber.Client.Security;

/// <summary>
/// Creates and reads API tokens: <c>wiber_</c> followed by 256 random bits in base64url. Only their SHA-256 hashes are stored.
/// A slow salted hash is unnecessary, because 256 random bits cannot be guessed.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApiToken
{
    /// <summary>The environment variable that contains the client's token.</summary>
    public const string Variable = "WIBER_TOKEN";

    /// <summary>The environment variable that specifies a file containing the client's token.</summary>
    public const string FileVariable = "WIBER_TOKEN_FILE";

    /// <summary>The size of a token hash in bytes.</summary>
    public const int HashBytes = SHA256.HashSizeInBytes;

    /// <summary>The maximum length of an accepted token.</summary>
    public const int CharsMax = 256;

    private const string Prefix = "wiber_";
    private const int RandomBytes = 32;
    private const int RandomChars = 43;
    private const int FileBytesMax = 16 * 1024;

    /// <summary>Creates a random token.</summary>
    public static string Create()
    {
        string random = Convert.ToBase64String(RandomNumberGenerator.GetBytes(RandomBytes));
        return Prefix + random.TrimEnd('=').Replace('+', '-').Replace('/', '_');
    }

    /// <summary>Determines whether a text has the form of a token from <see cref="Create"/>.</summary>
    public static bool IsWellFormed(string? text) =>
        text?.Length == Prefix.Length + RandomChars && text.StartsWith(Prefix, StringComparison.Ordinal)
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    /// <summary>Computes the stored hash of a token.</summary>
    public static byte[] Hash(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    /// <summary>
    /// Returns the token from <see cref="Variable"/>, otherwise from the file specified by <see cref="FileVariable"/>, or null
    /// if neither is set.
    /// </summary>
    /// <exception cref="SecurityFileException">The file cannot be read or is world-readable.</exception>
    public static string? FromEnvironment() => FromEnvironment(baseDirectory: null, out _);

    internal static string? FromEnvironment(string? baseDirectory, out string? path)
    {
        path = null;
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } token)
        {
            return token.Trim();
        }

        path = PathVariable.Read(FileVariable, baseDirectory);
        return path is null ? null : ReadFile(path);
    }

    /// <summary>Reads a file that contains only a token.</summary>
    /// <exception cref="SecurityFileException">
    /// The file cannot be read, is world-readable, or does not contain a token.
    /// </exception>
    public static string ReadFile(string path)
    {
        FileRights.RequireUnreadByOthers(path);
        try
        {
            string token = InputText.ReadFile(path, FileBytesMax).Trim();
            return token.Length is > 0 and <= CharsMax
                ? token
                : throw new SecurityFileException(path, $"the file must contain only a token, of 1 to {CharsMax} characters");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(path, $"cannot read the file: {error.Message}", error);
        }
    }
}

/// <summary>Specifies the permissions of a token. Each role includes the preceding ones.</summary>
public enum ApiRole
{
    /// <summary>See topics, groups, metrics and the cluster status, but no messages.</summary>
    Monitor = -1,

    /// <summary>Read messages, topics, groups and the cluster status.</summary>
    Read,

    /// <summary>Publish, including automatic topic creation, and consume as a group member.</summary>
    Write,

    /// <summary>All operations, including managing topics, groups, members, leadership and isolation.</summary>
    Admin,
}

/// <summary>Represents the permissions of an accepted token until it is revoked.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Grant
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

/// <summary>Represents a token as the cluster or a token file stores it.</summary>
/// <param name="Name">The name of the token, for display and logs.</param>
/// <param name="Role">The role.</param>
/// <param name="Hash">The SHA-256 hash of the token.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TokenEntry(string Name, ApiRole Role, ReadOnlyMemory<byte> Hash)
{
    private static readonly Dictionary<ApiRole, TokenRights> RoleRights =
        Enum.GetValues<ApiRole>().ToDictionary(role => role, role => TokenRights.Of(role));

    private readonly TokenRights? _rights;

    /// <summary>Gets the rights of the token. The default is those of its role on all resources.</summary>
    public TokenRights Rights
    {
        get => _rights ?? RoleRights[Role];
        init => _rights = value;
    }

    /// <summary>Gets a value indicating whether the token's rights differ from those of its role on all resources.</summary>
    public bool IsScoped => !Rights.Equals(RoleRights[Role]);

    /// <summary>Gets the time at which the token expires, or null if it does not.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Gets the keys for SCRAM logins, at most one for each mechanism.</summary>
    public IReadOnlyList<ScramCredential> Scram { get; init; } = [];

    /// <summary>Whether this is a secret that a rotation has replaced. It expires at the end of the grace period.</summary>
    internal bool IsPrevious { get; init; }

    /// <summary>Derives the hash and the SCRAM keys of a token.</summary>
    internal static TokenEntry Of(string name, ApiRole role, string token) => new TokenEntry(name, role, default).WithSecret(token);

    /// <summary>Keeps the SCRAM salts, because a server must send the salt before it knows which secret the client has.</summary>
    internal TokenEntry WithSecret(string token) => this with
    {
        Hash = ApiToken.Hash(token),
        Scram =
        [
            .. Enum.GetValues<ScramMechanism>().Select(mechanism =>
                Scram.FirstOrDefault(old => old.Mechanism == mechanism)?.WithPassword(token) ?? ScramCredential.FromPassword(mechanism, token)),
        ],
    };
}
