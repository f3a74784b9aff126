using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary><c>GET /v1/groups/{group}/jobs/lines</c>: a long poll for the next lines of a job's output. On the leader.</summary>
internal sealed class FollowEndpoint(
    MessageBroker broker, Leadership leadership, NodeLimits limits, ClockSynchronizer clocks, ProgressTable progress,
    FollowTable table, ReadGate gate, CancellationToken stopping)
{
    /// <summary>A request polls, because a busy queue would wake it for every entry.</summary>
    private const int PollMs = 100;

    /// <summary>How many polls the last lines of an attempt may arrive after its result.</summary>
    private const int LatePollsMax = 20;

    public async Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "topic", "topicNumber", "partition", "offset", "after", "waitMs");
        (string queue, Caller caller) = (GroupPath.Group(context), Caller.Of(request));
        JobRange position = ParsePosition(request, queue);
        FollowCursor? after = Query.Text(request, "after") is { } text ? FollowCursor.Parse(text) : null;
        long waitMs = Query.Milliseconds(request, "waitMs", ApiLimits.WaitMsMax) ?? 0;
        leadership.Require(request);
        await gate.PassAsync(context, ReadGate.Linearizable);
        limits.RequireAnswerRoom(caller);
        var reader = new JobReader(broker, clocks, progress, caller, queue);
        reader.Attempts.KeepsPayloads = true;
        FoundJob job = reader.Find(position.Topic, Resolve(reader, caller, position));
        JobId id = job.Id;
        var key = new FollowKey(queue, position.Topic, id);
        bool follows = job.Status < JobStatus.Done;
        if (follows && !table.TryEnter(key, caller.Grant?.Name))
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.TooManyInGroup,
                $"the limit of followed jobs is reached: {FollowTable.JobsPerTokenMax} per token, {FollowTable.JobsPerQueueMax} per queue "
                + $"and {FollowTable.JobsMax} in all queues; stop following another job"));
        }

        FollowPage page;
        try
        {
            // Without a cursor, no worker has been asked for lines, so none are in flight.
            for ((int polls, int latePolls) = (0, after is null ? LatePollsMax : 0); ; polls++)
            {
                page = new FollowPage(job, table.FindTail(key), reader.Attempts.FindStored(position.Topic, job), after ?? default)
                    .Read(hasWaited: latePolls >= LatePollsMax);
                latePolls += page.AwaitsLines ? 1 : 0;
                if (page.Cursor != after || page.IsLast || job.Id != id || stopping.IsCancellationRequested
                    || (polls * PollMs >= waitMs && !page.AwaitsLines))
                {
                    break;
                }

                await Task.Delay(PollMs, context.RequestAborted);
                leadership.Require(request);
                job = reader.Find(position.Topic, id);
            }
        }
        finally
        {
            if (follows)
            {
                table.Exit(key, caller.Grant?.Name);
            }
        }

        using MemoryUse held = limits.AnswerBytes.Hold(caller.Grant?.Name, page.Lines.Sum(line => 2L * line.Text.Length));
        await context.Response.WriteAsJsonAsync(
            new JobLinePage { Job = reader.Describe(position.Topic, job), Lines = page.Lines, Next = page.IsLast ? null : page.Cursor.ToString() },
            FollowJsonContext.Default.JobLinePage,
            cancellationToken: context.RequestAborted);
    }

    private JobRange ParsePosition(HttpRequest request, string queue) => new()
    {
        Topic = Query.Text(request, "topic") ?? broker.Jobs.FindPolicy(queue)?.Topic ?? queue,
        TopicNumber = (int?)Query.Number(request, "topicNumber", 0, int.MaxValue),
        Partition = (int)(Query.Number(request, "partition", 0, int.MaxValue) ?? 0),
        Offset = Query.Number(request, "offset", 0, long.MaxValue - 1)
            ?? throw new ProblemException(GroupProblems.Invalid("specify the \"offset\" of the job")),
    };

    /// <summary>Following needs the same rights as reading the kept output.</summary>
    private JobId Resolve(JobReader reader, Caller caller, JobRange position)
    {
        int[] topics = reader.Read(queue => queue.ListTopics());
        TopicPartition partition = JobsEndpoint.Resolve(
            broker, reader.Queue, new GroupPartitions(broker, caller), position, topic => topics.Length == 0 || topics.Contains(topic));
        if (JobOutput.FindTopicProblem(position.Topic) is null)
        {
            caller.Require(ClientAction.ReadTopic, position.Topic + JobOutput.TopicSuffix);
        }

        return new JobId(partition, position.Offset);
    }
}
