using System.Runtime.InteropServices;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Follows jobs until they have ended. The load on the node follows the jobs that end, not those that wait: a long poll returns
/// the first jobs as they end. About once a second, a refresh reads one page of the first unfinished jobs, and one of the others
/// in rotation.
/// </summary>
internal sealed class JobWatch
{
    private const int WaitMsMin = 25;
    private const int RefreshMs = 1_000;

    /// <summary>
    /// While more jobs than this are unfinished, those that end within <see cref="WaitMsMin"/> share a request.
    /// </summary>
    private const int BatchedJobsMin = 100;

    private const byte Pending = 0;
    private const byte Failed = 1;
    private const byte Ended = 2;

    private readonly JobStatusReader _reader;
    private readonly int _pageSize;
    private readonly QueueJob[] _jobs;
    private readonly byte[] _marks;
    private readonly Dictionary<string, int> _counts = [];
    private int _rotation;

    public JobWatch(JobStatusReader reader, IEnumerable<QueueJob> jobs, int pageSize = JobPage.JobsMax)
    {
        (_reader, _pageSize, _jobs) = (reader, pageSize, [.. jobs]);
        _marks = new byte[_jobs.Length];
        for (int i = 0; i < _jobs.Length; i++)
        {
            Record(i, _jobs[i]);
        }
    }

    /// <summary>How long a job has to end before its wait reports another state.</summary>
    public static TimeSpan FirstWait => TimeSpan.FromMilliseconds(WaitMsMin);

    /// <summary>The last known state of each job, in the given order.</summary>
    public IReadOnlyList<QueueJob> Jobs => _jobs;

    public int EndedCount { get; private set; }

    /// <summary>The number of jobs in each state.</summary>
    public IEnumerable<KeyValuePair<string, int>> Counts => _counts.Where(each => each.Value > 0);

    /// <summary>Whether the last poll was a refresh, or the first or the last one.</summary>
    public bool IsRefreshed { get; private set; } = true;

    /// <summary>Runs after the first poll in which no job ends. A transient error makes it run again.</summary>
    public Func<CancellationToken, Task>? OnIdle { get; set; }

    /// <param name="polled">Receives the ascending indexes of the jobs that were read, beginning with all of them.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="WiberApiException">A request was rejected.</exception>
    public async Task RunAsync(Action<IEnumerable<int>> polled, CancellationToken cancellationToken)
    {
        polled(Enumerable.Range(0, _jobs.Length));

        // A timeout costs the node a description of each job, so a wait for many begins with a longer one.
        int waitMs = Math.Clamp(_jobs.Length - EndedCount, WaitMsMin, RefreshMs);
        for (long refreshedAt = _reader.Time.GetTimestamp(); EndedCount < _jobs.Length;)
        {
            (long start, int endedBefore) = (_reader.Time.GetTimestamp(), EndedCount);
            var read = new List<int>();
            int intervalMs;
            try
            {
                bool isDue = _reader.Time.GetElapsedTime(refreshedAt).TotalMilliseconds >= RefreshMs;
                intervalMs = await PollAsync(read, waitMs, isDue, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                // The jobs outlast the outage too.
                (IsRefreshed, intervalMs) = (true, waitMs);
            }
            finally
            {
                // A timeout between the two requests of a poll must not hide the jobs that the first has returned.
                IsRefreshed |= EndedCount == _jobs.Length;
                read.Sort();
                polled(read);
            }

            if (IsRefreshed)
            {
                (refreshedAt, waitMs) = (_reader.Time.GetTimestamp(), Math.Min(2 * waitMs, RefreshMs));
            }

            if (EndedCount == endedBefore)
            {
                await NoteIdleAsync(cancellationToken).ConfigureAwait(false);
            }

            TimeSpan pause = TimeSpan.FromMilliseconds(intervalMs) - _reader.Time.GetElapsedTime(start);
            if (pause > TimeSpan.Zero && EndedCount < _jobs.Length && 2 * (EndedCount - endedBefore) < _pageSize)
            {
                await Task.Delay(pause, _reader.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the least time in milliseconds from the start of this poll to the next.</summary>
    private async Task<int> PollAsync(List<int> read, int waitMs, bool isRefreshDue, CancellationToken cancellationToken)
    {
        // A job that has failed can take hours, so the long poll watches another.
        int[] first = [.. Find(Pending).Concat(Find(Failed)).Take(_pageSize)];
        (int endedBefore, DateTimeOffset? failedAt) = (EndedCount, _jobs[first[0]].FailedAt);
        IReadOnlyList<QueueJob>? states =
            await _reader.TryWaitAsync(JobsAt(first), TimeSpan.FromMilliseconds(waitMs), cancellationToken).ConfigureAwait(false);
        Record(first, states ?? [], read);
        bool isWoken = states is not null && (_marks[first[0]] == Ended || states[0].FailedAt != failedAt);
        IsRefreshed = !isWoken || isRefreshDue;
        if (IsRefreshed)
        {
            int[] others = [.. FindUnfinished(_rotation).Except(first).Take(_pageSize)];
            int[] rest = [.. first.Skip(states?.Count ?? 0), .. others];
            Record(rest, await _reader.ReadAsync(JobsAt(rest), cancellationToken).ConfigureAwait(false), read);
            _rotation = others.Length < _pageSize ? 0 : others[^1] + 1;
        }

        return !isWoken ? waitMs : _jobs.Length - EndedCount > BatchedJobsMin || EndedCount == endedBefore ? WaitMsMin : 0;
    }

    private async Task NoteIdleAsync(CancellationToken cancellationToken)
    {
        try
        {
            await (OnIdle?.Invoke(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
            OnIdle = null;
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            // The next idle poll tries again.
        }
    }

    private QueueJob[] JobsAt(int[] indexes) => Array.ConvertAll(indexes, i => _jobs[i]);

    private IEnumerable<int> Find(byte mark)
    {
        for (int i = 0; (i = Array.IndexOf(_marks, mark, i)) >= 0; i++)
        {
            yield return i;
        }
    }

    private IEnumerable<int> FindUnfinished(int from) =>
        Enumerable.Range(from, _marks.Length - from).Where(i => _marks[i] != Ended);

    private void Record(int[] indexes, IReadOnlyList<QueueJob> states, List<int> read)
    {
        foreach ((int index, QueueJob job) in indexes.Zip(states))
        {
            _counts[_jobs[index].State]--;
            Record(index, job);
            read.Add(index);
        }
    }

    private void Record(int index, QueueJob job)
    {
        (_jobs[index], _marks[index]) = (job, job.HasEnded ? Ended : job.HasFailed ? Failed : Pending);
        EndedCount += job.HasEnded ? 1 : 0;
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, job.State, out _)++;
    }
}
