using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Backups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Cluster;

/// <summary>Writes the fields of the status that describe the disk and the stored data.</summary>
internal sealed class StorageStatusWriter(
    IReplicaHost replica, DiskWatch diskWatch, Archiver archiver, UsageMeter usageMeter, BackupReports backupReports,
    StorageThread storage)
{
    public void Write(Utf8JsonWriter json, Caller caller)
    {
        if (replica.IsDiskFull)
        {
            json.WriteBoolean("diskFull"u8, true);
        }

        if (storage.FastestWriteMs is { } writeMs)
        {
            json.WriteNumber("logWriteMs"u8, writeMs);
        }
        else
        {
            json.WriteNull("logWriteMs"u8);
        }

        WriteDisk(json);
        WriteStorage(json, caller);
        WriteBackupSchedule(json);
    }

    private void WriteDisk(Utf8JsonWriter json)
    {
        if (diskWatch.Space.Measure() is not { } usage)
        {
            return;
        }

        json.WriteStartObject("disk"u8);
        json.WriteNumber("freeBytes"u8, usage.FreeBytes);
        json.WriteNumber("totalBytes"u8, usage.TotalBytes);
        json.WriteNumber("reserveBytes"u8, usage.ReserveBytes);
        json.WriteBoolean("low"u8, usage.IsLow);
        json.WriteString("fullNode"u8, diskWatch.Budget.FullDisk?.Id.Value);
        json.WriteEndObject();
    }

    private void WriteStorage(Utf8JsonWriter json, Caller caller)
    {
        const int BlocksMax = 1_000;
        LostOffsets[] corrupt =
            [.. archiver.CorruptOffsets.Where(range => caller.May(ClientAction.DescribeTopic, range.Topic)).Take(BlocksMax)];
        json.WritePropertyName("storage"u8);
        JsonSerializer.Serialize(
            json, usageMeter.Status with { CorruptOffsets = corrupt is [] ? null : corrupt }, WiberJsonContext.Default.StorageStatus);
    }

    private void WriteBackupSchedule(Utf8JsonWriter json)
    {
        if (backupReports.Last is { } report)
        {
            json.WriteString("backupSchedule"u8, report.State);
            json.WriteNumber("backupScheduleAgeMs"u8, Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - report.UnixMs));
        }
    }
}
