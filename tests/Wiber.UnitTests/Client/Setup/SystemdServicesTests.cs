using System.Runtime.Versioning;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Admin.Setup;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.Fixtures.Client.Setup;
using Wiber.Platform;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Setup;

/// <summary>
/// Goal: nodes become systemd units that match cluster.toml and leave other clusters alone. Method: a <see cref="FakeSystem"/>.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed class SystemdServicesTests
{
    [LinuxFact]
    public async Task A_node_is_installed_shown_and_removed_as_a_users_unit()
    {
        using var system = new FakeSystem("wiber 100% service ");
        ClusterConfig config = CreateConfig(system.Root);
        var services = new SystemdServices(config, system.UserPlace);
        NodeConfig node = config.Nodes[0];
        Assert.Null(await services.FindStateAsync(node, default));

        await services.InstallAsync(node, default);

        string unit = await File.ReadAllTextAsync(Path.Combine(system.UserPlace.Folder, "wiber@n1.service"));
        string escaped = system.Root.Replace("%", "%%", StringComparison.Ordinal);
        string program = Path.GetFileName(NodeExecutable.Locate());
        Assert.True(File.Exists(Path.Combine(system.UserPlace.Programs, "n1", program)));
        Assert.Contains(
            $"ExecStart=\"{escaped}/programs/n1/{program}\" --id n1 --config \"{escaped}/cluster.toml\" --data-root \"{escaped}/data\"\n",
            unit,
            StringComparison.Ordinal);
        Assert.Contains("\nType=notify\n", unit, StringComparison.Ordinal);
        Assert.Contains("\nWantedBy=default.target\n", unit, StringComparison.Ordinal);
        Assert.DoesNotContain("User=", unit, StringComparison.Ordinal);
        Assert.DoesNotContain("ProtectSystem", unit, StringComparison.Ordinal);
        Assert.Contains($"\nEnvironment=\"WIBER_MARKER_DIR={escaped}/programs-markers\"\n", unit, StringComparison.Ordinal);
        Assert.Equal("active", await services.FindStateAsync(node, default));

        Assert.True(await services.UninstallAsync(node, default));

        Assert.Empty(Directory.GetFiles(system.UserPlace.Folder));
        Assert.Empty(Directory.GetDirectories(system.UserPlace.Programs));
        Assert.False(await services.UninstallAsync(node, default));
        Assert.Equal(
            [
                "--user daemon-reload", "--user enable wiber@n1", "--user restart wiber@n1", "--user is-active wiber@n1",
                "--user disable --now wiber@n1", "--user daemon-reload",
            ],
            system.CallsOf("systemctl"));
    }

    [LinuxFact]
    public async Task A_second_cluster_gets_its_own_service_and_keeps_that_name()
    {
        using var system = new FakeSystem("wiber's root ");
        ClusterConfig a = CreateConfig(Path.Combine(system.Root, "a"));
        ClusterConfig b = CreateConfig(Path.Combine(system.Root, "b"));
        SystemdServices first = system.OpenServices(a, isForUser: true);
        SystemdServices second = system.OpenServices(b, isForUser: true);
        await first.InstallAsync(a.Nodes[0], default);
        string path = Path.Combine(system.UserPlace.Folder, "wiber@n1.service");
        string unit = await File.ReadAllTextAsync(path);

        Assert.Null(await second.FindStateAsync(b.Nodes[0], default));
        Assert.Contains($"wiber@n1 uses {a.FilePath}", second.DescribeOtherService(b.Nodes[0]), StringComparison.Ordinal);
        Assert.False(await second.UninstallAsync(b.Nodes[0], default));
        await second.InstallAsync(b.Nodes[0], default);

        Assert.Null(second.DescribeOtherService(b.Nodes[0]));
        string name = second.NameOf(b.Nodes[0]);
        Assert.Matches("^wiber@n1-[0-9a-f]{8}$", name);
        Assert.Equal(unit, await File.ReadAllTextAsync(path));
        Assert.Equal("wiber@n1", first.NameOf(a.Nodes[0]));
        Assert.Equal(2, Directory.GetDirectories(system.UserPlace.Programs).Length);
        Assert.True(await first.UninstallAsync(a.Nodes[0], default));
        Assert.Equal(name, second.NameOf(b.Nodes[0]));
    }

    [RootFact]
    public async Task A_bundle_becomes_a_system_service_with_its_account_owners_and_modes()
    {
        using var system = new FakeSystem();
        string root = system.Root;
        CreatedCluster created = ClusterSetup.Create(
            $"{root}/admin/cluster.toml", ["127.0.0.1"], new ClusterSetupOptions { Name = "shop", Port = FreePorts.Pick(1)[0] });
        var request = new InstallRequest(created.Bundles[0].Path) { ConfigPath = $"{root}/etc/wiber/cluster.toml", AsService = true };
        Task<InstalledNode> InstallAsync(InstallRequest wanted) =>
            new NodeInstallation(wanted, _ => { }) { OpenServices = (config, _) => system.OpenServices(config, isForUser: false) }
                .RunAsync();

        InstalledNode node = await InstallAsync(request);

        string folder = $"{root}/etc/wiber";
        Assert.Equal(("wiber@n1", $"{root}/var/lib/wiber/shop/n1"), (node.Service, node.DataDirectory));
        Assert.Single(system.CallsOf("useradd"));
        Assert.Equal(
            [$"-h 0:992 {folder}/tls/n1.key {folder}/api-tokens", $"-h 0:992 {folder}/tls", $"-h 991:992 {folder}/tls/n1.pem"],
            system.CallsOf("chown"));
        Assert.Equal(
            ["644", "640", "1775", "644", "644", "640"],
            ((string[])["cluster.toml", "api-tokens", "tls", "tls/ca.pem", "tls/n1.pem", "tls/n1.key"])
                .Select(file => Convert.ToString((int)File.GetUnixFileMode($"{folder}/{file}"), 8)));
        string unit = await File.ReadAllTextAsync($"{root}/etc/systemd/system/wiber@n1.service");
        Assert.Contains($" --data-root {root}/var/lib/wiber/shop\nReadWritePaths=\"-{folder}/tls\"\n", unit, StringComparison.Ordinal);
        Assert.Contains($"\nRequiresMountsFor=\"{node.DataDirectory}\"\n", unit, StringComparison.Ordinal);

        // Without the option, a second installation must neither move the data nor start a process beside the service.
        Assert.Equal(node, await InstallAsync(request with { AsService = false }));
        Assert.Equal(2, system.CallsOf("systemctl").Count(call => call == "restart wiber@n1"));
    }

    [RootFact]
    public async Task A_node_is_not_installed_again_at_the_other_default_path()
    {
        using var system = new FakeSystem();
        string home = Directory.CreateDirectory($"{system.Root}/operator").FullName;
        string etc = $"{system.Root}/etc/wiber";
        CreatedCluster created = ClusterSetup.Create(
            $"{system.Root}/admin/cluster.toml", ["127.0.0.1"], new ClusterSetupOptions { Port = FreePorts.Pick(1)[0] });
        Task<InstalledNode> InstallAsync(bool isSystem) => new NodeInstallation(
            new InstallRequest(created.Bundles[0].Path) { WorkingDirectory = home, AsService = true, ForUser = !isSystem }, _ => { })
        {
            SystemConfigPath = $"{etc}/cluster.toml",
            OpenServices = system.OpenServices,
        }.RunAsync();

        await InstallAsync(isSystem: true);
        SetupException error = await Assert.ThrowsAsync<SetupException>(() => InstallAsync(isSystem: false));
        Assert.Contains($"already installed with {etc}/", error.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(home));

        Directory.Delete(etc, recursive: true);
        await InstallAsync(isSystem: false);
        error = await Assert.ThrowsAsync<SetupException>(() => InstallAsync(isSystem: true));
        Assert.Contains($"already installed with {home}/", error.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(etc));
    }

    [Theory]
    [InlineData("/opt/wiber-node", "/a/it's", "/opt/wiber-node \"/a/it's\"")]
    [InlineData("/opt/wiber-node", "/a\nb/$c%d\\e\"", "/opt/wiber-node \"/a\\x0ab/$$c%%d\\\\e\\\"\"")]
    [InlineData("/o'$/wiber-node", "x", "/bin/sh -c \"exec \\\"$$0\\\" \\\"$$@\\\"\" \"/o'$$/wiber-node\" x")]
    public void Any_path_is_quoted(string program, string argument, string expected) =>
        Assert.Contains($"\nExecStart={expected}\n", SystemdUnit.Write([program, argument], isForUser: true), StringComparison.Ordinal);

    [Fact]
    public void A_unit_of_the_system_is_that_of_the_repository_with_this_clusters_command()
    {
        string unit = SystemdUnit.Write(["/opt/wiber-node", "--id", "n1"], isForUser: false);

        Assert.Contains("\nExecStart=/opt/wiber-node --id n1\n", unit, StringComparison.Ordinal);
        Assert.Contains("\nUser=wiber\n", unit, StringComparison.Ordinal);
        Assert.Contains("\nProtectSystem=strict\n", unit, StringComparison.Ordinal);
        Assert.Contains("\nWantedBy=multi-user.target\n", unit, StringComparison.Ordinal);
    }

    private static ClusterConfig CreateConfig(string folder) =>
        new("services", Path.Combine(folder, "cluster.toml"), "data", new RaftOptions(), FreePorts.PickNodes(1))
        {
            Security = new SecurityOptions { AllowLocalAccounts = true },
        };
}
