using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Groups;

/// <summary>Why something about a consumer group was refused.</summary>
internal static class GroupProblems
{
    /// <summary>The stable code of a refusal.</summary>
    public static string CodeOf(GroupStatus status) => status switch
    {
        GroupStatus.UnknownGroup => WiberErrorCodes.UnknownGroup,
        GroupStatus.UnknownMember => WiberErrorCodes.UnknownMember,
        GroupStatus.Fenced => WiberErrorCodes.MemberReplaced,
        GroupStatus.NotOwner => WiberErrorCodes.NotOwner,
        GroupStatus.UnknownPartition => WiberErrorCodes.UnknownPartition,
        GroupStatus.OffsetOutOfRange => WiberErrorCodes.OffsetOutOfRange,
        GroupStatus.GroupActive or GroupStatus.OtherKind or GroupStatus.QueueInUse
            or GroupStatus.PartitionsAssigned => WiberErrorCodes.GroupActive,
        GroupStatus.NotQueue or GroupStatus.NotPausable => WiberErrorCodes.InvalidArgument,
        GroupStatus.TooManyGroups or GroupStatus.TooManyMembers or GroupStatus.TooManySubscriptions
            or GroupStatus.TooManyPartitions or GroupStatus.TooManyOffsets
            or GroupStatus.TooMuchMetadata or GroupStatus.TooManyCancelled => WiberErrorCodes.TooManyInGroup,
        _ => throw new InvariantException($"internal error: {status} is not an error status"),
    };

    public static Problem Of(GroupStatus status, string group, string? member = null)
    {
        int http = status is GroupStatus.UnknownGroup or GroupStatus.UnknownMember or GroupStatus.UnknownPartition
            ? StatusCodes.Status404NotFound
            : status is GroupStatus.NotQueue or GroupStatus.NotPausable ? StatusCodes.Status400BadRequest
            : StatusCodes.Status409Conflict;
        return new Problem(http, CodeOf(status), Describe(status, group, member));
    }

    public static Problem TooManyGroups(int max) => new(
        StatusCodes.Status409Conflict, WiberErrorCodes.TooManyInGroup,
        $"the cluster has reached its limit of {max} consumer groups; delete unused groups"
        + (max < GroupLimits.GroupsMax ? ", or raise limits.groups_max" : ""));

    public static Problem Invalid(string detail) => Problem.InvalidArgument(detail);

    /// <summary>The reason to reject a group name that does not follow the rule for topic names, or null.</summary>
    public static Problem? ValidateName(string name) =>
        GroupName.IsValid(name) ? null : Invalid($"a group name must be 1 to {GroupName.BytesMax} bytes of text without a zero byte");

    public static Problem InvalidName(string name, string kind) => Invalid($"\"{name}\" is not a valid {kind} name; {TopicName.Rule}");

    /// <exception cref="ProblemException">The field is present and out of range.</exception>
    public static void RequireRange(long? value, string field, long min, long max)
    {
        if (value < min || value > max)
        {
            throw new ProblemException(Invalid($"{field} must be between {min} and {max}, not {value}"));
        }
    }

    private static string Describe(GroupStatus status, string group, string? member) => status switch
    {
        GroupStatus.UnknownGroup => $"consumer group \"{group}\" does not exist",
        GroupStatus.UnknownMember =>
            $"group \"{group}\" has no member \"{member}\": the member left or its session expired; join the group again",
        GroupStatus.Fenced =>
            $"this member was fenced: another consumer joined group \"{group}\" as \"{member}\"; give each consumer its own member name",
        GroupStatus.GroupActive => $"group \"{group}\" has active members; stop its consumers, then retry",
        GroupStatus.OtherKind =>
            $"group \"{group}\" is in use by Kafka clients, and Wiber consumers cannot share it with them; "
            + "stop the Kafka clients, or use another group",
        GroupStatus.QueueInUse => $"group \"{group}\" is a queue; join it as a worker, use another group, or delete the queue",
        GroupStatus.PartitionsAssigned =>
            $"group \"{group}\" has members that own partitions, so it cannot be used as a queue; stop "
            + "them, or use another group",
        GroupStatus.TooManyCancelled =>
            $"queue \"{group}\" has reached its limit of {QueueLimits.JobsPerQueue} separate cancellations of jobs that it has not read "
            + "yet; let its workers advance, or reset the queue",
        GroupStatus.NotQueue when member is null =>
            $"group \"{group}\" is not a queue, so it has no jobs; to convert it, {Remedies.Declare(group, group)}",
        GroupStatus.NotQueue => $"group \"{group}\" is not a queue; to lease jobs, join with \"queue\": true",
        GroupStatus.NotPausable =>
            $"group \"{group}\" cannot be paused because it belongs to Kafka clients; "
            + "pause or stop the clients instead",
        GroupStatus.OffsetOutOfRange => "an offset in the request is past the end of its partition",
        GroupStatus.UnknownPartition => "a partition in the request does not exist",
        GroupStatus.NotOwner => "a partition in the request is not assigned to this member",
        GroupStatus.TooManyGroups => "the cluster has reached its limit of consumer groups; delete unused groups",
        GroupStatus.TooManyMembers =>
            $"the member limit is reached: {GroupLimits.MembersPerGroup} members per group and {GroupLimits.MembersMax} in all groups; "
            + "stop some consumers",
        GroupStatus.TooManySubscriptions =>
            $"the subscription limit is reached: {GroupLimits.SubscriptionsPerGroup} per group and {GroupLimits.SubscriptionsMax} in all "
            + "groups, counting each topic of each member; use fewer topics or members",
        GroupStatus.TooManyPartitions =>
            $"the limit of {GroupLimits.OwnershipsMax} assigned partitions in all groups is reached; "
            + "stop some groups, or subscribe to fewer topics",
        GroupStatus.TooManyOffsets =>
            $"the limit of {GroupLimits.OffsetsMax} committed offsets in all groups is reached; delete unused groups",
        GroupStatus.TooMuchMetadata =>
            $"the limit of {GroupLimits.MetadataBytesOfAllMax} bytes of metadata in all groups is reached; "
            + "commit less metadata, or delete unused groups",
        _ => throw new InvariantException($"internal error: {status} is not an error status"),
    };
}

/// <summary>The names in the path of a request about a consumer group.</summary>
internal static class GroupPath
{
    /// <summary>The group, which admission has validated.</summary>
    public static string Group(HttpContext context) => GroupSegment.Decode((string)context.Request.RouteValues["group"]!);

    public static string Member(HttpContext context) => RequireMemberName((string)context.Request.RouteValues["member"]!);

    /// <summary>Rejects a request on behalf of a member whose topics the caller may not read, without naming them.</summary>
    /// <exception cref="ProblemException">The caller may not read one of the topics.</exception>
    public static void RequireTopics(HttpRequest request, IReadOnlyList<string> topics)
    {
        var caller = Caller.Of(request);
        if (caller.Grant is { } grant && topics.FirstOrDefault(topic => !caller.May(ClientAction.ReadTopic, topic)) is { } denied)
        {
            throw caller.Deny(ClientAction.ReadTopic, denied, AccessProblems.Forbidden(
                $"this member consumes a topic that token \"{grant.Name}\" may not read; join under another member name"));
        }
    }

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
                    "a commit with the field \"member\" must also include \"joinedAt\" from the join response, "
                    + "so that a replaced member cannot commit"));
            }
        }
    }

    private static string RequireMemberName(string name) =>
        GroupName.IsPlain(name) ? name : throw new ProblemException(GroupProblems.InvalidName(name, "member"));
}
