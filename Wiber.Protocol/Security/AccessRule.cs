using System.Text;

namespace Wiber.Protocol.Security;

/// <summary>Specifies the kind of resource that an <see cref="AccessRule"/> applies to. The values are Kafka's.</summary>
internal enum ResourceKind
{
    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A consumer group.</summary>
    Group = 3,

    /// <summary>The cluster.</summary>
    Cluster = 4,

    /// <summary>The transactional id of a producer.</summary>
    TransactionalId = 5,
}

/// <summary>Specifies the operation that an <see cref="AccessRule"/> allows or denies. The values are Kafka's.</summary>
internal enum AccessOperation
{
    /// <summary>Every operation.</summary>
    All = 2,

    /// <summary>Read the messages of a topic, or consume as a member of a group.</summary>
    Read = 3,

    /// <summary>Publish to a topic, or use a transactional id.</summary>
    Write = 4,

    /// <summary>Create a topic. On the cluster, create any topic.</summary>
    Create = 5,

    /// <summary>Delete a topic or its messages; or delete, reset or pause a group.</summary>
    Delete = 6,

    /// <summary>Add partitions to a topic. On the cluster, manage nodes, tokens and rules.</summary>
    Alter = 7,

    /// <summary>See a resource and its offsets. On the cluster, list the rules of all tokens.</summary>
    Describe = 8,

    /// <summary>Kafka's operation between brokers, which has no effect in Wiber.</summary>
    ClusterAction = 9,

    /// <summary>Read the settings of a topic through the Kafka protocol.</summary>
    DescribeConfigs = 10,

    /// <summary>Change the settings of a topic.</summary>
    AlterConfigs = 11,

    /// <summary>On the cluster, obtain a producer id. <see cref="Write"/> on any topic allows that too.</summary>
    IdempotentWrite = 12,
}

/// <summary>
/// Represents a rule that allows or denies one operation on the resources with a name or a prefix. Its text form is
/// <c>allow|deny:OPERATION:KIND:PATTERN</c>, such as <c>allow:read:topic:shop.*</c>, and contains no white space.
/// </summary>
internal sealed record AccessRule
{
    /// <summary>The name that matches every resource.</summary>
    public const string Wildcard = "*";

    /// <summary>The maximum length of a name or prefix.</summary>
    public const int NameCharsMax = 256;

    private static readonly string[] Kinds = ["topic", "group", "cluster", "transactional-id"];

    private static readonly string[] Operations =
    [
        "all", "read", "write", "create", "delete", "alter", "describe", "cluster-action", "describe-configs", "alter-configs",
        "idempotent-write",
    ];

    /// <summary>Creates a rule.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="kind">The kind of resource.</param>
    /// <param name="name">The name or prefix, or <see cref="Wildcard"/>. The cluster's name is <see cref="Wildcard"/>.</param>
    /// <param name="isPrefix">Whether the rule applies to every name that starts with <paramref name="name"/>.</param>
    /// <param name="isDeny">Whether the rule denies the operation.</param>
    /// <exception cref="FormatException">The values do not form a rule.</exception>
    public AccessRule(AccessOperation operation, ResourceKind kind, string name, bool isPrefix = false, bool isDeny = false)
    {
        ArgumentNullException.ThrowIfNull(name);
        string? problem = !Enum.IsDefined(operation) ? $"unknown operation {(int)operation}"
            : !Enum.IsDefined(kind) ? $"unknown resource kind {(int)kind}"
            : name.Length is 0 or > NameCharsMax ? $"a name or prefix has 1 to {NameCharsMax} characters, not {name.Length}"
            : kind == ResourceKind.Cluster && (isPrefix || name != Wildcard) ? $"the pattern of the cluster is {Wildcard}"
            : null;
        if (problem is not null)
        {
            throw new FormatException($"invalid access rule: {problem}");
        }

        (Operation, Kind, Name, IsPrefix, IsDeny) = (operation, kind, name, isPrefix, isDeny);
    }

    /// <summary>Gets the operation.</summary>
    public AccessOperation Operation { get; }

    /// <summary>Gets the kind of resource.</summary>
    public ResourceKind Kind { get; }

    /// <summary>Gets the name or prefix, or <see cref="Wildcard"/>.</summary>
    public string Name { get; }

    /// <summary>Gets a value indicating whether <see cref="Name"/> is a prefix.</summary>
    public bool IsPrefix { get; }

    /// <summary>Gets a value indicating whether the rule denies its operation, whatever other rules allow.</summary>
    public bool IsDeny { get; }

    internal bool IsWildcard => !IsPrefix && Name == Wildcard;

    /// <summary>Parses the text form of a rule.</summary>
    /// <exception cref="FormatException">The text is not a rule.</exception>
    public static AccessRule Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.Split(':', 4) is not [("allow" or "deny") and var effect, var operation, var kind, var pattern]
            || !Operations.Contains(operation) || !Kinds.Contains(kind))
        {
            throw new FormatException(
                "invalid access rule: expected allow|deny:OPERATION:KIND:PATTERN, such as allow:read:topic:shop.*, "
                + $"with an operation out of {string.Join(", ", Operations)} and a kind out of {string.Join(", ", Kinds)}");
        }

        (string name, bool isPrefix) = SplitPattern(pattern);
        return new AccessRule(
            AccessOperation.All + Array.IndexOf(Operations, operation),
            ResourceKind.Topic + Array.IndexOf(Kinds, kind),
            Uri.UnescapeDataString(name),
            isPrefix,
            effect == "deny");
    }

    /// <summary>Returns the name of an operation in the text form.</summary>
    public static string NameOf(AccessOperation operation) => Operations[operation - AccessOperation.All];

    /// <summary>Returns the name of a resource kind in the text form.</summary>
    public static string NameOf(ResourceKind kind) => Kinds[kind - ResourceKind.Topic];

    /// <summary>Determines whether the rule applies to the resource of its kind that has a given name.</summary>
    public bool Matches(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return IsPrefix ? name.StartsWith(Name, StringComparison.Ordinal) : Name == name || Name == Wildcard;
    }

    /// <summary>Returns the text form, in which <c>%</c>, <c>*</c>, spaces and non-ASCII in a name are percent-encoded.</summary>
    public override string ToString()
    {
        var text = new StringBuilder($"{(IsDeny ? "deny" : "allow")}:{NameOf(Operation)}:{NameOf(Kind)}:");
        foreach (Rune rune in (IsWildcard ? "" : Name).EnumerateRunes())
        {
            text.Append(rune.Value is > ' ' and <= '~' and not ('%' or '*')
                ? rune.ToString()
                : Uri.EscapeDataString(rune.ToString()));
        }

        return text.Append(IsPrefix || IsWildcard ? Wildcard : "").ToString();
    }

    /// <summary>Splits a pattern: a name, a prefix followed by <c>*</c>, or <c>*</c> alone.</summary>
    /// <exception cref="FormatException">It has a <c>*</c> before its end.</exception>
    internal static (string Name, bool IsPrefix) SplitPattern(string pattern)
    {
        int star = pattern.IndexOf('*', StringComparison.Ordinal);
        return star < 0 || pattern == Wildcard ? (pattern, false)
            : star == pattern.Length - 1 ? (pattern[..star], true)
            : throw new FormatException("invalid pattern: * is allowed only at the end, as in shop.*");
    }
}
