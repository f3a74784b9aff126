using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Jobs;

/// <summary>A request for the state of given jobs that waits for the first or any of them, or that includes their output.</summary>
/// <remarks>
/// A wait watches only the first job, so a change of the queue costs it one lookup, however many jobs it lists. It then describes
/// only the jobs that have ended in a row, and the next one. A watch serves many callers of one client: it looks up all jobs, and
/// describes only those that have ended or failed.
/// </remarks>
internal sealed class JobStatusQuery(
    MessageBroker broker, int waitMs, bool includesOutput, ReplaceablePolls.Poll? watch, CancellationToken stopping) : IDisposable
{
    /// <summary>A busy queue changes with every entry, so a watch of many jobs pauses between its lookups.</summary>
    private const int WatchedJobsPerMs = 100;

    /// <summary>A response ends with the job whose output reaches this size.</summary>
    private const int OutputBytesMax = 1 << 20;

    /// <summary>The outputs of the described jobs, or null if they were not requested.</summary>
    public List<JobOutput>? Outputs { get; } = includesOutput ? [] : null;

    /// <summary>The index of each described job in the request, or null if it is not a watch.</summary>
    public List<int>? Indexes { get; } = watch is null ? null : [];

    public long OutputBytes { get; private set; }

    /// <summary>Returns null for a request that only reads all states.</summary>
    /// <exception cref="ProblemException">A parameter is not valid.</exception>
    public static JobStatusQuery? Parse(HttpRequest request, MessageBroker broker, ReplaceablePolls watches, CancellationToken stopping)
    {
        Query.AllowOnly(request, "waitMs", "output", "watch");
        int waitMs = (int)(Query.Milliseconds(request, "waitMs", ApiLimits.WaitMsMax) ?? 0);
        bool includesOutput = Query.Choice(request, "output", "false", "true") == "true";
        ReplaceablePolls.Poll? watch = Query.Text(request, "watch") switch
        {
            null => null,
            { Length: > 0 and <= ReplaceablePolls.IdCharsMax } id => watches.Begin(Caller.Of(request).Grant?.Name, id),
            _ => throw new ProblemException(
                Problem.InvalidArgument($"\"watch\" must have 1 to {ReplaceablePolls.IdCharsMax} characters")),
        };
        return waitMs > 0 || includesOutput || watch is not null
            ? new JobStatusQuery(broker, waitMs, includesOutput, watch, stopping)
            : null;
    }

    public void Dispose() => watch?.Dispose();

    /// <summary>
    /// Describes the jobs in the given order. The list can end early. Only that of a watch can be empty if a job is given.
    /// </summary>
    public async Task<List<QueueJob>> ReadAsync(JobReader reader, (string Topic, JobId Id)[] jobs, CancellationToken aborted)
    {
        bool isWoken = watch is null && waitMs > 0 && jobs is [var first, ..] && await WaitAsync(reader, first.Topic, first.Id, aborted);
        reader.Attempts.KeepsPayloads = includesOutput;
        var described = new List<QueueJob>();
        foreach (int index in watch is null ? Enumerable.Range(0, jobs.Length) : await WatchAsync(reader, jobs, watch.Task, aborted))
        {
            (string topic, JobId id) = jobs[index];
            Indexes?.Add(index);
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

    private static long FailedUs(FoundJob job) => job.State?.FailedUs ?? 0;

    /// <summary>Returns the indexes of the jobs that have ended or have failed again; none at the timeout or after a replacement.</summary>
    private async Task<IEnumerable<int>> WatchAsync(
        JobReader reader, (string Topic, JobId Id)[] jobs, Task replaced, CancellationToken aborted)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        waiting.CancelAfter(waitMs);
        long[]? failedUs = null;
        bool[] isForeign = Array.ConvertAll(jobs, job => reader.IsForeign(job.Topic, job.Id));
        try
        {
            // Even a watch that is already replaced looks once, so that a steady stream of replacements cannot starve its jobs.
            do
            {
                LogIndex seen = broker.AppliedIndex;
                FoundJob[] found = reader.Read(queue => Array.ConvertAll(jobs, job => queue.Find(job.Id)));
                long[] before = failedUs ??= Array.ConvertAll(found, FailedUs);
                int[] changed =
                [
                    .. Enumerable.Range(0, jobs.Length)
                        .Where(i => isForeign[i] || found[i].Status >= JobStatus.Done || FailedUs(found[i]) > before[i]),
                ];
                if (changed.Length > 0)
                {
                    return changed;
                }

                await Task.WhenAny(replaced, Task.Delay(jobs.Length / WatchedJobsPerMs, waiting.Token));
                Task first = await Task.WhenAny(replaced, broker.Groups.WaitForQueueAsync(reader.Queue, seen, waiting.Token));
                if (!await LongPoll.IsCompletedAsync(first, aborted) || waiting.IsCancellationRequested)
                {
                    break;
                }
            }
            while (!replaced.IsCompleted);

            return [];
        }
        finally
        {
            await waiting.CancelAsync();
        }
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
    }
}
