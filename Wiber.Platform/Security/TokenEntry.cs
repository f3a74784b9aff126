using Wiber.Client.Security;
using Wiber.Protocol.Security;

namespace Wiber.Platform.Security;

/// <summary>Represents a token as the cluster or a token file stores it.</summary>
/// <param name="Name">The name of the token, for display and logs.</param>
/// <param name="Role">The role.</param>
/// <param name="Hash">The SHA-256 hash of the token.</param>
internal sealed record TokenEntry(string Name, ApiRole Role, ReadOnlyMemory<byte> Hash)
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

    /// <summary>Validates a request and derives what is stored of its token.</summary>
    /// <exception cref="FormatException">A value is invalid.</exception>
    internal static TokenEntry Of(NewToken token)
    {
        IReadOnlyList<string>?[] lists = [token.Topics, token.Groups, token.TransactionalIds];
        ApiRole[] roles = Array.FindAll(Enum.GetValues<ApiRole>(), each => TokenFile.NameOf(each) == token.Role);
        string? problem = NewToken.FindNameProblem(token.Name)
            ?? (roles.Length == 0 ? "the role must be monitor, read, write or admin"
            : !ApiToken.IsWellFormed(token.Token) ? "a token must be wiber_ followed by 256 random bits in base64url"
            : token.ExpiresAt <= DateTimeOffset.UtcNow ? $"the expiry time {token.ExpiresAt:u} is in the past"
            : lists.Any(list => list is not null && list.Any(string.IsNullOrEmpty)) ? "a pattern must not be empty"
            : lists.Any(list => list is not null) && lists.All(list => list is null or [])
                ? "the lists of patterns are empty; omit them to grant the role on all topics and groups"
            : null);
        return problem is not null ? throw new FormatException(problem) : Of(token.Name, roles[0], token.Token!) with
        {
            Rights = TokenRights.Of(roles[0], token.Topics, token.Groups, token.TransactionalIds),
            ExpiresAt = token.ExpiresAt is { } time ? DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds()) : null,
        };
    }

    internal TokenDescription Describe(string source) => new()
    {
        Name = Name,
        Role = TokenFile.NameOf(Role),
        Rules = IsScoped ? [.. Rights.Rules.Select(rule => rule.ToString())] : null,
        ExpiresAt = ExpiresAt,
        Source = source,
    };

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
