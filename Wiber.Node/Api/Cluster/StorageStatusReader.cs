using Wiber.Client.Backups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Cluster;

/// <summary>Reads the fields of the status that describe the disk and the stored data.</summary>
internal sealed class StorageStatusReader(
    IReplicaHost replica, DiskWatch diskWatch, Archiver archiver, UsageMeter usageMeter, BackupReports backupReports,
    StorageThread storage)
{
    private const int CorruptRangesMax = 1_000;

    public NodeStatus AddTo(NodeStatus status, Caller caller)
    {
        LostOffsets[] corrupt =
            [.. archiver.CorruptOffsets.Where(range => caller.May(ClientAction.DescribeTopic, range.Topic)).Take(CorruptRangesMax)];
        if (backupReports.Last is { } report)
        {
            long ageMs = Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - report.UnixMs);
            status = status with { BackupSchedule = report.State, BackupScheduleAgeMs = ageMs };
        }

        return status with
        {
            DiskFull = replica.IsDiskFull ? true : null,
            LogWriteMs = storage.FastestWriteMs,
            Disk = MeasureDisk(),
            Storage = usageMeter.Status with { CorruptOffsets = corrupt is [] ? null : corrupt },
        };
    }

    private DiskStatus? MeasureDisk() => diskWatch.Space.Measure() is not { } usage ? null : new()
    {
        FreeBytes = usage.FreeBytes,
        TotalBytes = usage.TotalBytes,
        ReserveBytes = usage.ReserveBytes,
        Low = usage.IsLow,
        FullNode = diskWatch.Budget.FullDisk?.Id.Value,
    };
}
