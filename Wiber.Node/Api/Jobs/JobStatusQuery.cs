using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Jobs;

/// <summary>A request for the state of given jobs that waits for the first of them, or that includes their output.</summary>
/// <remarks>
/// A wait watches only the first job, so a change of the queue costs it one lookup, however many jobs it lists. It then describes
/// only the jobs that have ended in a row, and the next one.
/// </remarks>
internal sealed class JobStatusQuery(MessageBroker broker, int waitMs, bool includesOutput, CancellationToken stopping)
{
    /// <summary>A response ends with the job whose output reaches this size.</summary>
    private const int OutputBytesMax = 1 << 20;

    /// <summary>The outputs of the described jobs, or null if they were not requested.</summary>
    public List<JobOutput>? Outputs { get; } = includesOutput ? [] : null;

    public long OutputBytes { get; private set; }

    /// <summary>Returns null for a request that only reads all states.</summary>
    /// <exception cref="ProblemException">A parameter is not valid.</exception>
    public static JobStatusQuery? Parse(HttpRequest request, MessageBroker broker, CancellationToken stopping)
    {
        Query.AllowOnly(request, "waitMs", "output");
        int waitMs = (int)(Query.Number(request, "waitMs", 0, ApiLimits.WaitMsMax) ?? 0);
        bool includesOutput = Query.Choice(request, "output", "false", "true") == "true";
        return waitMs > 0 || includesOutput ? new JobStatusQuery(broker, waitMs, includesOutput, stopping) : null;
    }

    /// <summary>
    /// Describes the jobs in the given order. The list can end early, but has at least one job if any is given.
    /// </summary>
    public async Task<List<QueueJob>> ReadAsync(JobReader reader, (string Topic, JobId Id)[] jobs, CancellationToken aborted)
    {
        bool isWoken = waitMs > 0 && jobs is [var first, ..] && await WaitAsync(reader, first.Topic, first.Id, aborted);
        reader.Attempts.KeepsPayloads = includesOutput;
        var described = new List<QueueJob>();
        foreach ((string topic, JobId id) in jobs)
        {
            FoundJob job = reader.Find(topic, id);
            if (Outputs is not null && reader.Attempts.FindOutput(topic, job) is { } output)
            {
                Outputs.Add(output);
                OutputBytes += output.Payload.Length;
            }

            described.Add(reader.Describe(topic, job));
            if ((isWoken && job.Status < JobStatus.Done) || OutputBytes >= OutputBytesMax || reader.IsSpent)
            {
                break;
            }
        }

        return described;
    }

    /// <summary>Returns true when the job has ended or has failed again, and false at the timeout.</summary>
    private async Task<bool> WaitAsync(JobReader reader, string topic, JobId id, CancellationToken aborted)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        waiting.CancelAfter(waitMs);
        LogIndex seen = broker.AppliedIndex;
        FoundJob job = reader.Find(topic, id);
        for (long failedUs = FailedUs(job); job.Status < JobStatus.Done && FailedUs(job) <= failedUs;
            job = reader.Find(topic, id))
        {
            if (!await LongPoll.IsCompletedAsync(broker.Groups.WaitForQueueAsync(reader.Queue, seen, waiting.Token), aborted))
            {
                return false;
            }

            seen = broker.AppliedIndex;
        }

        return true;

        static long FailedUs(FoundJob job) => job.State?.FailedUs ?? 0;
    }
}
