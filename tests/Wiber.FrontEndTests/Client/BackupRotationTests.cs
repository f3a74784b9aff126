using System.Text.Json;
using Wiber.Admin.Backups;
using Wiber.FrontEndTests.Tui;
using Wiber.Platform.Backups;
using Wiber.Protocol.Messages;

namespace Wiber.FrontEndTests.Client;

/// <summary>Goal: rotation deletes only the old generated backups of one cluster.</summary>
public sealed class BackupRotationTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-rotation-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_new_backup_and_unrelated_files_stay_even_if_the_clock_was_set_back()
    {
        string[] kept =
        [
            "shop-20010101T030000Z.wiberbackup", "shop-20260103T030000Z.wiberbackup", "shop-20260104T030000Z.wiberbackup.new",
            "shop-before-upgrade.wiberbackup", "shop-eu-20200101T030000Z.wiberbackup",
        ];
        string[] deleted =
            ["shop-20251231T030000Z.wiberbackup.new", "shop-20260101T030000Z.wiberbackup", "shop-20260102T030000Z.wiberbackup"];
        BackupSummary[] backups = [.. kept.Concat(deleted).Select(name => Write(name, "own"))];
        File.SetLastWriteTimeUtc(PathOf(deleted[0]), DateTime.UtcNow.AddDays(-1));

        await BackupRotation.ApplyAsync(backups[0], keep: 2, _ => { }, default);

        Assert.Equal(kept, _folder.GetFiles().Select(file => file.Name).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Files_without_the_id_of_the_cluster_are_neither_deleted_nor_counted()
    {
        BackupSummary oldest = Write("shop-20260101T030000Z.wiberbackup", "own");
        Write("shop-20260102T030000Z.wiberbackup", "own");
        Write("shop-20260103T030000Z.wiberbackup", "other");
        Write("shop-20260104T030000Z.wiberbackup", clusterId: null);
        File.SetLastWriteTimeUtc(Write("shop-20260105T030000Z.wiberbackup.new", "other").Path, DateTime.UtcNow.AddDays(-1));
        await File.WriteAllTextAsync(PathOf("shop-20990101T030000Z.wiberbackup"), "");
        await File.WriteAllTextAsync(PathOf("shop-20250101T030000Z.wiberbackup.new"), "");
        File.SetLastWriteTimeUtc(PathOf("shop-20250101T030000Z.wiberbackup.new"), DateTime.UtcNow.AddDays(-1));
        var reported = new List<string>();

        await BackupRotation.ApplyAsync(Write("shop-20260106T030000Z.wiberbackup", "own"), keep: 2, reported.Add, default);

        Assert.Equal(
            [
                $"deleted {oldest.Path}",
                "files without this cluster's id, such as backups from before a restore, stay until you delete them: "
                + "shop-20260105T030000Z.wiberbackup.new, shop-20260104T030000Z.wiberbackup, shop-20260103T030000Z.wiberbackup",
                "files without a readable manifest, such as interrupted backups, stay until you delete them: "
                + "shop-20990101T030000Z.wiberbackup, shop-20250101T030000Z.wiberbackup.new",
            ],
            reported);
        Assert.Equal(7, _folder.GetFiles().Length);
    }

    [Theory]
    [InlineData(null, 5)]
    [InlineData("own", 4)]
    public async Task A_backup_without_an_id_or_with_fewer_entries_replaces_nothing(string? clusterId, ulong lastIndex)
    {
        BackupSummary old = Write("shop-20260101T030000Z.wiberbackup", clusterId);

        await BackupRotation.ApplyAsync(Write("shop-20260102T030000Z.wiberbackup", clusterId, lastIndex), keep: 1, _ => { }, default);

        Assert.True(File.Exists(old.Path));
    }

    [Theory]
    [InlineData("backup file.wiberbackup --keep 2", "not a directory")]
    [InlineData("backup . --keep 0", "--keep must be")]
    [InlineData("backup . --keep 2 --salvage", "a salvage cannot rotate")]
    [InlineData("backup schedule", "either a directory")]
    [InlineData("backup schedule . --remove", "either a directory")]
    public async Task Invalid_options_are_rejected(string command, string message)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(command.Split(' '));

        Assert.Contains(message, run.Error, StringComparison.Ordinal);
        Assert.Equal(2, run.ExitCode);
    }

    /// <summary>Rotation reads only the manifest.</summary>
    private BackupSummary Write(string name, string? clusterId, ulong lastIndex = 5)
    {
        var manifest = new BackupManifest
        {
            Cluster = "shop",
            ClusterId = clusterId,
            Node = "n1",
            WiberVersion = "1",
            CreatedAt = DateTimeOffset.UnixEpoch,
            PreviousIndex = 0,
            PreviousTerm = 0,
            PreviousChecksum = 0,
            LastIndex = lastIndex,
            LastTerm = 1,
            StateIndex = 0,
            StateHash = "0",
            StateBytes = 1,
        };
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(manifest, BackupJsonContext.Default.BackupManifest);
        byte[] header = new byte[BackupFrameHeader.Bytes];
        new BackupFrameHeader(BackupFrameKind.Manifest, 0, body.Length, Crc32C.Compute(body), 0).Write(header);
        File.WriteAllBytes(PathOf(name), [.. header, .. body]);
        return new BackupSummary(PathOf(name), 0, manifest);
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);
}
