using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Archiving;

/// <summary>Runs the <see cref="Archiving.Archiver"/> with pacing and access to the other nodes, both of which block.</summary>
internal sealed class ArchiveJob : IJob
{
    private const long TransferIntervalMs = 5_000;
    private const int IdleIntervalMs = 500;

    private readonly ReplicaLoop _loop;
    private readonly ArchivePeers _peers;
    private readonly ArchivePacer _pacer;
    private readonly CancellationToken _stopping;
    private long _transferAtMs;

    /// <param name="parts">The archiver's parts. The job supplies fetching and pacing.</param>
    /// <param name="loop">The replica.</param>
    /// <param name="peers">The other nodes.</param>
    /// <param name="stopping">Cancels a round, which deletes its unfinished file.</param>
    public ArchiveJob(ArchiverParts parts, ReplicaLoop loop, ArchivePeers peers, CancellationToken stopping)
    {
        _loop = loop;
        _peers = peers;
        _stopping = stopping;
        _pacer = new ArchivePacer(() => NodeActivity.Of(parts.Broker, parts.Log), () => Archiver!.Backlog, stopping);
        Archiver = new Archiver(parts with { Fetch = Fetch, Pace = _pacer.Pace });
    }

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

    /// <summary>A leader that lacks a range hands over, once it knows that another node has the range.</summary>
    private ArchivePage? Fetch(CopyRequest request)
    {
        ArchivePage? page = _peers.Fetch(request, _stopping);
        if (page is { Blocks.Count: > 0 }
            && _loop.Status.Role == Role.Leader
            && Environment.TickCount64 >= _transferAtMs
            && Archiver.Status.LacksRange)
        {
            _transferAtMs = Environment.TickCount64 + TransferIntervalMs;
            _loop.TryBring(new ReplicaEvent.TransferRequested());
        }

        return page;
    }
}
