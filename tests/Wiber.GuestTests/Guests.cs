namespace Wiber.GuestTests;

/// <summary>Creates the guests of a test run. Their disks stay in out/guest until the next run.</summary>
public sealed class Guests : IAsyncLifetime
{
    private readonly string _folder = LocalMachine.InRepo("out/guest");
    private string _image = null!;
    private TestDrive _drive = null!;
    private Task<string>? _clusterDisk;
    private int _count;

    public async ValueTask InitializeAsync()
    {
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }

        _drive = await TestDrive.CreateAsync(_folder);
        _image = await GuestImage.FindOrBuildAsync();
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Returns a guest that has never been booted.</summary>
    internal Task<Guest> CreateAsync(ITestOutputHelper output) => CloneAsync($"{_image}/disk", output);

    /// <summary>Runs a test on its own copy of the production guide's cluster, which lost power directly after its setup.</summary>
    internal async Task WithClusterAsync(ITestOutputHelper output, Func<GuideCluster, Guest, Task> test)
    {
        await using Guest guest = await CloneAsync(await (_clusterDisk ??= SetUpClusterAsync(output)), output);
        var cluster = new GuideCluster(guest);
        try
        {
            await cluster.BootAsync();
            await test(cluster, guest);
        }
        catch (Xunit.Sdk.XunitException)
        {
            await cluster.PrintJournalsAsync();
            throw;
        }
    }

    private async Task<string> SetUpClusterAsync(ITestOutputHelper output)
    {
        await using Guest guest = await CreateAsync(output);
        await new GuideCluster(guest).SetUpAndCutPowerAsync();
        return guest.Disk;
    }

    private async Task<Guest> CloneAsync(string original, ITestOutputHelper output)
    {
        string disk = $"{_folder}/disk-{++_count}";
        await LocalMachine.RunAsync("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", original, disk);
        return new Guest(_image, disk, _drive, output);
    }
}

/// <summary>All tests are in this collection, so that one guest runs at a time.</summary>
[CollectionDefinition(nameof(Guests))]
public sealed class GuestsDefinition : ICollectionFixture<Guests>;
