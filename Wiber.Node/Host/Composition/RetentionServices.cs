using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Host.Composition;

/// <summary>The jobs that remove messages, groups, producers and log segments, and that end overdue jobs.</summary>
internal sealed class RetentionServices : IDisposable
{
    public RetentionServices(NodeEnvironment env, ClockServices clocks, StorageServices storage, DigestJob digests)
    {
        NodeData data = env.Data;
        var ages = new EntryAgeWatch(env.Disk, data.Broker, data.Log, clocks.Timestamps, clocks.Expiry, env.Clocks.ReadForExpiry);
        Parts = env.Decorate(new RetentionParts(data.Broker, data.Log, data.Snapshots, new BackupHold(), ages, env.Logger)
        {
            Status = env.Replica.GetStatus,
            Limits = () => new RetentionLimits(env.Settings.Log.RetentionBytes, env.Settings.Log.RetentionMs),
            Archived = () => storage.Archiver.Removable,
            IsReclaiming = () => storage.Archiver.IsReclaiming,
            IsAtReserve = () => storage.Disk.Space.Level >= SpaceLevel.Reserve,
            MayHoldLog = storage.Disk.MayHoldLog,
            IsDiskFull = () => storage.Disk.Budget.FullDisk is not null,
            IsTopicConfirmed = digests.IsTopicConfirmed,
            RequestRemovePrefix = env.Replica.RequestRemovePrefix,
        });
        env.Jobs.Add(Parts.CreateJobs());
        env.Jobs.Add([new KeyIndexJob(Parts)]);
        var deadlines = new StartDeadlineJob(
            data.Broker, FindLedTerm, Parts.IsAtReserve, () => clocks.Synchronizer.Elapsed, () => clocks.Synchronizer.Timestamp);
        env.Jobs.Add([deadlines]);
    }

    public RetentionParts Parts { get; }

    public void Dispose() => Parts.Ages.Save();

    private Term? FindLedTerm() => Parts.Status() is { Role: Role.Leader, Term: var term } ? term : null;
}
