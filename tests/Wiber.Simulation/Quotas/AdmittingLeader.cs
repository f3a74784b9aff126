using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Background;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.StateStore;

namespace Wiber.Simulation.Quotas;

/// <summary>The real admission step and state machine. The drill decides which entries commit, and reads no messages.</summary>
internal sealed class AdmittingLeader : ILogReader
{
    private readonly QuotaClocks _clocks;
    private uint _checksum;

    public AdmittingLeader(Func<long> nowMs)
    {
        _clocks = new QuotaClocks(nowMs, () => new Timestamp((nowMs() + 1) * 1_000));
        Broker = new MessageBroker(new MemoryBrokerStore(), this);
        var node = new NodeConfig { Id = "n1", Host = "127.0.0.1", Port = 9101, PeerPort = 10101 };
        var cluster = new ClusterConfig("quotas", Path.GetFullPath(ClusterConfig.DefaultFileName), "data", new(), [node]);
        Admission = new AdmissionControl(
            needsTokens: true,
            new LiveSettings(cluster, node, () => cluster),
            Broker,
            new ClusterLimits(cluster.Limits, Broker),
            new DiskBudget(),
            NullLogger.Instance,
            clocks: _clocks);
        Commit(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
    }

    public MessageBroker Broker { get; }

    public AdmissionControl Admission { get; }

    public LogIndex PreviousIndex => LogIndex.Zero;

    public ArchiveView Archive => ArchiveView.Empty;

    public ApplyOutcome Commit(BrokerCommand command) => Commit(Proposal.Of(EntryKind.Command, command.Encode()));

    public ApplyOutcome Commit(Proposal proposal)
    {
        long nowUs = _clocks.Timestamp().Us;
        proposal.Time = new EntryTime(nowUs, (ulong)nowUs << 16, 0);
        var entry = LogEntry.Seal(proposal, Broker.AppliedIndex.Next, new Term(1), group: 1, _checksum);
        _checksum = entry.Header.Checksum;
        return Broker.Apply(entry);
    }

    public SelectedEntries? Read(LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]>? allocate = null) =>
        throw new NotSupportedException();
}
