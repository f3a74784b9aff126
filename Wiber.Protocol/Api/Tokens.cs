using System.Text.Json.Serialization;
using Wiber.Client.Security;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Security;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>Specifies a token to create: the body of <c>POST /v1/tokens</c>.</summary>
public sealed record NewToken
{
    /// <summary>Gets the name, which identifies the token in lists and logs and is its SCRAM user name.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the role: <c>monitor</c>, <c>read</c>, <c>write</c> or <c>admin</c>.</summary>
    public required string Role { get; init; }

    /// <summary>Gets the patterns of the topics that the token is limited to.</summary>
    public IReadOnlyList<string>? Topics { get; init; }

    /// <summary>Gets the patterns of the groups that the token is limited to.</summary>
    public IReadOnlyList<string>? Groups { get; init; }

    /// <summary>Gets the patterns of the transactional ids that the token is limited to.</summary>
    public IReadOnlyList<string>? TransactionalIds { get; init; }

    /// <summary>Gets the time at which the token expires, or null if it does not.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>
    /// Gets the token itself, which is <c>wiber_</c> and 32 random bytes in unpadded base64url, or null to have one generated.
    /// A request that has it can be retried safely.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>Returns the reason why a text is not a valid name for a new token, or null.</summary>
    public static string? FindNameProblem(string name) =>
        ApiToken.IsWellFormed(name) ? "the token name looks like a token; specify a name, which is not secret"
        : IdentityRule.FindTokenProblem(name, lengthMax: 128) is { } problem ? $"invalid token name: it {problem}"
        : null;

    /// <summary>Returns the name only, because the request can include a secret.</summary>
    public override string ToString() => Name;
}

/// <summary>Describes a token, without its secret.</summary>
public sealed record TokenDescription
{
    /// <summary>The <see cref="Source"/> of a token in the replicated state.</summary>
    public const string InCluster = "cluster";

    /// <summary>The <see cref="Source"/> of a token in a token file.</summary>
    public const string InFile = "file";

    /// <summary>Gets the name.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the role that the token was created with.</summary>
    public required string Role { get; init; }

    /// <summary>Gets the access rules, or null if the token has its role on all resources.</summary>
    public IReadOnlyList<string>? Rules { get; init; }

    /// <summary>Gets the time at which the token expires or expired, or null if it does not.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Gets the end of the grace period after a rotation, or null if no earlier secret is valid.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? PreviousExpiresAt { get; init; }

    /// <summary>Gets where the token is stored: <see cref="InCluster"/> or <see cref="InFile"/>.</summary>
    public required string Source { get; init; }

    /// <summary>Gets the nodes whose token file has the token, or null if it is not from a node's file.</summary>
    public IReadOnlyList<string>? Nodes { get; init; }

    /// <summary>Gets a value indicating whether the token may perform every operation.</summary>
    [JsonIgnore]
    public bool IsUnrestricted => Rules is null
        ? Role == "admin"
        : new TokenRights(Rules.Select(AccessRule.Parse)).IsUnrestricted;
}

/// <summary>Represents the response to <c>GET /v1/tokens</c>.</summary>
public sealed record TokenList
{
    /// <summary>Gets the tokens that are not revoked, including expired ones, ordered by name.</summary>
    public required IReadOnlyList<TokenDescription> Tokens { get; init; }

    /// <summary>Gets the nodes that did not report their tokens.</summary>
    public required IReadOnlyList<UnconfirmedNode> Unconfirmed { get; init; }
}

/// <summary>Represents the result of creating or revoking a token.</summary>
public sealed record TokenChange
{
    /// <summary>Gets the name of the token.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the new token, which cannot be retrieved again; null for a revocation.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Token { get; init; }

    /// <summary>Gets where the change is stored; see <see cref="TokenDescription.Source"/>.</summary>
    public required string Source { get; init; }

    /// <summary>Gets the nodes that have not confirmed the change.</summary>
    public required IReadOnlyList<UnconfirmedNode> Unconfirmed { get; init; }

    /// <summary>Gets the schedules that a revocation has paused, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? PausedSchedules { get; init; }

    /// <summary>Gets the revoked token's groups that had members, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? StoppedGroups { get; init; }

    /// <summary>Gets the transactional ids that a revocation has removed, aborting their transactions, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? RemovedTransactionalIds { get; init; }

    /// <summary>Gets the number of connections that the revoked token had, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ClosedConnections { get; init; }

    /// <summary>Returns the name only, because the result can include a secret.</summary>
    public override string ToString() => Name;

    /// <summary>Describes what a revocation has stopped, one line for each kind.</summary>
    internal IEnumerable<string> DescribeStopped() => new[]
    {
        PausedSchedules is [_, ..] ? $"paused its schedules: {string.Join(", ", PausedSchedules)}" : null,
        StoppedGroups is [_, ..] ? $"stopped its consumers in the groups: {string.Join(", ", StoppedGroups)}" : null,
        RemovedTransactionalIds is [_, ..] ? $"removed its transactional ids: {string.Join(", ", RemovedTransactionalIds)}" : null,
        ClosedConnections > 0 ? $"closed its connections: {ClosedConnections}" : null,
    }.OfType<string>().Select(TerminalText.Escape);
}

/// <summary>Represents a node that has not confirmed a change of the tokens.</summary>
/// <param name="Node">The node ID.</param>
/// <param name="Problem">The cause.</param>
public sealed record UnconfirmedNode(string Node, string Problem);
