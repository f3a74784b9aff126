namespace Wiber.Node.Background;

/// <summary>Skips rounds of a job that scans all partitions or groups, so that its CPU time does not grow with their number.</summary>
internal sealed class PacedJob(IBackgroundTask job, Func<int> countObjects) : IBackgroundTask
{
    private readonly ScanPacer _pacer = new(ScanPacer.ObjectsPerSecond);

    public string Name => job.Name;

    public int IntervalMs => job.IntervalMs;

    public bool KeepsFailing => job.KeepsFailing;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (_pacer.TrySkip())
        {
            yield break;
        }

        foreach (ProposalBatch batch in job.Run(nowMs))
        {
            yield return batch;
        }

        // A failed round does not get here, so skipped rounds never hide a failure.
        _pacer.NoteScan(countObjects());
    }
}

/// <summary>Limits a periodic scan to an average number of objects per round. A smaller scan runs in every round.</summary>
internal sealed class ScanPacer(int objectsPerRound)
{
    public const int ObjectsPerSecond = 5_000;

    private int _skips;

    public bool TrySkip()
    {
        bool isSkipped = _skips > 0;
        _skips -= isSkipped ? 1 : 0;
        return isSkipped;
    }

    public void NoteScan(int objects) => _skips = objects / objectsPerRound;
}
