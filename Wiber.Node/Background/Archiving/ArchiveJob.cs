using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Archiving;

/// <summary>Runs the <see cref="Archiving.Archiver"/> with pacing and access to the other nodes, both of which block.</summary>
internal sealed class ArchiveJob : IBackgroundTask
{
    private const long TransferIntervalMs = 5_000;
    private const int IdleIntervalMs = 500;

    private readonly NodeId _self;
    private readonly IReplicaHost _replica;
    private readonly IPeers _peers;
    private readonly IJobScheduler _scheduler;
    private readonly ArchivePacer _pacer;
    private long _transferAtMs;
    private NodeId? _lastSource;

    public ArchiveJob(NodeId self, ArchiverParts parts, IReplicaHost replica, IPeers peers, IJobScheduler scheduler)
    {
        (_self, _replica, _peers, _scheduler) = (self, replica, peers, scheduler);
        _pacer = new ArchivePacer(() => NodeActivity.Of(parts.Broker, parts.Log), () => Archiver!.Backlog, scheduler.Stopping);
        Archiver = new Archiver(
            parts with { Fetch = Fetch, Pace = parts.Options.IsThrottled ? _pacer.Pace : parts.Pace, StartSearch = () => StartSearch() });
    }

    /// <inheritdoc cref="ArchiverParts.StartSearch"/>
    public Func<SearchFiles> StartSearch { private get; set; } = () => _ => [];

    public Archiver Archiver { get; }

    public JobSignal Signal { get; } = new();

    public string Name => "archive";

    public int IntervalMs { get; private set; }

    public bool KeepsFailing => Archiver.KeepsFailing;

    /// <inheritdoc cref="Archiver.TryCover"/>
    public bool TryCover(LogIndex through)
    {
        bool isCovered = Archiver.TryCover(through);
        if (!isCovered)
        {
            Signal.Set();
        }

        return isCovered;
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _pacer.Begin();
        IntervalMs = Archiver.Run(nowMs) ? 0 : IdleIntervalMs;
        return [];
    }

    /// <summary>Asks the node that served the last request, then the leader, then the rest.</summary>
    private ArchivePage? Fetch(CopyRequest request)
    {
        ReplicaStatus status = _replica.GetStatus();
        NodeId?[] candidates = [_lastSource, status.Leader, .. status.Membership.Members.Select(member => member.Id)];
        (_lastSource, ArchivePage? page) = candidates.Distinct().Where(peer => peer is not null && peer != _self)
            .Select(peer => (Peer: peer, Page: _peers.FetchArchive(peer!.Value, request, status)))
            .FirstOrDefault(each => each.Page is not null);

        // A leader that lacks a range hands over, once it knows that another node has the range.
        if (page is { Blocks.Count: > 0 } && _replica.GetStatus().Role == Role.Leader && Archiver.Status.LacksRange
            && _scheduler.NowMs >= _transferAtMs)
        {
            _transferAtMs = _scheduler.NowMs + TransferIntervalMs;
            _replica.TryBring(new ReplicaEvent.TransferRequested());
        }

        return page;
    }
}
