using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Jobs.Delayed;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Groups;

/// <summary>
/// <c>GET /v1/groups</c> and <c>GET /v1/groups/{group}</c>: the consumer groups;
/// <c>POST .../commits</c>: commits offsets; <c>POST .../reset</c>: sets where a group without members goes on;
/// <c>POST .../pause</c> and <c>.../resume</c>: stop and continue its consumption; <c>POST .../limit</c>: limits running jobs;
/// <c>DELETE /v1/groups/{group}</c>: forgets it. Changes are answered by the leader when they are committed.
/// </summary>
/// <remarks>
/// Errors: 307 not_leader, 400 invalid_argument, 404 unknown_group, unknown_member, unknown_topic, unknown_partition, 409
/// member_replaced, group_active, offset_out_of_range, too_many_in_group, 503 no_leader, overloaded, 504 outcome_unknown. A commit
/// that counts for some partitions only is a 200 that lists the others, and those in which it was behind what is committed.
/// </remarks>
internal sealed class GroupsEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, ReadGate gate, DelayedMessages delayed,
    JobSteering steering, ClockSynchronizer clocks)
{
    public async Task HandleListAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "contains", "limit", "consistency");
        string text = Query.Text(context.Request, "contains") ?? "";
        var limit = (int?)Query.Number(context.Request, "limit", 1, int.MaxValue);
        await gate.PassReadAsync(context);
        await gate.RequireCompleteListAsync(context.RequestAborted);
        var caller = Caller.Of(context.Request);
        IEnumerable<string> names = (limit is null ? broker.Groups.ListNames() : broker.Groups.ListByActivity())
            .Where(name => name.Contains(text, StringComparison.OrdinalIgnoreCase) && caller.May(ClientAction.DescribeGroup, name))
            .Take(limit ?? int.MaxValue);

        // Views poll with a limit, and describe the listed groups themselves.
        long? FindLag(string name) => limit is null && broker.Groups.DescribeGroup(name) is { } group
            ? GroupDocuments.VisibleTo(caller, group).Partitions.Sum(partition => partition.Lag)
            : null;
        var list = new GroupList
        {
            Groups = [.. broker.Groups.Summarize(names).Select(group => GroupDocuments.Of(group) with { Lag = FindLag(group.Name) })],
        };
        await context.Response.WriteAsJsonAsync(
            list, WiberJsonContext.Default.GroupList, cancellationToken: context.RequestAborted);
    }

    public async Task HandleOneAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "consistency");
        string group = GroupPath.Group(context);
        await gate.PassReadAsync(context);
        if (broker.Groups.DescribeGroup(group) is null)
        {
            await gate.ConfirmAbsenceAsync(context.RequestAborted);
        }

        await WriteAsync(context, group);
    }

    public async Task HandleCommitAsync(HttpContext context)
    {
        string group = GroupPath.Group(context);
        GroupCommit wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.GroupCommit, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        SmallBody.RequireNoNull(wanted.Offsets, "offsets", GroupProblems.Invalid);
        GroupPath.RequireMember(wanted.Member, wanted.JoinedAt);
        leadership.Require(context.Request);
        var partitions = new GroupPartitions(broker, Caller.Of(context.Request));
        if (wanted.Offsets.Any(each => partitions.Find(each) is null))
        {
            await gate.ConfirmAsync(context.RequestAborted);
            partitions = new GroupPartitions(broker, Caller.Of(context.Request));
        }

        ILookup<bool, CommitOffset> byPresence = wanted.Offsets.ToLookup(each => partitions.Find(each) is not null);
        var commit = new CommitOffsets(
            group,
            wanted.Member,
            new LogIndex((ulong)(wanted.JoinedAt ?? 0)),
            [
                .. byPresence[true]
                    .Select(each => ToOffset(group, partitions.Find(each)!.Value, each))
                    .OrderBy(each => each.Partition),
            ]);
        bool isEmpty = commit.Offsets.Count == 0;
        if (wanted.Offsets.Count is < 1 or > GroupLimits.PartitionsPerCommand || (!isEmpty && !commit.IsValid))
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"a commit must contain 1 to {GroupLimits.PartitionsPerCommand} non-negative offsets, one per partition, "
                + $"each with at most {GroupLimits.MetadataBytesMax} bytes of metadata"));
        }

        GroupOutcome outcome = isEmpty
            ? new GroupOutcome(broker.Groups.FindCommitRefusal(commit) ?? GroupStatus.Committed, group)
            : (await proposer.ProposeAsync(commit, context.Request)).Group!;
        if (outcome.Status != GroupStatus.Committed && outcome.Refused.Count == 0)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group, wanted.Member));
        }

        // A topic that was deleted, whether or not it was made again, is no reason to hold up the others.
        var answer = new CommitAnswer
        {
            Refused =
            [
                .. byPresence[false].Select(each => Refuse(each.Topic, each.Partition, GroupStatus.UnknownPartition)),
                .. outcome.Refused.Select(
                    each => Refuse(partitions.NameOf(each.Partition), each.Partition.Partition, each.Status)),
            ],
            Behind =
            [
                .. outcome.Behind.Select(each => new CommitOffset
                {
                    Topic = partitions.NameOf(each.Partition),
                    Partition = each.Partition.Partition,
                    Offset = each.Offset,
                    Metadata = KafkaCommit.Read(each.Offset, each.Metadata) is { Text.Length: > 0 } kept ? kept.Text : null,
                }),
            ],
        };
        await context.Response.WriteAsJsonAsync(
            answer, WiberJsonContext.Default.CommitAnswer, cancellationToken: context.RequestAborted);
    }

    public async Task HandleResetAsync(HttpContext context)
    {
        string group = GroupPath.Group(context);
        GroupReset wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.GroupReset, GroupProblems.Invalid);
        Caller.Of(context.Request).Require(ClientAction.ReadTopic, wanted.Topic);
        leadership.Require(context.Request);

        // Earliest and latest are those of everything that was acknowledged before.
        await gate.PassAsync(context, ReadGate.Linearizable);
        TopicMetadata topic = broker.FindTopic(wanted.Topic)
            ?? throw new ProblemException(Problem.UnknownTopic(wanted.Topic));
        if (wanted.Partition >= topic.Partitions.Count || wanted.Partition < 0)
        {
            throw new ProblemException(Problem.UnknownPartition(topic.Name, wanted.Partition.Value));
        }

        PartitionOffset[] offsets =
        [
            .. topic.Partitions
                .Where(each => wanted.Partition is null || each.Partition == wanted.Partition)
                .Select(each => new PartitionOffset(new TopicPartition(topic.Number, each.Partition), FindOffset(wanted, topic.Name, each))),
        ];
        var reset = new ResetOffsets(group, offsets) { SkipsJobs = wanted.To == "latest", By = JobSteering.NameOf(context.Request) };
        if (QueueRules.CheckReset(broker, Caller.Of(context.Request), reset, topic.Name) is { } rejection)
        {
            throw new ProblemException(rejection);
        }

        GroupOutcome outcome = await proposer.CompleteAsync(reset, context.Request);
        if (outcome.Status != GroupStatus.Reset)
        {
            Problem problem = GroupProblems.Of(outcome.Status, group);
            throw new ProblemException(
                outcome.Status == GroupStatus.OffsetOutOfRange
                    ? problem with { Detail = DescribeEnd(topic, outcome.Refused[0].Partition.Partition, offsets) }
                    : problem);
        }

        steering.LogReset(context.Request, group, topic.Name);
        await WriteAsync(context, group);
    }

    public async Task HandlePauseAsync(HttpContext context, bool isPaused)
    {
        leadership.Require(context.Request);
        string group = GroupPath.Group(context);
        GroupOutcome outcome = (await proposer.ProposeAsync(new PauseGroup(group, isPaused), context.Request)).Group!;
        if (outcome.Status != GroupStatus.PauseSet)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group));
        }

        await WriteAsync(context, group, mayBeDeleted: true);
    }

    public async Task HandleLimitAsync(HttpContext context)
    {
        string group = GroupPath.Group(context);
        QueueLimit wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.QueueLimit, GroupProblems.Invalid);
        GroupProblems.RequireRange(wanted.MaxRunning, "maxRunning", 0, QueueLimits.JobsPerQueue);
        leadership.Require(context.Request);
        await gate.ConfirmQueueAsync(group, context.RequestAborted);
        GroupOutcome outcome = (await proposer.ProposeAsync(new LimitQueue(group, wanted.MaxRunning), context.Request)).Group!;
        if (outcome.Status != GroupStatus.Steered)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group));
        }

        await WriteAsync(context, group, mayBeDeleted: true);
    }

    public async Task HandleDeleteAsync(HttpContext context)
    {
        leadership.Require(context.Request);
        string group = GroupPath.Group(context);
        var deletion = new DeleteGroup(group);

        // First, so that a retry after a failover completes it.
        await delayed.DeleteAllAsync(context, deletion);
        GroupOutcome outcome = (await proposer.ProposeAsync(deletion, context.Request)).Group!;
        if (outcome.Status != GroupStatus.Deleted)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, group));
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static RefusedOffset Refuse(string topic, int partition, GroupStatus status) =>
        new() { Topic = topic, Partition = partition, Code = GroupProblems.CodeOf(status) };

    private static string DescribeEnd(TopicMetadata topic, int partition, PartitionOffset[] offsets)
    {
        long end = topic.Partitions.First(each => each.Partition == partition).EndOffset;
        long offset = offsets.First(each => each.Partition.Partition == partition).Offset;
        return $"offset {offset} is past the end of partition {partition} of topic \"{topic.Name}\" (end offset {end})";
    }

    private PartitionOffset ToOffset(string group, TopicPartition partition, CommitOffset wanted)
    {
        GroupProblems.RequireRange(wanted.StartOffset, "startOffset", 0, wanted.Offset);
        var commit = new PartitionOffset(partition, wanted.Offset, AttemptCount.Write(0, wanted.Metadata ?? ""));
        return broker.AddStart(group, commit, wanted.StartOffset);
    }

    private long FindOffset(GroupReset wanted, string topic, PartitionMetadata partition)
    {
        int given = (wanted.To is null ? 0 : 1) + (wanted.Offset is null ? 0 : 1) + (wanted.Time is null ? 0 : 1);
        if (given != 1)
        {
            throw new ProblemException(GroupProblems.Invalid(
                "specify exactly one of the fields \"to\", \"offset\" and \"time\""));
        }

        if (wanted.Time is { } time)
        {
            long timestampUs = (time.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
            return broker.FindOffsetByTime(topic, partition.Partition, broker.Rewinds.ToLog(timestampUs)) ?? partition.EndOffset;
        }

        return (wanted.Offset, wanted.To) switch
        {
            ({ } offset, _) when offset >= 0 => offset,
            (_, "earliest") => partition.FirstOffset,
            (_, "latest") => partition.EndOffset,
            ({ } offset, _) => throw new ProblemException(GroupProblems.Invalid($"offset must be 0 or more, not {offset}")),
            _ => throw new ProblemException(GroupProblems.Invalid(
                $"the field \"to\" must be \"earliest\" or \"latest\", not \"{wanted.To}\"")),
        };
    }

    private Task WriteAsync(HttpContext context, string group, bool mayBeDeleted = false)
    {
        // Resuming a group without members and offsets deletes it.
        GroupMetadata found = broker.Groups.DescribeGroup(group)
            ?? (mayBeDeleted ? new GroupMetadata(group, GroupPhase.Empty, 0, [], []) : null)
            ?? throw new ProblemException(GroupProblems.Of(GroupStatus.UnknownGroup, group));
        found = GroupDocuments.VisibleTo(Caller.Of(context.Request), found);
        var document = delayed.AddToCounts(GroupDocuments.Of(found, QueueDocuments.FindPolicy(broker, group)));
        return context.Response.WriteAsJsonAsync(
            QueueDocuments.FindRateLimitEnd(broker, group, found.Jobs, clocks) is { } end
                ? document with { Jobs = document.Jobs! with { RateLimitedUntil = end } }
                : document,
            WiberJsonContext.Default.GroupDescription,
            cancellationToken: context.RequestAborted);
    }
}
