using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Visits the dead and retrying jobs of a queue that a caller may read, in order. Counting, listing and searching all use it, so an
/// action on a cause selects the jobs that were counted. It reads only their states, in short turns of the lock of all groups.
/// </summary>
internal sealed class FailedJobScan(MessageBroker broker, Caller caller, string queue)
{
    /// <summary>The jobs that one request examines.</summary>
    public const int JobsPerRequest = 25_000;

    private const int JobsPerTurn = 128;

    public static bool Includes(JobStatus status) => status is JobStatus.Dead or JobStatus.Retrying;

    /// <summary>Also yields the other jobs that it passes, so that its caller can bound the work.</summary>
    /// <param name="first">The first position.</param>
    /// <param name="status">Dead, retrying, or null for both. A search also visits the cancelled jobs.</param>
    public IEnumerable<(string Topic, FoundJob Job)> List(JobId first, JobStatus? status)
    {
        foreach (int number in Read(jobs => jobs.ListTopics()).Where(number => number >= first.Partition.Topic))
        {
            if (broker.FindTopicName(number) is not { } topic || !caller.May(ClientAction.ReadTopic, topic))
            {
                continue;
            }

            int partitionCount = broker.FindConfig(topic)?.Partitions ?? 0;
            JobId next = number == first.Partition.Topic ? first : new JobId(new TopicPartition(number, 0), 0);
            while (next.Partition.Partition < partitionCount)
            {
                JobSpan[] spans = Read(jobs => jobs.ListFailed(next, status, JobsPerTurn));
                next = spans.Length < JobsPerTurn ? next.StartOfNextPartition() : next with { Offset = spans[^1].End };
                foreach (JobSpan span in spans)
                {
                    yield return (topic, new FoundJob(span.Id, JobFinder.StatusOf(span.State.Phase), span.State));
                }
            }
        }
    }

    /// <summary>A queue that was deleted meanwhile has no jobs.</summary>
    private T[] Read<T>(Func<JobFinder, T[]> find) => broker.Jobs.TryFindJobs(queue, find, out T[] found) ? found : [];
}
