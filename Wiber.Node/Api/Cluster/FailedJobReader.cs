using System.Collections.Concurrent;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Adds a failed job to a problem of the status. Clients take these problems from the leader, so no other node reads names and runs.
/// </summary>
internal sealed class FailedJobReader(MessageBroker broker, ReplicaLoop loop, ClockSynchronizer clocks, ProgressTable progress)
{
    private const int CachedNamesMax = 1_000;

    private readonly DeadRunScan _runs = new(broker);
    private readonly DeadCauseScan _causes = new(broker, clocks, progress);

    /// <summary>The status is polled, and a name requires the job's message.</summary>
    private readonly ConcurrentDictionary<JobId, string> _names = new();

    private bool IsLeader => loop.Status.Role == Role.Leader;

    public DeadRun[] ListDeadRuns() => IsLeader ? _runs.Advance() : [];

    /// <summary>The largest causes of each queue's dead jobs, if the caller may read all of its topics and their output.</summary>
    public Dictionary<string, JobCause[]> ListCauses(IEnumerable<QueueFailures> queues, Caller caller)
    {
        bool MayRead(string queue) => broker.Jobs.TryFindJobs(queue, jobs => jobs.ListTopics(), out int[] topics)
            && topics.Select(broker.FindTopicName).OfType<string>().All(
                topic => caller.May(ClientAction.ReadTopic, topic) && caller.May(ClientAction.ReadTopic, topic + JobOutput.TopicSuffix));

        try
        {
            return _causes.Advance(
                queues.Where(each => IsLeader && each.Dead.Count > 0).ToDictionary(each => each.Queue, each => each.Dead))
                .Where(each => MayRead(each.Key)).ToDictionary();
        }
        catch (Exception error) when (error is StorageException or IOException)
        {
            return [];
        }
    }

    /// <summary>A job's name and error can quote its message, so they require the right to read.</summary>
    public WorkProblem Describe(WorkProblem problem, FoundJob job, Caller caller)
    {
        problem = problem with { FailedAt = job.State?.FailedUs is { } us ? clocks.FindDate(new Timestamp(us)).Date : null };
        var reader = new JobReader(broker, clocks, progress, caller, problem.Name);
        return broker.FindTopicName(job.Id.Partition.Topic) is { } topic && caller.May(ClientAction.ReadTopic, topic)
            ? problem with
            {
                Job = IsLeader ? FindName(reader, topic, job) : null,
                Error = reader.FindLastError(topic, job) is { } error ? JobError.Summarize(error) : null,
            }
            : problem;
    }

    private string? FindName(JobReader reader, string topic, FoundJob job)
    {
        if (_names.Count >= CachedNamesMax)
        {
            _names.Clear();
        }

        try
        {
            return _names.GetOrAdd(job.Id, _ => reader.FindName(topic, job));
        }
        catch (Exception error) when (error is StorageException or IOException)
        {
            // The status must also work on a failing disk.
            return null;
        }
    }
}
