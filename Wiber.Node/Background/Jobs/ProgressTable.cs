using System.Collections.Concurrent;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Jobs;

/// <summary>The latest progress that each worker has reported to this leader. It is never written to the log. Thread-safe.</summary>
internal sealed class ProgressTable : IBackgroundTask
{
    /// <summary>A report that is not repeated is stale after this many rounds of a second.</summary>
    private const int RoundsMax = 30;

    /// <summary>The newest stale reports are kept, because a killed worker leaves no other output.</summary>
    private const int StaleJobsMax = 1_000;

    /// <summary>About 50 MB. Further reports are ignored.</summary>
    private const int JobsMax = 100_000;

    private readonly ConcurrentDictionary<(string Queue, string Member), Report> _reports = [];
    private volatile int _round;
    private volatile bool _isFull;

    public string Name => "progress_expiry";

    /// <summary>Replaces a member's report.</summary>
    public void Set(ExchangeJobs request, Dictionary<JobId, string> texts)
    {
        if (!_isFull)
        {
            _reports[(request.Group, request.Member)] = new Report(request.After, _round, texts);
        }
    }

    /// <summary>The progress of a job's current attempt, or null.</summary>
    public string? Find(string queue, FoundJob job) =>
        job.State is { Holder: { } holder } state && _reports.TryGetValue((queue, holder), out Report? report)
        && !IsStale(report) && state.Lease <= report.After
            ? report.Texts.GetValueOrDefault(job.Id)
            : null;

    /// <summary>The last progress of a job whose worker was lost, or null.</summary>
    public string? FindBeforeCrash(string queue, FoundJob job) =>
        job.State?.Note is ({ Crashes: > 0 } or { Error: JobNote.CrashError }) and { Worker: var worker }
            ? _reports.GetValueOrDefault((queue, worker))?.Texts.GetValueOrDefault(job.Id)
            : null;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _round++;
        int staleJobs = 0;
        foreach (var stale in _reports.Where(each => IsStale(each.Value)).OrderByDescending(each => each.Value.Round))
        {
            staleJobs += stale.Value.Texts.Count;
            if (staleJobs > StaleJobsMax || stale.Value.Texts.Count == 0)
            {
                _reports.TryRemove(stale);
            }
        }

        _isFull = _reports.Sum(each => each.Value.Texts.Count) >= JobsMax;
        return [];
    }

    private bool IsStale(Report report) => _round - report.Round > RoundsMax;

    private sealed record Report(LogIndex After, int Round, Dictionary<JobId, string> Texts);
}
