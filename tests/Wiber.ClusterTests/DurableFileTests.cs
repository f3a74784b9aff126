using System.Text;
using Wiber.Admin;
using Wiber.Admin.Configuration;
using Wiber.Admin.Security;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.ClusterTests.Security;
using Wiber.Platform.Backups;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Testing;
using Wiber.Testing.Disks;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: what people are told is written is there after a power failure, and whose it was it stays. Method: the files that the
/// product writes, on a disk of their own; then what is on the medium by that moment is looked at.
/// </summary>
public sealed class DurableFileTests(OneNode nodes) : IClassFixture<OneNode>, IDisposable
{
    private const int DiskMegabytes = 32;

    private readonly TemporaryFolder _folder = new();

    private string Disk => Path.Combine(_folder.Path, "disk");

    public void Dispose() => _folder.Dispose();

    [SmallDiskFact(SmallDisk.Usual)]
    public async Task What_was_written_is_there_after_a_power_failure()
    {
        TestCluster cluster = await nodes.ResetAsync();
        await cluster.Client.PublishAsync("saved", OutgoingMessage.Text("hello"));
        using SmallDisk disk = SmallDisk.Mount(Disk, DiskMegabytes, SmallDisk.Usual);
        string config = Path.Combine(Disk, ClusterConfig.DefaultFileName);
        await AssertSurvivesAsync(disk, async () =>
        {
            ProgramRun run = await RunAsync("init", config);
            Assert.True(run.ExitCode == 0, run.Errors);
        });
        await AssertSurvivesAsync(disk, () => ClusterConfigEditor.AddNode(
            config, new NodeConfig { Id = "n4", Host = "127.0.0.1", Port = 9104, PeerPort = 10104 }));
        await AssertSurvivesAsync(disk, () => TokenFile.Add(Path.Combine(Disk, "tokens"), "first", ApiRole.Read));
        await AssertSurvivesAsync(disk, () => TokenFile.Add(Path.Combine(Disk, "tokens"), "second", ApiRole.Admin));
        await AssertSurvivesAsync(disk, () =>
        {
            using CertificateMaker maker = CertificateMaker.Open(Path.Combine(Disk, "tls"), "test");
            maker.MakeNode("test", "n1", ["127.0.0.1"], 30);
        });
        await AssertSurvivesAsync(disk, () => cluster.Client.BackupAsync(new BackupFile(Path.Combine(Disk, "backup"))));
    }

    [SmallDiskFact]
    public void A_file_that_is_replaced_keeps_its_rights_its_owner_and_the_link_to_it()
    {
        string file = Path.Combine(_folder.Path, "file");
        string link = Path.Combine(_folder.Path, "link");
        File.WriteAllText(file, "before");
        File.CreateSymbolicLink(link, "file");
        SystemCommand.Run("chown", "1234:5678", file);
        SystemCommand.Run("chmod", "640", file);

        DurableFile.Replace(link, Encoding.UTF8.GetBytes("after"));

        Assert.Equal("after", File.ReadAllText(file));
        Assert.Equal("file", new FileInfo(link).LinkTarget);
        SystemCommand.Run("sh", "-c", $"test \"$(stat -c %u:%g:%a '{file}')\" = 1234:5678:640");
        Assert.Equal(2, Directory.GetFiles(_folder.Path).Length);
        Assert.Throws<IOException>(() => DurableFile.Create(file, default));
        Assert.Equal("after", File.ReadAllText(file));
    }

    private static Task<ProgramRun> RunAsync(string verb, string config) => ProgramRun.OfAsync(
        ProgramRun.Locate("Wiber.Tui", "wiber"), [verb, "--config", config], null, TimeSpan.FromSeconds(60));

    private Task AssertSurvivesAsync(SmallDisk disk, Action write) => AssertSurvivesAsync(disk, () =>
    {
        write();
        return Task.CompletedTask;
    });

    private async Task AssertSurvivesAsync(SmallDisk disk, Func<Task> write)
    {
        await write();
        string afterwards = Path.Combine(_folder.Path, "afterwards");
        using SmallDisk left = disk.LosePower(afterwards);
        Assert.Equal(ReadAll(Disk), ReadAll(afterwards));
    }

    private static Dictionary<string, string> ReadAll(string folder) => Directory
        .GetFiles(folder, "*", SearchOption.AllDirectories)
        .Where(file => Path.GetFileName(file) != "tokens.lock") // Its deletion is not synced, because it has no content.
        .ToDictionary(file => Path.GetRelativePath(folder, file), file => Convert.ToHexString(File.ReadAllBytes(file)));
}
