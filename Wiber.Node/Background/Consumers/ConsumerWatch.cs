using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Background.Consumers;

/// <summary>Finds the queues and groups that need an operator, so that a status request scans none. Paused ones are exempt.</summary>
internal sealed class ConsumerWatch(ConsumerGroups groups, Func<IEnumerable<StoredSchedule>> listSchedules) : IBackgroundTask
{
    /// <summary>A worker that restarts after a crash is back within this time.</summary>
    public const long GraceMs = 10_000;

    /// <summary>The grace period if the last worker has stopped gracefully. An hourly worker is back within it.</summary>
    public const long PeriodicGraceMs = 2 * TimeSpan.MillisecondsPerHour;

    /// <summary>Replaces <see cref="PeriodicGraceMs"/> while a schedule's run waits, because that run has a time.</summary>
    public const long ScheduledGraceMs = 5 * TimeSpan.MillisecondsPerMinute;

    private readonly KafkaProgress _kafka = new();
    private Dictionary<Absence, long> _absentSinceMs = [];
    private volatile string[] _unattended = [];
    private volatile string[] _stuck = [];
    private volatile string[] _stalled = [];

    public string Name => "consumer_watch";

    /// <summary>The queues whose jobs have had no worker for their grace period. For any thread.</summary>
    public string[] UnattendedQueues => _unattended;

    /// <summary>The groups that are <see cref="ConsumerGroup.IsStuck"/>, and the <see cref="StalledGroups"/>. For any thread.</summary>
    public string[] StuckGroups => _stuck;

    /// <summary>The Kafka groups that <see cref="KafkaProgress"/> reports. For any thread.</summary>
    public string[] StalledGroups => _stalled;

    /// <summary>The number of groups and offsets in the last round.</summary>
    public int ScannedCount { get; private set; }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        GroupListing[] running = [.. groups.Summarize(groups.ListActive().Union(groups.ListQueues())).Where(group => !group.IsPaused)];
        Absence[] absences =
        [
            .. running.Where(group => group.MemberCount == 0 && HasJobs(group.Name))
                .Select(group => new Absence(group.Name, groups.Jobs.FindLastLeave(group.Name))),
        ];
        _absentSinceMs = absences.ToDictionary(each => each, each => _absentSinceMs.GetValueOrDefault(each, nowMs));
        HashSet<string>? awaited = null;
        _unattended = [.. absences.Where(IsOverdue).Select(each => each.Queue)];
        IEnumerable<string> kafka = running.Where(group => group.Kind == GroupKind.Kafka).Select(group => group.Name).Union(_kafka.Watched);
        _stalled = _kafka.FindStalled(kafka.Select(groups.DescribeGroup).OfType<GroupMetadata>(), nowMs);
        _stuck = [.. running.Where(group => group is { IsFailing: true, Kind: not GroupKind.Queue }).Select(group => group.Name).Union(_stalled)];
        ScannedCount = running.Sum(group => 1 + group.OffsetCount);
        return [];

        bool IsOverdue(Absence absence) => nowMs - _absentSinceMs[absence] is var ms
            && (ms >= absence.AllowedMs
                || (ms >= ScheduledGraceMs
                    && (awaited ??= [.. listSchedules().SelectMany(groups.Jobs.ListAwaitedQueues)]).Contains(absence.Queue)));
    }

    /// <summary>Jobs that wait for a time or for a transaction need no worker yet.</summary>
    private bool HasJobs(string name) => groups.DescribeGroup(name) is { Jobs: { } jobs } queue
        && jobs.Waiting - jobs.Postponed + jobs.Running + jobs.Retrying > queue.Partitions.Sum(partition => partition.Blocked);

    /// <summary>Includes the last leave, so that a worker that comes and goes between two rounds restarts the grace period.</summary>
    private readonly record struct Absence(string Queue, (ulong Index, bool MayBePeriodic) Leave)
    {
        public long AllowedMs => Leave.MayBePeriodic ? PeriodicGraceMs : GraceMs;
    }
}
