using System.Diagnostics;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Serves a client's waits for single jobs with one long poll for each queue. When a wait joins, a second poll replaces the first, as in
/// <see cref="Reading.SharedPoll"/>. Thread-safe.
/// </summary>
/// <remarks>
/// The poll only shortens a wait. Waits that reach their timeout share a plain read, which reports the state or an outage. If either
/// request fails for another reason, such as one of its jobs, its waits return null, and each gets its own result or error.
/// </remarks>
internal sealed class SharedJobPolls(WiberClient client)
{
    private const int PollsMax = 2;
    private const int PollMs = 2_000;

    /// <summary>A poll costs CPU time and bandwidth for each job, so large polls are paced.</summary>
    private const int JobsPerMs = 100;

    /// <summary>How long a wait that has reached its timeout gives others to join its read.</summary>
    private const int GatherMs = 25;

    /// <summary>A read costs the node a description of each job, so the timeout rises by 1 ms for each wait, up to this value.</summary>
    private const int CrowdedTimeoutMsMax = 1_000;

    /// <summary>With this many waits, long ones move to a second watch, so that they can neither fill nor slow the poll of new ones.</summary>
    private const int OverflowCount = 100;

    private const int OverflowPollsMax = 4;

    private readonly Dictionary<WatchKey, Watch> _watches = [];

    /// <summary>Overflow watches have their own limit, so that a new wait does not queue after their polls.</summary>
    private readonly SemaphoreSlim _overflowPolls = new(OverflowPollsMax);

    /// <summary>Returns a page with the job when it has ended or fails, or after the timeout. Returns null if it cannot be shared.</summary>
    /// <exception cref="WiberApiException">The cluster is unavailable.</exception>
    public async Task<JobPage?> TryWaitAsync(
        string queue, JobRange job, bool includesOutput, TimeSpan timeout, bool isLong, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var waiter = new Waiter(job);
        Watch? watch;
        lock (_watches)
        {
            var key = new WatchKey(queue, includesOutput, IsOverflow: false);
            key = key with { IsOverflow = isLong && _watches.GetValueOrDefault(key)?.Waiters.Count >= OverflowCount };
            if (!_watches.TryGetValue(key, out watch))
            {
                _watches[key] = watch = new Watch(key);
            }

            waiter.Node = watch.Waiters.AddLast(waiter);
            timeout = TimeSpan.FromMilliseconds(Math.Max(timeout.TotalMilliseconds, Math.Min(watch.Waiters.Count, CrowdedTimeoutMsMax)));
            watch.IsPollDue |= watch.Waiters.Count <= JobPage.JobsMax;
            StartIfDue(watch);
        }

        try
        {
            using ITimer timer = client.Time.CreateTimer(_ => NoteTimeout(watch, waiter), null, timeout, Timeout.InfiniteTimeSpan);
            return await waiter.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Remove(waiter);
        }
    }

    /// <summary>Whether an error concerns every job alike. A node also returns 503 for a single record that it cannot read.</summary>
    private static bool IsOutage(WiberApiException error) => error.Code is WiberErrorCodes.Unreachable or WiberErrorCodes.NoLeader;

    private bool Remove(Waiter waiter)
    {
        lock (_watches)
        {
            LinkedList<Waiter>? list = waiter.Node!.List;
            list?.Remove(waiter.Node);
            return list is not null;
        }
    }

    private void Complete(Waiter waiter, JobPage? page)
    {
        if (Remove(waiter))
        {
            waiter.SetResult(page);
        }
    }

    private void StartIfDue(Watch watch)
    {
        if (watch is { IsPollDue: true, IsStarting: false, PollCount: < PollsMax, Waiters.Count: > 0 })
        {
            (watch.IsStarting, watch.PollCount) = (true, watch.PollCount + 1);
            _ = Task.Run(() => RunPollAsync(watch));
        }
        else if (watch is { PollCount: 0, Waiters.Count: 0 })
        {
            _watches.Remove(watch.Key);
        }
    }

    private async Task RunPollAsync(Watch watch)
    {
        // The poll serves all waits, not the trace that happens to start it.
        Activity.Current = null;
        await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(watch.NextPollMs - client.Time.NowMs(), 0)), client.Time).ConfigureAwait(false);
        SemaphoreSlim slots = watch.Key.IsOverflow ? _overflowPolls : client.JobLongPolls;
        await slots.WaitAsync().ConfigureAwait(false);
        Waiter[] waiters;
        lock (_watches)
        {
            // The oldest jobs usually end first.
            watch.Latest = waiters = [.. watch.Waiters.Take(JobPage.JobsMax)];
            (watch.IsStarting, watch.IsPollDue, watch.NextPollMs) = (false, false, client.Time.NowMs() + (waiters.Length / JobsPerMs));
        }

        bool isOutage = false;
        try
        {
            await PollAsync(watch, waiters).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (IsOutage(error))
        {
            isOutage = true;
        }
        catch (Exception)
        {
            Array.ForEach(waiters, waiter => Complete(waiter, null));
        }

        slots.Release();
        lock (_watches)
        {
            watch.NextPollMs = isOutage ? client.Time.NowMs() + (long)RequestLimits.RetryPause.TotalMilliseconds : watch.NextPollMs;
            watch.PollCount--;
            watch.IsPollDue |= waiters == watch.Latest;
            StartIfDue(watch);
        }
    }

    private async Task PollAsync(Watch watch, Waiter[] waiters)
    {
        if (waiters.Length == 0)
        {
            return;
        }

        JobPage page = await client.WatchJobsAsync(
            watch.Key.Queue, Array.ConvertAll(waiters, each => each.Job), watch.Id, TimeSpan.FromMilliseconds(PollMs), watch.Key.IncludesOutput)
            .ConfigureAwait(false);
        Deliver(page, page.Indexes!.Select(index => waiters[index]));
    }

    private void Deliver(JobPage page, IEnumerable<Waiter> waiters)
    {
        ILookup<JobRange, JobOutput>? outputs = page.Outputs?.ToLookup(output => output.Job);
        foreach ((QueueJob job, Waiter waiter) in page.Jobs.Zip(waiters))
        {
            Complete(waiter, new JobPage { Jobs = [job], Outputs = outputs?[job.ToRange()].ToArray() });
        }
    }

    private void NoteTimeout(Watch watch, Waiter waiter)
    {
        lock (_watches)
        {
            watch.TimedOut.Add(waiter);
            if (watch.TimedOut.Count == 1)
            {
                int gatherMs = watch.Waiters.Count > 1 ? GatherMs : 0;
                _ = Task.Run(() => ReadTimedOutAsync(watch, gatherMs));
            }
        }
    }

    private async Task ReadTimedOutAsync(Watch watch, int gatherMs)
    {
        Activity.Current = null;
        await Task.Delay(TimeSpan.FromMilliseconds(gatherMs), client.Time).ConfigureAwait(false);
        Waiter[] waiters;
        lock (_watches)
        {
            waiters = [.. watch.TimedOut.Where(each => each.Node!.List is not null)];
            watch.TimedOut.Clear();
        }

        try
        {
            for (int next = 0; next < waiters.Length;)
            {
                JobRange[] jobs = [.. waiters.Skip(next).Take(JobPage.JobsMax).Select(each => each.Job)];
                JobPage page = await client.ReadJobsAsync(watch.Key.Queue, jobs, TimeSpan.Zero, watch.Key.IncludesOutput, CancellationToken.None)
                    .ConfigureAwait(false);
                Deliver(page, waiters.Skip(next));
                next += page.Jobs.Count;
            }
        }
        catch (WiberApiException error) when (IsOutage(error))
        {
            foreach (Waiter waiter in waiters.Where(Remove))
            {
                // Callers modify the exception.
                waiter.SetException(new WiberApiException(error.Code, error.Status, error.Detail, error));

                // A caller that has just stopped waiting never observes it.
                _ = waiter.Task.Exception;
            }
        }
        catch (Exception)
        {
            Array.ForEach(waiters, waiter => Complete(waiter, null));
        }
    }

    private sealed class Waiter(JobRange job) : TaskCompletionSource<JobPage?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public JobRange Job => job;

        public LinkedListNode<Waiter>? Node { get; set; }
    }

    private readonly record struct WatchKey(string Queue, bool IncludesOutput, bool IsOverflow);

    /// <summary>The waits for one queue. It exists while it has a wait or a poll.</summary>
    private sealed class Watch(WatchKey key)
    {
        public WatchKey Key => key;

        public string Id { get; } = Guid.NewGuid().ToString("N");

        public LinkedList<Waiter> Waiters { get; } = [];

        public List<Waiter> TimedOut { get; } = [];

        /// <summary>The waits of the poll that was sent last.</summary>
        public Waiter[]? Latest { get; set; }

        public int PollCount { get; set; }

        public bool IsPollDue { get; set; }

        public bool IsStarting { get; set; }

        public long NextPollMs { get; set; }
    }
}
