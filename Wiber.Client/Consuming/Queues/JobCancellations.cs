namespace Wiber.Client.Consuming.Queues;

/// <summary>Passes the cancellations in a session's heartbeats to its handlers. One can arrive before its lease. Thread-safe.</summary>
internal sealed class JobCancellations
{
    private readonly Dictionary<CancellationTokenSource, LeasedJob> _handlers = [];
    private volatile IReadOnlyList<JobRange>? _cancelled;

    /// <param name="cancelled">All cancelled jobs that the member holds, or null.</param>
    public void Update(IReadOnlyList<JobRange>? cancelled)
    {
        lock (_handlers)
        {
            _cancelled = cancelled;
            foreach ((CancellationTokenSource handler, LeasedJob job) in _handlers)
            {
                CancelIfListed(handler, job);
            }
        }
    }

    public bool Contains(LeasedJob job)
    {
        IReadOnlyList<JobRange>? cancelled = _cancelled;
        for (int i = 0; i < cancelled?.Count; i++)
        {
            JobRange range = cancelled[i];
            if ((ulong)(job.Message.Offset - range.Offset) < (ulong)(range.Count ?? 1)
                && (range.TopicNumber, range.Partition) == (job.TopicNumber, job.Message.Partition))
            {
                return true;
            }
        }

        return false;
    }

    public void Add(CancellationTokenSource handler, LeasedJob job)
    {
        lock (_handlers)
        {
            _handlers.Add(handler, job);
            CancelIfListed(handler, job);
        }
    }

    public void Remove(CancellationTokenSource handler)
    {
        lock (_handlers)
        {
            _handlers.Remove(handler);
        }
    }

    private void CancelIfListed(CancellationTokenSource handler, LeasedJob job)
    {
        if (Contains(job))
        {
            _ = handler.CancelAsync();
        }
    }
}
