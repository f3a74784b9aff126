using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Groups;

/// <summary>
/// <c>POST /v1/groups/{group}/attempts</c>: counts an attempt of a group at a message, and says when to try again. After the last
/// one the message becomes a dead letter, and the group goes on behind it. On the leader.
/// </summary>
/// <remarks>
/// The count is committed with the offset of the message, see <see cref="AttemptCount"/>. Of a message that became a dead letter, the
/// letter is stored before the next offset is committed, and under an id made of its place: whoever asks again, because a leader
/// fell between the two, gets the same letter. Errors: those of a commit; 404 unknown_topic, unknown_partition, 409 not_owner,
/// offset_out_of_range, too_large.
/// </remarks>
internal sealed class AttemptsEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, ReadGate gate, QueueStepRunner steps)
{
    public async Task HandleAsync(HttpContext context)
    {
        string group = GroupPath.Group(context);
        GroupAttempt wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.GroupAttempt, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        Caller.Of(context.Request).Require(ClientAction.ReadTopic, wanted.Topic);
        GroupPath.RequireMember(wanted.Member, wanted.JoinedAt);
        GroupProblems.RequireRange(wanted.Attempt, "attempt", 0, int.MaxValue);
        var retry = RetrySettings.Of(wanted.Attempts, wanted.PauseMs, wanted.PauseMsMax, wanted.DeadTopic);
        string? deadTopic = retry.FindDeadTopic(wanted.Topic);
        if (wanted.Member is null && deadTopic is not null)
        {
            // A member gets a warning instead, because an error would stop its other partitions too.
            Caller.Of(context.Request).Require(ClientAction.Publish, deadTopic);
        }

        leadership.Require(context.Request);

        // A node that began to lead a moment ago may not know the last count.
        await gate.ConfirmAsync(context.RequestAborted);
        TopicPartition partition = FindPartition(wanted);

        // The consumer is warned at the first failure, and not only after the last attempt.
        string? letterError = null;
        await steps.RunAsync(
            deadTopic is null ? [] : DeadLetterWrite.Check(broker, deadTopic, error => letterError = error), context.Request);
        CommittedOffset? committed = broker.Groups.FindOffsets(group)?.TryGetValue(partition, out CommittedOffset found) == true
            ? found
            : null;
        CommittedOffset? counted = committed?.Offset == wanted.Offset ? committed : null;

        // One that begins is known to be too many by one more than there may be.
        int attempt = Math.Min(wanted.Attempt ?? (counted?.Attempts ?? 0) + 1, AttemptCount.Max + 1);
        string text = counted?.Text.Replace("\0", "", StringComparison.Ordinal) ?? "";
        bool isBehind = !await CommitAsync(
            context.Request,
            group,
            wanted,
            partition,
            wanted.Offset,
            wanted is { Attempt: 0, Reason: not null } ? AttemptCount.WriteStuck(text) : AttemptCount.Write(attempt, text));
        int pauseMs = wanted.Reason is null ? 0 : retry.Backoff.AfterMs(attempt);
        AttemptAnswer answer = !IsLast(wanted, attempt) || deadTopic is null
            ? new AttemptAnswer { Attempt = attempt, PauseMs = isBehind ? null : pauseMs, DeadLetterError = letterError }
            : await BuryAsync(
                context.Request,
                new FailedMessage(group, partition, wanted, Math.Min(attempt, wanted.Attempts!.Value)),
                deadTopic,
                isBehind);
        await context.Response.WriteAsJsonAsync(
            answer, WiberJsonContext.Default.AttemptAnswer, cancellationToken: context.RequestAborted);
    }

    /// <summary>An attempt that begins is one too many if those before it were all that there may be.</summary>
    private static bool IsLast(GroupAttempt wanted, int attempt) =>
        wanted.Attempts is { } max && (wanted.Reason is null ? attempt > max : attempt >= max);

    private TopicPartition FindPartition(GroupAttempt wanted)
    {
        TopicMetadata? topic = broker.FindTopic(wanted.Topic);
        if (topic is null || (wanted.TopicNumber is { } number && number != topic.Number))
        {
            throw new ProblemException(Problem.UnknownTopic(wanted.Topic));
        }

        return broker.FindBounds(wanted.Topic, wanted.Partition) is not { } bounds
            ? throw new ProblemException(Problem.UnknownPartition(wanted.Topic, wanted.Partition))
            : wanted.Offset < 0 || wanted.Offset >= bounds.EndOffset
            ? throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.OffsetOutOfRange,
                $"there is no message at offset {wanted.Offset}: "
                + $"partition {wanted.Partition} of topic \"{wanted.Topic}\" has end offset {bounds.EndOffset}"))
            : new TopicPartition(topic.Number, wanted.Partition);
    }

    /// <summary>Lets the group go on behind the message, once that is where dead letters are.</summary>
    private async Task<AttemptAnswer> BuryAsync(HttpRequest request, FailedMessage failed, string deadTopic, bool isBehind)
    {
        var write = new DeadLetterWrite(broker, failed, deadTopic);
        await steps.RunAsync(isBehind ? [] : write.Run(), request);

        // The group may be past the message because of an earlier try of this request, whose response was lost.
        LetterOutcome letter = isBehind ? new LetterOutcome(write.FindEarlier(), Error: null) : write.Outcome;
        if (!isBehind && !letter.IsRejected)
        {
            GroupAttempt wanted = failed.Attempt;
            await CommitAsync(request, failed.Group, wanted, failed.Partition, wanted.Offset + 1, "");
        }

        return new AttemptAnswer
        {
            Attempt = failed.Count,
            Dead = letter.Position,
            DeadLetterError = letter.Error,
            PauseMs = letter.IsRejected ? LetterOutcome.BackoffMsMin : null,
        };
    }

    /// <returns>False if the group is further on, so that nothing was changed.</returns>
    /// <exception cref="ProblemException">It does not count.</exception>
    private async Task<bool> CommitAsync(
        HttpRequest request, string group, GroupAttempt wanted, TopicPartition partition, long offset, string metadata)
    {
        PartitionOffset position = broker.AddStart(group, new PartitionOffset(partition, offset, metadata));
        var commit = new CommitOffsets(group, wanted.Member, new LogIndex((ulong)(wanted.JoinedAt ?? 0)), [position]);
        if (!commit.IsValid)
        {
            throw new ProblemException(Problem.TooLarge(
                "the metadata committed with this offset is too long to also store the attempt count; "
                + $"commit at most {GroupLimits.MetadataBytesMax - AttemptCount.Write(AttemptCount.Max, "").Length} bytes of metadata"));
        }

        GroupOutcome outcome = (await proposer.ProposeAsync(commit, request)).Group!;
        return outcome.Status == GroupStatus.Committed
            ? outcome.Behind.Count == 0
            : throw new ProblemException(GroupProblems.Of(outcome.Status, group, wanted.Member));
    }
}
