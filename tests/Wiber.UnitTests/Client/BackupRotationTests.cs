using Wiber.Client.Backups;
using Wiber.UnitTests.Tui;

namespace Wiber.UnitTests.Client;

/// <summary>Goal: rotation deletes only the old generated backups of one cluster.</summary>
public sealed class BackupRotationTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-rotation-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void The_new_backup_and_unrelated_files_stay_even_if_the_clock_was_set_back()
    {
        string[] kept =
        [
            "shop-20010101T030000Z.wiberbackup", "shop-20260103T030000Z.wiberbackup", "shop-20260104T030000Z.wiberbackup.new",
            "shop-before-upgrade.wiberbackup", "shop-eu-20200101T030000Z.wiberbackup",
        ];
        string[] deleted =
            ["shop-20251231T030000Z.wiberbackup.new", "shop-20260101T030000Z.wiberbackup", "shop-20260102T030000Z.wiberbackup"];
        Array.ForEach([.. kept, .. deleted], name => File.WriteAllText(PathOf(name), ""));
        File.SetLastWriteTimeUtc(PathOf(deleted[0]), DateTime.UtcNow.AddDays(-1));

        BackupRotation.Apply(new BackupFile(PathOf(kept[0])), keep: 2, _ => { });

        Assert.Equal(kept, _folder.GetFiles().Select(file => file.Name).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void An_empty_file_displaces_no_backup_and_its_deletion_is_reported()
    {
        string newest = PathOf("shop-20260102T030000Z.wiberbackup");
        string empty = PathOf("shop-20990101T030000Z.wiberbackup");
        File.WriteAllText(PathOf("shop-20260101T030000Z.wiberbackup"), "data");
        File.WriteAllText(newest, "data");
        File.WriteAllText(empty, "");
        var reported = new List<string>();

        BackupRotation.Apply(new BackupFile(newest), keep: 2, reported.Add);

        Assert.Equal($"deleted {empty}", Assert.Single(reported));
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

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);
}
