using Wiber.Client.Security;
using Wiber.Protocol.Messages;

namespace Wiber.Protocol.Security;

/// <summary>
/// Represents the rights of a token as an immutable set of rules. As with Kafka's ACLs, an operation needs a rule that allows
/// it, and a rule that denies it wins. A role, with or without patterns, is shorthand for a set of rules.
/// </summary>
internal sealed class TokenRights : IEquatable<TokenRights>
{
    /// <summary>The maximum number of rules of a token.</summary>
    public const int RulesMax = 500;

    private readonly KindRules[] _byKind;

    /// <summary>Creates rights from rules, ignoring duplicates. Without rules, a token sees only the nodes.</summary>
    /// <exception cref="FormatException">There are more than <see cref="RulesMax"/> rules.</exception>
    public TokenRights(IEnumerable<AccessRule> rules)
    {
        AccessRule[] all = [.. rules.Distinct()];
        if (all.Length > RulesMax)
        {
            throw new FormatException($"a token has at most {RulesMax} rules, not {all.Length}; use prefixes instead of names");
        }

        Rules = Array.AsReadOnly(all);
        _byKind = [.. Enum.GetValues<ResourceKind>().Select(kind => new KindRules([.. all.Where(rule => rule.Kind == kind)]))];
    }

    /// <summary>Gets the rules.</summary>
    public IReadOnlyList<AccessRule> Rules { get; }

    /// <summary>Gets a value indicating whether every operation is allowed on every resource.</summary>
    public bool IsUnrestricted => Enum.GetValues<ResourceKind>().All(kind => AllowsEvery(AccessOperation.All, kind));

    /// <summary>Returns the rights of a role, optionally limited to patterns: names, or prefixes followed by <c>*</c>.</summary>
    /// <remarks>
    /// With any pattern, the token has no rights on the cluster, and none on a kind of resource without a pattern. A topic's name
    /// includes its dead-letter topic.
    /// </remarks>
    /// <param name="role">The role.</param>
    /// <param name="topics">The patterns of topics.</param>
    /// <param name="groups">The patterns of groups.</param>
    /// <param name="transactionalIds">The patterns of transactional ids. The default is those of the groups.</param>
    /// <exception cref="FormatException">A pattern is invalid, or there are too many.</exception>
    public static TokenRights Of(
        ApiRole role,
        IReadOnlyCollection<string>? topics = null,
        IReadOnlyCollection<string>? groups = null,
        IReadOnlyCollection<string>? transactionalIds = null)
    {
        bool isScoped = topics?.Count > 0 || groups?.Count > 0 || transactionalIds?.Count > 0;
        string[] every = [AccessRule.Wildcard];
        return new TokenRights(
        [
            .. RulesOf(role, ResourceKind.Topic, isScoped ? (topics ?? []).SelectMany(WithDeadLetters) : every),
            .. RulesOf(role, ResourceKind.Group, isScoped ? groups ?? [] : every),
            .. RulesOf(
                role, ResourceKind.TransactionalId,
                !isScoped ? every : transactionalIds?.Count > 0 ? transactionalIds : groups ?? []),
            .. RulesOf(role, ResourceKind.Cluster, isScoped ? [] : every),
        ]);
    }

    /// <summary>Parses the text form: rules separated by spaces.</summary>
    /// <exception cref="FormatException">A rule is invalid, or there are too many.</exception>
    public static TokenRights Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new TokenRights(text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(AccessRule.Parse));
    }

    /// <summary>Determines whether an operation is allowed on a resource.</summary>
    /// <remarks>
    /// The topic that contains the output of jobs has the rights of the jobs' topic. Beyond these, only a rule with its full name
    /// allows an operation, because the prefix <c>reports.</c> must not open the output of <c>reports</c>.
    /// </remarks>
    public bool Allows(AccessOperation operation, ResourceKind kind, string name) => FindJobTopic(kind, name) is { } jobs
        ? (RulesOf(kind).Allows(operation, jobs) || RulesOf(kind).AllowsByName(BitsOf(operation), name)) && !Denies(operation, kind, name)
        : RulesOf(kind).Allows(operation, name);

    /// <summary>Determines whether an operation is allowed on every resource of a kind, or on the cluster.</summary>
    public bool AllowsEvery(AccessOperation operation, ResourceKind kind) =>
        (RulesOf(kind).Everywhere & BitsOf(operation)) == BitsOf(operation);

    /// <summary>Determines whether an operation is allowed on at least one resource of a kind.</summary>
    public bool AllowsAny(AccessOperation operation, ResourceKind kind) => RulesOf(kind).AllowsAny(BitsOf(operation));

    /// <summary>Determines whether a rule explicitly denies an operation on a resource.</summary>
    public bool Denies(AccessOperation operation, ResourceKind kind, string name) =>
        RulesOf(kind).Denies(BitsOf(operation), name)
        || (FindJobTopic(kind, name) is { } jobs && RulesOf(kind).Denies(BitsOf(operation), jobs));

    /// <summary>Determines whether two rights have the same rules, in any order.</summary>
    public bool Equals(TokenRights? other) => other?.Rules.Count == Rules.Count && Rules.ToHashSet().SetEquals(other.Rules);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as TokenRights);

    /// <inheritdoc/>
    public override int GetHashCode() => Rules.Aggregate(0, (hash, rule) => hash ^ rule.GetHashCode());

    /// <summary>Returns the text form: the rules, separated by spaces.</summary>
    public override string ToString() => string.Join(' ', Rules);

    private static string? FindJobTopic(ResourceKind kind, string? name) =>
        kind == ResourceKind.Topic && name is not null ? JobOutput.FindJobTopic(name) : null;

    private static IEnumerable<string> WithDeadLetters(string pattern)
    {
        (string name, bool isPrefix) = AccessRule.SplitPattern(pattern);
        return pattern == AccessRule.Wildcard ? [pattern]
            : !TopicName.TryValidate(name, out string problem) ? throw new FormatException($"invalid topic pattern: {problem}")
            : isPrefix || name.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal) ? [pattern]
            : [pattern, pattern + DeadLetter.TopicSuffix];
    }

    private static IEnumerable<AccessRule> RulesOf(ApiRole role, ResourceKind kind, IEnumerable<string> patterns)
    {
        AccessOperation[] operations = (role, kind) switch
        {
            (ApiRole.Admin, _) => [AccessOperation.All],
            (_, ResourceKind.Cluster) => [],
            (ApiRole.Write, ResourceKind.Topic) => [AccessOperation.Read, AccessOperation.Write, AccessOperation.DescribeConfigs],
            (ApiRole.Write, ResourceKind.Group) => [AccessOperation.Read],
            (ApiRole.Write, ResourceKind.TransactionalId) => [AccessOperation.Write],
            (ApiRole.Read, ResourceKind.Topic) => [AccessOperation.Read, AccessOperation.DescribeConfigs],
            (ApiRole.Monitor, ResourceKind.Topic) => [AccessOperation.Describe, AccessOperation.DescribeConfigs],
            (ApiRole.Read or ApiRole.Monitor, _) => [AccessOperation.Describe],
            _ => throw new ArgumentOutOfRangeException(nameof(role)),
        };
        return patterns.Select(AccessRule.SplitPattern)
            .SelectMany(pattern => operations.Select(each => new AccessRule(each, kind, pattern.Name, pattern.IsPrefix)));
    }

    private static int BitsOf(AccessOperation operation) => operation == AccessOperation.All ? ~0 : 1 << (int)operation;

    /// <summary>An allowing rule also allows describing its resource; a denying rule denies only its own operation.</summary>
    private static int BitsOf(AccessRule rule) => BitsOf(rule.Operation) | (rule.IsDeny ? 0 : rule.Operation switch
    {
        AccessOperation.Read or AccessOperation.Write or AccessOperation.Delete or AccessOperation.Alter =>
            BitsOf(AccessOperation.Describe),
        AccessOperation.AlterConfigs => BitsOf(AccessOperation.DescribeConfigs),
        _ => 0,
    });

    private KindRules RulesOf(ResourceKind kind) => _byKind[kind - ResourceKind.Topic];

    /// <summary>The rules of one kind of resource, with their operations as bit masks: every publish checks them.</summary>
    private sealed class KindRules
    {
        private readonly (int Bits, AccessRule Rule)[] _allows;
        private readonly (int Bits, AccessRule Rule)[] _denies;

        /// <summary>By operation, the name that was last allowed. The rules never change, so threads need no lock.</summary>
        private readonly string?[] _lastAllowed = new string?[(int)AccessOperation.IdempotentWrite + 1];

        public KindRules(AccessRule[] rules)
        {
            _allows = [.. rules.Where(rule => !rule.IsDeny).Select(rule => (BitsOf(rule), rule))];
            _denies = [.. rules.Where(rule => rule.IsDeny).Select(rule => (BitsOf(rule), rule))];
            Everywhere = _allows.Where(each => each.Rule.IsWildcard).Aggregate(0, (bits, each) => bits | each.Bits)
                & ~_denies.Aggregate(0, (bits, each) => bits | each.Bits);
        }

        /// <summary>The operations that are allowed on every name.</summary>
        public int Everywhere { get; }

        public bool Allows(AccessOperation operation, string name)
        {
            ArgumentNullException.ThrowIfNull(name);
            int bits = BitsOf(operation);
            if ((Everywhere & bits) == bits || name == _lastAllowed[(int)operation])
            {
                return true;
            }

            bool isAllowed = Match(_allows, bits, name) == bits && !Denies(bits, name);
            if (isAllowed)
            {
                _lastAllowed[(int)operation] = name;
            }

            return isAllowed;
        }

        public bool AllowsByName(int bits, string name) =>
            (_allows.Where(each => each.Rule.Name == name).Aggregate(0, (found, each) => found | each.Bits) & bits) == bits;

        public bool Denies(int bits, string name) => Match(_denies, bits, name) != 0;

        public bool AllowsAny(int bits)
        {
            foreach ((int allowed, AccessRule rule) in _allows)
            {
                // The appended character stands for a name under the prefix that has no rule of its own.
                if ((allowed & bits) == bits
                    && (_denies.Length == 0 || !Denies(bits, rule.IsPrefix ? rule.Name + '\0' : rule.Name)))
                {
                    return true;
                }
            }

            return false;
        }

        private static int Match((int Bits, AccessRule Rule)[] rules, int wanted, string name)
        {
            int found = 0;
            foreach ((int bits, AccessRule rule) in rules)
            {
                if ((bits & wanted) != 0 && rule.Matches(name) && (found |= bits & wanted) == wanted)
                {
                    break;
                }
            }

            return found;
        }
    }
}
