using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Security;
using Wiber.Protocol.Text;

namespace Wiber.Platform.Security;

/// <summary>
/// Reads and edits the token file. Each line is <c>name role sha256</c>, with the hash as 64 hexadecimal digits; blank lines
/// and lines that start with # are ignored. The tokens themselves are not stored. The hash can be followed by
/// <c>expires=TIME</c> and by rules (<see cref="AccessRule"/>), so a version without them rejects the file and never grants
/// too much. SCRAM keys are in lines of <c>#scram sha256 KEYS...</c>, which such a version ignores.
/// </summary>
internal static class TokenFile
{
    /// <summary>The maximum number of tokens in a file.</summary>
    public const int TokensMax = 1_000;

    private const int BytesMax = 1 << 20;
    private const string ExpiryPrefix = "expires=";
    private const string ScramMark = "#scram";
    private const string RotatedMark = "#rotated";
    private const string Heading = "# Tokens of the Wiber API: name, role, SHA-256, optional rules. See docs/guides/security.md.";

    /// <summary>Reads the token file.</summary>
    /// <exception cref="SecurityFileException">The file cannot be read, is invalid, or is writable by other users.</exception>
    public static IReadOnlyList<TokenEntry> Read(string path)
    {
        FileRights.RequireUnchangedByOthers(path);
        try
        {
            return Parse(path, Lines(path));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(path, $"cannot read the file: {error.Message}", error);
        }
    }

    /// <summary>Creates a token and adds it to the file, creating the file if necessary.</summary>
    /// <returns>The token, which cannot be retrieved again.</returns>
    /// <exception cref="SecurityFileException">The name is invalid or already in use, or the file is unusable.</exception>
    public static string Add(string path, string name, ApiRole role) => Add(path, name, role, TokenRights.Of(role));

    /// <summary>Creates a token with the given rights and adds it to the file, creating the file if necessary.</summary>
    /// <returns>The token, which cannot be retrieved again.</returns>
    /// <exception cref="SecurityFileException">The name is invalid or already in use, or the file is unusable.</exception>
    public static string Add(string path, string name, ApiRole role, TokenRights rights)
    {
        ArgumentNullException.ThrowIfNull(rights);
        string token = ApiToken.Create();
        Add(path, TokenEntry.Of(name, role, token) with { Rights = rights });
        return token;
    }

    /// <summary>Removes a token from the file.</summary>
    /// <exception cref="SecurityFileException">No token has this name, or the file is unusable.</exception>
    public static void Remove(string path, string name) => Edit(path, () => LinesWithout(path, name));

    /// <summary>Returns the name of a role as used in the token file and the CLI.</summary>
    public static string NameOf(ApiRole role) => role.ToString().ToLowerInvariant();

    /// <inheritdoc cref="Add(string, string, ApiRole)"/>
    internal static void Add(string path, TokenEntry entry)
    {
        if (entry.Rights.Rules.Count == 0)
        {
            // A line without rules has the whole role.
            throw new SecurityFileException(path, $"token \"{entry.Name}\" needs at least one rule");
        }

        if (IdentityRule.FindTokenProblem(entry.Name) is { } problem)
        {
            throw new SecurityFileException(path, $"\"{entry.Name}\" is not a valid token name: it {problem}");
        }

        Edit(path, () =>
        {
            bool isNew = !File.Exists(path);
            IReadOnlyList<TokenEntry> tokens = isNew ? [] : Read(path);
            string? conflict = tokens.Any(token => IsNamed(token, entry.Name))
                ? $"a token named \"{entry.Name}\" already exists; revoke it first, or choose another name"
                : tokens.Count >= TokensMax ? $"the file already has the maximum of {TokensMax} tokens; revoke one first" : null;
            string[] before = isNew ? [Heading] : Lines(path);
            return conflict is null ? [.. before, .. LinesOf(entry)] : throw new SecurityFileException(path, conflict);
        });
    }

    /// <summary>Replaces the token of the same name, and marks the new line as a copy of a token that the cluster stores.</summary>
    internal static void ReplaceRotated(string path, TokenEntry entry) =>
        Edit(path, () => [.. LinesWithout(path, entry.Name), .. LinesOf(entry), RotatedLineOf(entry)]);

    /// <summary>Removes a token from the file, and returns whether a rotation has moved it into the cluster.</summary>
    internal static bool RemoveAndCheckRotated(string path, string name)
    {
        bool isRotated = false;
        Edit(path, () =>
        {
            isRotated = Read(path).Any(token => IsNamed(token, name) && Lines(path).Contains(RotatedLineOf(token)));
            return LinesWithout(path, name);
        });
        return isRotated;
    }

    private static string RotatedLineOf(TokenEntry entry) => $"{RotatedMark} {HexOf(entry)}";

    private static IEnumerable<string> LinesWithout(string path, string name)
    {
        TokenEntry removed = Read(path).FirstOrDefault(token => IsNamed(token, name)) ?? throw new SecurityFileException(
            path, $"there is no token named \"{name}\"; run `wiber token list` to see the names");
        return Lines(path).Where(line => (Words(line) is not [var known, ..] || known != name)
            && line != RotatedLineOf(removed)
            && !line.StartsWith($"{ScramMark} {HexOf(removed)} ", StringComparison.Ordinal));
    }

    private static string[] LinesOf(TokenEntry entry) =>
    [
        $"{entry.Name} {NameOf(entry.Role)} {HexOf(entry)}"
            + (entry.ExpiresAt is { } time ? $" {ExpiryPrefix}{TimestampConverter.ToText(time)}" : "")
            + (entry.IsScoped ? $" {entry.Rights}" : ""),
        $"{ScramMark} {HexOf(entry)} {string.Join(' ', entry.Scram.Select(credential => credential.Format()))}",
    ];

    private static string HexOf(TokenEntry entry) => Convert.ToHexStringLower(entry.Hash.Span);

    private static bool IsNamed(TokenEntry token, string name) => token.Name.Equals(name, StringComparison.Ordinal);

    private static string[] Words(string line) =>
        line.TrimStart().StartsWith('#') ? [] : line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    private static List<TokenEntry> Parse(string path, string[] lines)
    {
        var tokens = new List<TokenEntry>();
        ILookup<string, string> scram = lines.Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(words => words is [ScramMark, _, ..])
            .SelectMany(words => words[2..], (words, keys) => (Hash: words[1], Keys: keys))
            .ToLookup(each => each.Hash, each => each.Keys, StringComparer.OrdinalIgnoreCase);
        for (int i = 0; i < lines.Length; i++)
        {
            switch (Words(lines[i]))
            {
                case []:
                    break;
                case [var name, var role, var hash, .. var rules]
                    when TryParseRole(role, out ApiRole known) && TryParseHash(hash, out byte[] bytes)
                        && IdentityRule.FindTokenProblem(name) is null && !tokens.Any(token => IsNamed(token, name)):
                    tokens.Add(Complete(path, i + 1, new TokenEntry(name, known, bytes), rules, scram[hash]));
                    break;
                default:
                    // The line is not shown: somebody may have put a token there.
                    throw new SecurityFileException(path, string.Create(
                        CultureInfo.InvariantCulture,
                        $"line {i + 1} must contain a unique name, a role (monitor, read, write or admin) "
                        + $"and a hexadecimal SHA-256 hash"));
            }
        }

        return tokens.Count <= TokensMax
            ? tokens
            : throw new SecurityFileException(path, $"the file has {tokens.Count} tokens, but the maximum is {TokensMax}; "
                + "remove some of its lines");
    }

    private static TokenEntry Complete(string path, int line, TokenEntry entry, string[] rules, IEnumerable<string> scram)
    {
        try
        {
            if (rules is [var first, .. var rest] && first.StartsWith(ExpiryPrefix, StringComparison.Ordinal))
            {
                rules = rest;
                entry = InstantText.TryParse(first.AsSpan(ExpiryPrefix.Length), out DateTimeOffset time)
                    ? entry with { ExpiresAt = time }
                    : throw new FormatException("the expiry must be a time such as 2026-01-31T12:00:00Z");
            }

            entry =
                entry with { Scram = [.. scram.Select(ScramCredential.Parse).DistinctBy(credential => credential.Mechanism)] };
            return rules.Length == 0 ? entry : entry with { Rights = new TokenRights(rules.Select(AccessRule.Parse)) };
        }
        catch (FormatException error)
        {
            throw new SecurityFileException(path, string.Create(
                CultureInfo.InvariantCulture,
                $"line {line} must contain a unique name, a role, a hash, and optionally an expiry and rules: {error.Message}"),
                error);
        }
    }

    private static bool TryParseRole(string text, out ApiRole role)
    {
        foreach (ApiRole each in Enum.GetValues<ApiRole>())
        {
            if (text == NameOf(each))
            {
                role = each;
                return true;
            }
        }

        role = default;
        return false;
    }

    private static bool TryParseHash(string text, out byte[] hash)
    {
        bool isHash = text.Length == ApiToken.HashBytes * 2 && text.All(char.IsAsciiHexDigit);
        hash = isHash ? Convert.FromHexString(text) : [];
        return isHash;
    }

    private static string[] Lines(string path)
    {
        using var text = new StringReader(InputText.ReadFile(path, BytesMax));
        var lines = new List<string>();
        while (text.ReadLine() is { } line)
        {
            lines.Add(line);
        }

        return [.. lines];
    }

    /// <summary>Replaces the file by lines that are computed while no other process edits it.</summary>
    private static void Edit(string path, Func<IEnumerable<string>> edit)
    {
        try
        {
            using IDisposable locked = FileLock.Acquire(path);
            byte[] content = Encoding.UTF8.GetBytes(string.Concat(edit().Select(line => line + "\n")));
            if (content.Length > BytesMax)
            {
                throw new SecurityFileException(
                    path, $"the file would exceed its limit of {BytesMax} bytes; revoke a token first");
            }

            DurableFile.Replace(path, content, isSecret: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(path, $"cannot write the file: {error.Message}", error);
        }
    }
}

/// <summary>Represents the set of accepted tokens.</summary>
/// <param name="tokens">The token entries.</param>
internal sealed class TokenTable(IReadOnlyList<TokenEntry> tokens)
{
    /// <summary>Gets the token entries.</summary>
    public IReadOnlyList<TokenEntry> Tokens => tokens;

    /// <summary>
    /// Returns the entry for a presented token, or null if it is unknown. The hash is compared with every entry in constant
    /// time, so timing reveals nothing about the tokens.
    /// </summary>
    public TokenEntry? Find(string? shown)
    {
        if (string.IsNullOrEmpty(shown) || shown.Length > ApiToken.CharsMax)
        {
            return null;
        }

        byte[] hash = ApiToken.Hash(shown);
        TokenEntry? found = null;
        foreach (TokenEntry token in tokens)
        {
            if (CryptographicOperations.FixedTimeEquals(hash, token.Hash.Span))
            {
                found = token;
            }
        }

        return found;
    }
}
