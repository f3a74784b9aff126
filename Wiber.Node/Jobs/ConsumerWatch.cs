using Wiber.Node.Broker.Groups;

namespace Wiber.Node.Jobs;

/// <summary>Finds the queues and groups that need an operator, so that a status request scans none. Paused ones are exempt.</summary>
internal sealed class ConsumerWatch(ConsumerGroups groups) : IJob
{
    /// <summary>A worker that restarts is back within this time.</summary>
    public const long GraceMs = 10_000;

    private Dictionary<string, long> _unattendedSinceMs = [];
    private volatile string[] _unattended = [];
    private volatile string[] _stuck = [];

    public string Name => "consumer_watch";

    /// <summary>The queues whose jobs have had no worker for <see cref="GraceMs"/>. For any thread.</summary>
    public string[] UnattendedQueues => _unattended;

    /// <summary>The groups that are <see cref="ConsumerGroup.IsStuck"/>. For any thread.</summary>
    public string[] StuckGroups => _stuck;

    /// <summary>The number of groups and offsets in the last round.</summary>
    public int ScannedCount { get; private set; }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        GroupSummary[] running = [.. groups.Summarize(groups.ListActive().Union(groups.ListQueues())).Where(group => !group.IsPaused)];
        string[] waiting = [.. running.Where(group => group.MemberCount == 0 && HasJobs(group.Name)).Select(group => group.Name)];
        _unattendedSinceMs = waiting.ToDictionary(name => name, name => _unattendedSinceMs.GetValueOrDefault(name, nowMs));
        _unattended = [.. waiting.Where(name => nowMs - _unattendedSinceMs[name] >= GraceMs)];
        _stuck = [.. running.Where(group => group is { IsFailing: true, Kind: not GroupKind.Queue }).Select(group => group.Name)];
        ScannedCount = running.Sum(group => 1 + group.OffsetCount);
        return [];
    }

    private bool HasJobs(string name) =>
        groups.DescribeGroup(name) is { Jobs: not null } queue && queue.Partitions.Any(partition => partition.Lag > partition.Blocked);
}
