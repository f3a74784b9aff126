using Wiber.Platform.Backups;

namespace Wiber.UnitTests.Client;

public sealed class BackupTargetTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-target-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_target_that_ends_in_a_separator_is_a_folder_even_before_it_exists()
    {
        string folder = Path.Combine(_folder, "new", "backups") + Path.DirectorySeparatorChar;

        BackupFile file = BackupFile.ForNew(folder, "shop", new DateTimeOffset(2026, 5, 4, 3, 2, 1, TimeSpan.Zero));

        Assert.Equal(Path.Combine(folder, "shop-20260504T030201Z.wiberbackup"), file.Path);
        Assert.True(Directory.Exists(folder));
    }
}
