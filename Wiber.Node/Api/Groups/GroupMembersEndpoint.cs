using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Groups;

/// <summary>
/// <c>PUT /v1/groups/{group}/members/{member}</c>: joins, or joins again; <c>POST .../heartbeat?waitMs=</c>: says that the member
/// lives and what it let go of, and waits for its assignment to change; <c>DELETE</c>: leaves. On the leader.
/// </summary>
/// <remarks>
/// The first two answer with a <see cref="GroupAssignment"/>. Errors: 307 not_leader, 400 invalid_argument, 404 unknown_group,
/// unknown_member, 409 member_replaced, group_active, too_many_in_group, 503 no_leader, overloaded, 504 outcome_unknown.
/// </remarks>
/// <param name="broker">The groups, as this node has applied them.</param>
/// <param name="leadership">Only the leader answers.</param>
/// <param name="proposer">Brings changes into the log.</param>
/// <param name="gate">Tells whether this node is behind.</param>
/// <param name="sessions">Notes who was heard.</param>
/// <param name="follows">The jobs whose lines the members of a queue must send.</param>
/// <param name="stopping">Ends the waiting of members.</param>
internal sealed class GroupMembersEndpoint(
    MessageBroker broker,
    Leadership leadership,
    LogProposer proposer,
    ReadGate gate,
    GroupSessions sessions,
    FollowTable follows,
    CancellationToken stopping)
{
    private const int SessionTimeoutMsDefault = 10_000;

    public async Task HandleJoinAsync(HttpContext context)
    {
        (string group, string member) = (GroupPath.Group(context), GroupPath.Member(context));
        GroupJoin wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.GroupJoin, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        SmallBody.RequireNoNull(wanted.Topics, "topics", GroupProblems.Invalid);
        int sessionTimeoutMs = wanted.SessionTimeoutMs ?? SessionTimeoutMsDefault;
        var join = new JoinGroup(
            group, member, wanted.Client ?? "", sessionTimeoutMs, [.. wanted.Topics.Distinct().Order(StringComparer.Ordinal)])
        {
            IsQueue = wanted.Queue,
        };
        RequireValid(wanted, join);
        leadership.Require(context.Request);
        if (join.IsQueue)
        {
            await gate.ConfirmQueueAsync(group, context.RequestAborted);
        }

        GroupOutcome outcome = await proposer.CompleteAsync(join, context.Request);
        if (outcome.Status != GroupStatus.Joined)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group, member));
        }

        await AnswerAsync(context, group, member, outcome.JoinedAt);
    }

    public async Task HandleHeartbeatAsync(HttpContext context)
    {
        (string group, string member) = (GroupPath.Group(context), GroupPath.Member(context));
        Query.AllowOnly(context.Request, "waitMs");
        int waitMs = (int)(Query.Milliseconds(context.Request, "waitMs", ApiLimits.WaitMsMax) ?? 0);
        GroupHeartbeat heartbeat = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.GroupHeartbeat, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        var joinedAt = new LogIndex((ulong)heartbeat.JoinedAt);
        leadership.Require(context.Request);
        MemberAssignment? applied = broker.Groups.FindAssignment(group, member);
        if (applied?.Member.JoinedAt != joinedAt || applied.Generation < heartbeat.Generation)
        {
            await gate.ConfirmAsync(context.RequestAborted);
        }

        MemberAssignment known = Find(context.Request, group, member, joinedAt);
        sessions.NoteHeard(group, member);
        if (heartbeat.Released is { Count: > 0 } released)
        {
            await ReleaseAsync(context.Request, group, known, heartbeat.Generation, released);
        }

        if (waitMs > 0)
        {
            // A member that waits lives; but not longer than it would be allowed to be silent.
            await WaitAsync(group, known, heartbeat.Generation, Math.Min(waitMs, known.Member.SessionTimeoutMs / 2), context.RequestAborted);
            leadership.Require(context.Request);
            sessions.NoteHeard(group, member);
        }

        await AnswerAsync(context, group, member, joinedAt);
    }

    public async Task HandleLeaveAsync(HttpContext context)
    {
        (string group, string member) = (GroupPath.Group(context), GroupPath.Member(context));
        Query.AllowOnly(context.Request, "joinedAt");
        long joinedAt = Query.Number(context.Request, "joinedAt", 0, long.MaxValue) ?? 0;
        leadership.Require(context.Request);
        var session = new LogIndex((ulong)joinedAt);
        if (joinedAt == 0)
        {
            // A leave can take several entries, and a later one must not remove a member that has rejoined meanwhile.
            await gate.ConfirmAsync(context.RequestAborted);
            session = broker.Groups.FindAssignment(group, member)?.Member.JoinedAt ?? session;
        }

        var leave = new LeaveGroup(group, member, session, LeaveReason.Left);
        GroupOutcome outcome = await proposer.CompleteAsync(leave, context.Request);
        if (outcome.Status is GroupStatus.Fenced && joinedAt != 0)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group, member));
        }

        // Who is not there has left, however it came about.
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static void RequireValid(GroupJoin wanted, JoinGroup join)
    {
        if (join.SessionTimeoutMs is < GroupLimits.SessionTimeoutMsMin or > GroupLimits.SessionTimeoutMsMax)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"sessionTimeoutMs must be between {GroupLimits.SessionTimeoutMsMin} and {GroupLimits.SessionTimeoutMsMax}, "
                + $"not {join.SessionTimeoutMs}"));
        }

        if (wanted.Topics.FirstOrDefault(topic => !TopicName.TryValidate(topic, out _)) is { } bad)
        {
            throw new ProblemException(GroupProblems.Invalid($"\"{bad}\" is not a valid topic name; {TopicName.Rule}"));
        }

        if (join.Topics.Count is < 1 or > GroupLimits.TopicsPerMember)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"a member must subscribe to 1 to {GroupLimits.TopicsPerMember} topics, not {join.Topics.Count}"));
        }

        if (!FieldWriter.IsText(join.Client, GroupLimits.ClientBytesMax))
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the field \"client\" must be text of at most {GroupLimits.ClientBytesMax} bytes without NUL characters"));
        }

        // The workers of 0.8.0 send it. It has no effect, because a queue has a position from its declaration on.
        if (wanted.From is not null && wanted is not { Queue: true, From: "earliest" or "latest" })
        {
            throw new ProblemException(GroupProblems.Invalid(
                "the field \"from\" applies only to queues, and must be \"earliest\" or \"latest\"; omit it"));
        }
    }

    private async Task ReleaseAsync(
        HttpRequest request, string group, MemberAssignment known, long generation, IReadOnlyList<PartitionRef> released)
    {
        // A partition that is not the member's any more, because its topic is gone, needs no release.
        Dictionary<PartitionRef, TopicPartition> owned = known.Partitions.ToDictionary(
            each => new PartitionRef(each.Topic, each.Partition.Partition), each => each.Partition);
        TopicPartition[] partitions = [.. released.Distinct().Where(owned.ContainsKey).Select(each => owned[each]).Order()];
        if (partitions.Length > 0)
        {
            var release = new ReleasePartitions(group, known.Member.Name, known.Member.JoinedAt, generation, partitions);
            GroupOutcome outcome = (await proposer.ProposeAsync(release, request)).Group!;
            if (outcome.Status is GroupStatus.UnknownGroup or GroupStatus.UnknownMember or GroupStatus.Fenced)
            {
                throw new ProblemException(GroupProblems.Of(outcome.Status, group, known.Member.Name));
            }
        }
    }

    private async Task WaitAsync(string group, MemberAssignment known, long generation, int waitMs, CancellationToken aborted)
    {
        CancellationToken followed = known.Mode.IsQueue ? follows.WatchQueue(group, known.Member) : default;
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping, followed);
        waiting.CancelAfter(waitMs);
        try
        {
            await broker.Groups.WaitForAssignmentAsync(group, known.Member.Name, known.Member.JoinedAt, generation, waiting.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            // Nothing changed in that time.
        }
        catch (TooManyWaitersException)
        {
            throw new ProblemException(Problem.Overloaded() with { Detail =
                "too many consumer group members are waiting on this node for a partition assignment; retry shortly" });
        }
    }

    private MemberAssignment Find(HttpRequest request, string group, string member, LogIndex joinedAt)
    {
        MemberAssignment found = broker.Groups.FindAssignment(group, member)
            ?? throw new ProblemException(GroupProblems.Of(GroupStatus.UnknownMember, group, member));
        GroupPath.RequireTopics(request, found.Member.Topics);
        return found.Member.JoinedAt == joinedAt
            ? found
            : throw new ProblemException(GroupProblems.Of(GroupStatus.Fenced, group, member));
    }

    private Task AnswerAsync(HttpContext context, string group, string member, LogIndex joinedAt)
    {
        MemberAssignment found = Find(context.Request, group, member, joinedAt);
        return context.Response.WriteAsJsonAsync(
            GroupDocuments.Of(group, found) with
            {
                Policy = QueueDocuments.FindWorkerPolicy(broker, Caller.Of(context.Request), group),
                Followed = found.Mode.IsQueue ? follows.Announce(group, found.Member) : null,
            },
            WiberJsonContext.Default.GroupAssignment,
            cancellationToken: context.RequestAborted);
    }
}
