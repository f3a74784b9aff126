using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Groups;

namespace Wiber.Node.Api.Groups;

/// <summary>Why something about a consumer group was refused.</summary>
internal static class GroupProblems
{
    /// <summary>The stable code of a refusal.</summary>
    public static string CodeOf(GroupStatus status) => status switch
    {
        GroupStatus.UnknownGroup => ProblemCode.UnknownGroup,
        GroupStatus.UnknownMember => ProblemCode.UnknownMember,
        GroupStatus.Fenced => ProblemCode.MemberReplaced,
        GroupStatus.NotOwner => ProblemCode.NotOwner,
        GroupStatus.UnknownPartition => ProblemCode.UnknownPartition,
        GroupStatus.OffsetOutOfRange => ProblemCode.OffsetOutOfRange,
        GroupStatus.GroupActive or GroupStatus.OtherKind => ProblemCode.GroupActive,
        GroupStatus.TooManyGroups or GroupStatus.TooManyMembers or GroupStatus.TooManySubscriptions
            or GroupStatus.TooManyPartitions or GroupStatus.TooManyOffsets
            or GroupStatus.TooMuchMetadata => ProblemCode.TooManyInGroup,
        _ => throw new InvariantException($"{status} is no refusal"),
    };

    public static Problem Of(GroupStatus status, string group, string? member = null)
    {
        int http = status is GroupStatus.UnknownGroup or GroupStatus.UnknownMember or GroupStatus.UnknownPartition
            ? StatusCodes.Status404NotFound
            : StatusCodes.Status409Conflict;
        return new Problem(http, CodeOf(status), Describe(status, group, member));
    }

    public static Problem TooManyGroups(int max) => new(
        StatusCodes.Status409Conflict, ProblemCode.TooManyInGroup, $"there are {max} groups, the most there may be");

    public static Problem Invalid(string detail) => Problem.InvalidArgument(detail);

    public static Problem InvalidName(string name, string kind) => Invalid($"\"{name}\" cannot be the name of a {kind}; {TopicName.Rule}");

    private static string Describe(GroupStatus status, string group, string? member) => status switch
    {
        GroupStatus.UnknownGroup => $"there is no consumer group \"{group}\"",
        GroupStatus.UnknownMember => $"group \"{group}\" has no member \"{member}\": it left or was silent too long; join again",
        GroupStatus.Fenced => $"another consumer joined group \"{group}\" as \"{member}\"; this one has no part in it any more",
        GroupStatus.GroupActive => $"group \"{group}\" has members; this can be done when they have left",
        GroupStatus.OtherKind =>
            $"the members of group \"{group}\" are Kafka clients; consumers of Wiber can join when they have left, or another group",
        GroupStatus.OffsetOutOfRange => "an offset is behind the end of its partition",
        GroupStatus.UnknownPartition => "there is no such partition",
        GroupStatus.NotOwner => "a partition is not this member's",
        GroupStatus.TooManyGroups => TooManyGroups(GroupLimits.GroupsMax).Detail,
        GroupStatus.TooManyMembers =>
            $"a group has at most {GroupLimits.MembersPerGroup} members, and all groups together {GroupLimits.MembersMax}",
        GroupStatus.TooManySubscriptions =>
            $"the topics of a group's members, added up, are at most {GroupLimits.SubscriptionsPerGroup}, "
            + $"and those of all groups {GroupLimits.SubscriptionsMax}",
        GroupStatus.TooManyPartitions => $"all groups together consume at most {GroupLimits.OwnershipsMax} partitions",
        GroupStatus.TooManyOffsets => $"all groups together have at most {GroupLimits.OffsetsMax} offsets",
        GroupStatus.TooMuchMetadata =>
            $"the metadata of all groups together is at most {GroupLimits.MetadataBytesOfAllMax} bytes",
        _ => throw new InvariantException($"{status} is no refusal"),
    };
}

/// <summary>The names in the path of a request about a consumer group.</summary>
internal static class GroupPath
{
    /// <summary>The group, which admission has validated.</summary>
    public static string Group(HttpContext context) => (string)context.Request.RouteValues["group"]!;

    public static string Member(HttpContext context) => RequireMemberName((string)context.Request.RouteValues["member"]!);

    /// <summary>Refuses a commit of a member that does not say which one of its name it is.</summary>
    /// <exception cref="ProblemException">It does not, or the name cannot be a member's.</exception>
    public static void RequireMember(string? member, long? joinedAt)
    {
        if (member is not null)
        {
            RequireMemberName(member);
            if (joinedAt is not > 0)
            {
                throw new ProblemException(GroupProblems.Invalid(
                    "a commit of a member needs the joinedAt of its join, so that one that was replaced cannot commit"));
            }
        }
    }

    private static string RequireMemberName(string name) =>
        GroupName.IsValid(name) ? name : throw new ProblemException(GroupProblems.InvalidName(name, "member"));
}
