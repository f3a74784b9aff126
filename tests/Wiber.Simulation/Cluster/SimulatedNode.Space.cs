using Wiber.Node.Background;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The space ledger and the disk watch, in runs with small disks.
internal sealed partial class SimulatedNode
{
    private readonly ExhaustedVoters _exhaustedVoters = new();
    private SpaceLedger _space = SpaceLedger.Unlimited;
    private bool _ignoresFreedSpace;

    /// <summary>The size of the disk; null if it is unlimited. Set it before the first start.</summary>
    public long? CapacityBytes { get; set; }

    public DiskBudget Budget => Runtime.Storage.Disk.Budget;

    public bool IsWaitingForSpace => _storage!.IsWaitingForSpace;

    /// <summary>Whether the node must rebuild, and a second copy of its files would reach into the reserve.</summary>
    public bool LacksSpaceToRebuild => HasLostVote && _space.Measure() is { ReserveBytes: > 0 } usage && usage.HeadroomBytes < _disk.UsedBytes;

    public string DescribeDisk() => $"{_disk.UsedBytes} of {CapacityBytes} bytes used, archive {View.Bytes}";

    private void OpenLedger()
    {
        if (CapacityBytes is not { } capacity)
        {
            return;
        }

        _exhaustedVoters.NoteRestart();
        long reserve = capacity / 5;
        _space = new SpaceLedger(() => Measure(), () => reserve, _owned) { BallastBytes = reserve / 8 };
        _disk.OnSync = () =>
        {
            // On these tiny disks, a second manifest is a large part of the space for metadata.
            long manifestBytes = _disk.Exists(ArchiveManifest.TemporaryPath) ? _disk.ReadAll(ArchiveManifest.TemporaryPath).Length : 0;
            if (!_exhaustedVoters.ExcusesExhaustion
                && new DiskUsage(Measure().FreeBytes + manifestBytes, capacity, reserve, Nodes: 1).Level == SpaceLevel.Exhausted)
            {
                throw new SimulationException($"{Name} exhausted its own disk: {DescribeDisk()}");
            }
        };
    }

    /// <summary>The operator's second step after a rebuild without enough space.</summary>
    private void DeleteCorruptFolder() =>
        _disk.Paths.Where(path => path.StartsWith($"{CorruptFolder.Name}/", StringComparison.Ordinal)).ToList().ForEach(_disk.Delete);

    /// <summary>The injected full disk is not measured, like a quota.</summary>
    private Volume Measure() => new(CapacityBytes!.Value - _disk.UsedBytes, CapacityBytes.Value);

    void IPeers.PollDisk(Member member, Action<PeerDisk?> onEnd)
    {
        PeerDisk? report = Calls.Connect(this, member.Id)?.Runtime.Health.Health.ReportDisk();
        Check.That(report is not { IsUnreliable: false } || !Calls.Find(member.Id)!.KnowsOfArchiveLoss, $"{member.Id} lacks messages, but is margin");
        _ignoresFreedSpace |= _world.Mutant == Mutant.FreedSpaceIgnored && Budget.FullDisk is not null;
        report = report is not null && _ignoresFreedSpace ? report with { HeadroomBytes = 0 } : report;
        _exhaustedVoters.NotePoll(member.Id, report, _space.Level >= SpaceLevel.Low, NowMs);
        After(_world.Random.Next(_world.Plan.DelayUsMax), () => onEnd(report));
    }
}
