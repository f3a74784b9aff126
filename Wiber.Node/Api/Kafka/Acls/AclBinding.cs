using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka.Acls;

/// <summary>A rule of a token as a Kafka ACL. Resource types and operations have the same numbers in both.</summary>
/// <param name="Token">The token's name.</param>
/// <param name="Rule">The rule.</param>
internal sealed record AclBinding(string Token, AccessRule Rule)
{
    public const string AnyHost = "*";
    public const sbyte Literal = 3;
    public const sbyte Prefixed = 4;
    public const sbyte Deny = 2;
    public const sbyte Allow = 3;

    private const string PrincipalPrefix = "User:";
    private const string ClusterName = "kafka-cluster";

    public string Principal => PrincipalPrefix + Token;

    public sbyte ResourceType => (sbyte)Rule.Kind;

    public string ResourceName => Rule.Kind == ResourceKind.Cluster ? ClusterName : Rule.Name;

    public sbyte PatternType => Rule.IsPrefix ? Prefixed : Literal;

    public sbyte Operation => (sbyte)Rule.Operation;

    public sbyte PermissionType => Rule.IsDeny ? Deny : Allow;

    /// <summary>
    /// An admin without limits is what Kafka calls a super user: it has no ACLs, so that no filter can delete its rights.
    /// </summary>
    public static bool IsSuperUser(TokenEntry token) => token is { Role: ApiRole.Admin, IsScoped: false };

    public static IEnumerable<AclBinding> Of(TokenEntry token) =>
        IsSuperUser(token) ? [] : token.Rights.Rules.Select(rule => new AclBinding(token.Name, rule));

    /// <exception cref="KafkaException">The ACL is invalid, or no rule can express it.</exception>
    public static AclBinding Of(CreateAclsRequest.AclCreation acl)
    {
        var kind = (ResourceKind)acl.ResourceType;
        string? problem =
            !acl.Principal.StartsWith(PrincipalPrefix, StringComparison.Ordinal) || acl.Principal == PrincipalPrefix + "*"
                ? $"the principal must be {PrincipalPrefix} followed by the name of one token"
            : acl.Host != AnyHost ? $"the host must be {AnyHost}, because rights do not depend on the client's address"
            : acl.ResourcePatternType is not (Literal or Prefixed) ? "the pattern type must be LITERAL or PREFIXED"
            : acl.PermissionType is not (Allow or Deny) ? "the permission type must be ALLOW or DENY"
            : kind == ResourceKind.Cluster && acl.ResourceName != ClusterName
                ? $"the name of the cluster resource is {ClusterName}"
            : null;
        try
        {
            return problem is not null ? throw new KafkaException(KafkaError.InvalidRequest, problem) : new AclBinding(
                acl.Principal[PrincipalPrefix.Length..],
                new AccessRule(
                    (AccessOperation)acl.Operation,
                    kind,
                    kind == ResourceKind.Cluster ? AccessRule.Wildcard : acl.ResourceName,
                    isPrefix: acl.ResourcePatternType == Prefixed,
                    isDeny: acl.PermissionType == Deny));
        }
        catch (FormatException error)
        {
            throw new KafkaException(KafkaError.InvalidRequest, error.Message);
        }
    }
}

/// <summary>Selects ACLs in DescribeAcls and DeleteAcls. Null and the value 1 match anything.</summary>
internal sealed record AclFilter(
    sbyte ResourceType, string? ResourceName, sbyte PatternType, string? Principal, string? Host,
    sbyte Operation, sbyte PermissionType)
{
    private const sbyte Any = 1;

    /// <summary>Selects every ACL that applies to the name, including prefixes and the wildcard.</summary>
    private const sbyte Match = 2;

    /// <exception cref="KafkaException">The filter contains an unknown value.</exception>
    public void Validate()
    {
        if (ResourceType < Any || Operation < Any || PatternType is < Any or > AclBinding.Prefixed
            || PermissionType is < Any or > AclBinding.Allow)
        {
            throw new KafkaException(
                KafkaError.InvalidRequest, "the filter has an unknown resource type, pattern type, operation or permission type");
        }
    }

    public bool Matches(AclBinding acl) =>
        (ResourceType == Any || ResourceType == acl.ResourceType)
        && (Operation == Any || Operation == acl.Operation)
        && (PermissionType == Any || PermissionType == acl.PermissionType)
        && (PatternType is Any or Match || PatternType == acl.PatternType)
        && Host is null or AclBinding.AnyHost
        && (ResourceName is null || ResourceName == acl.ResourceName
            || (PatternType == Match && acl.Rule.Kind != ResourceKind.Cluster && acl.Rule.Matches(ResourceName)))
        && (Principal is null || Principal == acl.Principal);
}
