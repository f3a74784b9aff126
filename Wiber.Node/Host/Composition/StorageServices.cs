using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Host.Metrics;
using Wiber.Node.Metrics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Host.Composition;

/// <summary>The archive, the scrub, and the accounting of disk space.</summary>
internal sealed class StorageServices
{
    private readonly NodeEnvironment _env;
    private readonly UsageMeter _usage;

    public StorageServices(NodeEnvironment env)
    {
        (_env, NodeData data) = (env, env.Data);
        RepairParts = new RecoveryPorts(env.Disk, env.Peers.AskLogs, () => env.Settings.Nodes, () => env.Clocks.Clock.Source.WallUs / 1_000, env.Logger)
            .CreateParts(data.Options);
        RepairHistory repairs = RepairParts.Repairs;
        if (data.Store.IsNew && data.Log.LastIndex > LogIndex.Zero)
        {
            repairs.Record();
        }

        var archiver = new ArchiverParts(data.Broker, data.Store, data.Log, data.Archive, data.Checkpoint, env.Logger) { OnRepaired = repairs.Record };
        Archiving = new ArchiveJob(data.Self, env.Decorate(archiver), env.Replica, env.Peers, env.Jobs);
        _usage = new UsageMeter(data.Broker, data.Log, Archiver, () => data.Store.DiskBytes);
        var responded = new JobSignal();
        var watch = new DiskWatchParts(data.Self, data.Options.Space, data.Broker, Archiver, _usage)
        {
            Status = env.Replica.GetStatus,
            IsWaitingForSpace = () => env.Replica.IsDiskFull,
            IsConnected = env.Peers.IsConnected,
            Poll = (voter, onEnd) => env.Peers.PollDisk(voter, responded.SetAfter(onEnd)),
        };
        Disk = new DiskWatch(watch, new DiskBudget(data.Options.Space), env.Logger);

        env.Jobs.Add([Disk], responded);
        env.Jobs.Add([new PacedJob(_usage, () => data.Broker.PartitionCount)]);
        env.Jobs.AddBlocking(Archiving, Archiving.Signal);
        env.Jobs.AddBlocking(new ScrubJob(env.Disk, data.Log, data.Archive, data.Store.Scrub, repairs, env.Logger));
    }

    public RecoveryParts RepairParts { get; }

    public ArchiveJob Archiving { get; }

    public Archiver Archiver => Archiving.Archiver;

    public DiskWatch Disk { get; }

    public void Export(IServiceCollection services, MetricRegistry metrics)
    {
        services.AddSingleton(Archiver).AddSingleton(_usage).AddSingleton(Disk);
        metrics.Add(DiskMetrics.Of(Disk.Space, Disk.Budget, _env.Settings.Node.DataDirectory));
        metrics.Add(UsageMetrics.Of(_usage, Archiver, _env.Data.Broker));
    }
}
