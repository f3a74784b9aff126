using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Groups;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>The queue "g" on partition 0 of the topic "t", with workers that receive every response.</summary>
internal sealed class QueueBench
{
    private const int AttemptsMax = 3;

    private readonly Dictionary<string, LogIndex> _after = [];
    private long _endOffset;

    public QueueBench(params string[] members)
    {
        Groups.CreateTopic("t", 1);
        Array.ForEach(members, member => Join(member));
    }

    public GroupBench Groups { get; } = new();

    public TopicPartition Partition => Groups.Find("t", 0);

    public QueueCounts Counts => Groups.Describe().Jobs!;

    public GroupOutcome Join(string member) => Groups.Apply(new JoinGroup("g", member, "", 10_000, ["t"]) { IsQueue = true });

    public void Crash(string member) => Groups.Apply(new LeaveGroup("g", member, LogIndex.Zero, LeaveReason.Expired));

    /// <summary>
    /// Publishes messages with one key, or without for 0, and scans them. Returns whether the scan was applied.
    /// </summary>
    public bool Publish(string member, long key, int count = 1, int kibibytes = 1)
    {
        long from = Groups.Groups.FindOffsets("g")![Partition].NextToScan;
        _endOffset = Math.Max(_endOffset, from + count);
        Groups.Topics.SetBounds(Partition, 0, _endOffset);
        var scan = new JobScan(Partition.Topic, [new(0, from, from + count)], [new(0, from, count, key, kibibytes)], 0);
        return Send(Command(member) with { Scan = scan }).IsScanApplied;
    }

    public long[] Lease(string member, int max = 10) => Offsets(Send(Command(member) with { Max = max }));

    public QueueOutcome Report(string member, JobResultKind kind, long offset, int count = 1) =>
        Send(Command(member) with { Results = [new JobResult(new JobId(Partition, offset), count, kind)] });

    public QueueOutcome Acknowledge(string member, long offset, int count = 1) =>
        Report(member, JobResultKind.Acknowledged, offset, count);

    public ExchangeJobs Failure(string member, long offset) =>
        Command(member) with { Failures = [new FailedAttempt(new JobId(Partition, offset), AttemptsMax)] };

    public ExchangeJobs Command(string member) => new("g", member, LogIndex.Zero, _after.GetValueOrDefault(member))
    {
        IsolatesSuspects = true,
        Backoff = new RetryBackoff(1_000, 60_000),
    };

    public QueueOutcome Send(ExchangeJobs command)
    {
        QueueOutcome outcome = Groups.Apply(command).Queue!;
        _after[command.Member] = LogIndex.Max(_after.GetValueOrDefault(command.Member), outcome.Lease);
        return outcome;
    }

    public static long[] Offsets(QueueOutcome outcome) => [.. outcome.Jobs.Select(job => job.Id.Offset)];
}
