using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Wiber.Protocol.Files;
using Wiber.Protocol.Text;

namespace Wiber.Client.Security;

/// <summary>
/// Creates and reads API tokens: <c>wiber_</c> followed by 256 random bits in base64url. Only their SHA-256 hashes are stored.
/// A slow salted hash is unnecessary, because 256 random bits cannot be guessed.
/// </summary>
internal static class ApiToken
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
    public static string Create() => Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(RandomBytes));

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
