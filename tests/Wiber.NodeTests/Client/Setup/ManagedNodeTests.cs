using System.Runtime.Versioning;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Fixtures.Client.Failover;
using Wiber.Fixtures.Client.Processes;
using Wiber.Fixtures.Client.Setup;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Setup;

/// <summary>
/// Goal: commands leave a node with its manager, and report only confirmed upgrades and schedules. Method: the systemctl of a
/// <see cref="FakeSystem"/> puts the pid file of a <see cref="FakeNode"/> in place, and a real node serves /readyz.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed class ManagedNodeTests(SingleNode ready) : IClassFixture<SingleNode>
{
    [RootFact]
    public async Task A_restart_goes_through_systemd_and_ends_a_process_outside_the_service()
    {
        using var system = new FakeSystem();
        using var stray = new FakeNode(FakeNode.Runs);
        using var next = new FakeNode(FakeNode.Runs);
        NodePidFile before = await StartAsync(stray);
        NodePidFile after = await StartAsync(next);
        SystemdServices services = Define(stray.Config, system.SystemPlace);
        system.WriteTool("id", "echo 991");
        system.WriteTool("systemctl", $"[ $1 != start ] || cp {next.DataDirectory}/node.pid {stray.DataDirectory}");
        var control = new NodeControl(
            stray.Config, stray.Process.Node, () => throw new InvalidOperationException(), stray.Options with { Services = services });

        Assert.Equal(after.Pid, await control.RestartAsync());

        Assert.False(before.IsCurrent());
        Assert.Equal(["stop wiber@n1", "start wiber@n1"], system.CallsOf("systemctl"));
        Assert.Equal([$"-h --from=0 -R 991:991 {stray.DataDirectory}"], system.CallsOf("chown"));
    }

    [RootFact]
    public async Task Root_does_not_take_the_node_of_another_account()
    {
        using var node = new FakeNode(FakeNode.Runs);
        NodePidFile process = await StartAsync(node);
        await File.WriteAllTextAsync(NodeFiles.Identity(node.DataDirectory), "");
        await ServiceTool.SucceedAsync("chown", ["-R", "65534", node.DataDirectory], default);

        NodeStartException error = await Assert.ThrowsAsync<NodeStartException>(() => node.Process.RestartAsync());

        Assert.Contains("user ID 65534", error.Message, StringComparison.Ordinal);
        Assert.True(process.IsCurrent());
        await node.Process.StopAsync();
        await Assert.ThrowsAsync<NodeStartException>(() => node.Process.StartAsync());
    }

    [LinuxFact]
    public async Task The_marker_is_deleted_only_by_an_uninstall_or_by_starting_the_cluster_without_its_data()
    {
        using var system = new FakeSystem();
        using var node = new FakeNode(FakeNode.Runs);
        await StartAsync(node);
        SystemdServices services = Define(node.Config, system.UserPlace);
        NodeProcessOptions options = node.Options with { Services = services };
        MemberMarker marker = services.MarkerOf(node.Process.Node);
        await File.WriteAllTextAsync(NodeFiles.Identity(node.DataDirectory), "member");
        Dictionary<string, Uri> members = node.Config.Nodes.ToDictionary(each => each.Id, each => each.PeerUri);
        marker.Save(members);

        await new ClusterControl(node.Config, options).StartAsync(default);
        await File.WriteAllTextAsync(NodeFiles.Identity(node.DataDirectory), "new folder");
        await new NodeProcess(node.Config, node.Process.Node, options).StartAsync();
        Assert.True(marker.Exists);

        await new ClusterControl(node.Config, options).StartAsync(default);
        Assert.False(marker.Exists);

        // A member that cluster.toml does not list may still run the cluster.
        marker.Save(new Dictionary<string, Uri>(members) { ["added"] = new("http://127.0.0.1:1/") });
        await File.WriteAllTextAsync(NodeFiles.Identity(node.DataDirectory), "third folder");
        await new ClusterControl(node.Config, options).StartAsync(default);
        Assert.True(marker.Exists);

        string request = Path.Combine(node.DataDirectory, NodeFiles.NewCluster);
        Assert.False(File.Exists(request));
        await new ClusterControl(node.Config, options) { AllowsNewCluster = true }.StartAsync(default);
        Assert.True(File.Exists(request));
        Assert.False(marker.Exists);

        marker.Save(members);
        await services.UninstallAsync(node.Process.Node, default);
        Assert.False(marker.Exists);
    }

    [LinuxFact]
    public async Task A_failed_unit_and_a_crash_loop_are_failures()
    {
        using var system = new FakeSystem();
        SystemdServices services = Define(CreateConfig(system, port: 1), system.UserPlace);
        foreach (string state in (string[])["failed exit-code", "activating exit-code", "activating success", "inactive success"])
        {
            system.WriteTool("systemctl", $"set -- {state} $2; [ $3 = is-active ] && echo $1 || echo $2");
            string? failure = await services.FindFailureAsync(services.Config.Nodes[0], default);
            Assert.Equal((state, state.EndsWith("success", StringComparison.Ordinal)), (state, failure is null));
        }
    }

    [LinuxFact]
    public async Task A_failed_unit_quotes_the_error_that_its_node_recorded()
    {
        using var system = new FakeSystem();
        SystemdServices services = Define(CreateConfig(system, port: 1), system.UserPlace);
        NodeConfig node = services.Config.Nodes[0];
        system.WriteTool("systemctl", "echo failed");
        Directory.CreateDirectory(Path.Combine(node.DataDirectory, "logs"));
        ExitReason.Save(node.DataDirectory, new ExitReason(IsFailure: true, "a sync has failed"));

        Assert.Contains("a sync has failed", await services.FindFailureAsync(node, default), StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task An_upgrade_succeeds_only_if_a_new_process_runs_the_new_version()
    {
        using var system = new FakeSystem();
        using var next = new FakeNode(FakeNode.Runs);
        SystemdServices services = Define(CreateConfig(system, ready.Http.BaseAddress!.Port), system.UserPlace);
        NodeConfig node = services.Config.Nodes[0];
        NodePidFile process = await StartAsync(next);
        Directory.CreateDirectory(node.DataDirectory);
        system.WriteTool("systemctl", $"[ $2 != restart ] || cp {next.DataDirectory}/node.pid {node.DataDirectory}");
        Task<string> UpgradeAsync() => CreateUpgrade(system, services).RunAsync(ServiceUpgrade.TimeoutDefault, default);

        await AssertFailsAsync(UpgradeAsync, "still runs an earlier release");

        (process with { Version = "999.0.0" }).Write(node.DataDirectory);
        await AssertFailsAsync(UpgradeAsync, "is the older 1.2.3");

        NodePidFiles.Delete(node.DataDirectory);
        (process with { Version = "1.2.3" }).Write(next.DataDirectory);
        Assert.Equal("1.2.3", await UpgradeAsync());
    }

    [LinuxFact]
    public async Task An_upgrade_of_a_running_cluster_below_version_9_names_the_remedy_and_restarts_nothing()
    {
        using var system = new FakeSystem();
        await using FakeApiNode old = await FakeApiNode.StartAsync((context, _) => FakeApiNode.VersionAsync(context, 8));
        SystemdServices services = Define(CreateConfig(system, old.Uri.Port), system.UserPlace);
        Task<string> UpgradeAsync() => CreateUpgrade(system, services).RunAsync(ServiceUpgrade.TimeoutDefault, default);

        await AssertFailsAsync(UpgradeAsync, "the cluster has version 8, but a rolling upgrade requires version 9 (release 0.8); stop all nodes");

        old.Answer = (context, _) => FakeApiNode.ProblemAsync(context, 401, "unauthorized");
        using var running = new FakeNode(FakeNode.Runs);
        string folder = Directory.CreateDirectory(services.Config.Nodes[0].DataDirectory).FullName;
        ((await StartAsync(running)) with { Version = "0.7.0" }).Write(folder);
        await AssertFailsAsync(UpgradeAsync, "n1 runs 0.7.0, but a rolling upgrade requires release 0.8; stop all nodes");
        Assert.Throws<FileNotFoundException>(() => system.CallsOf("systemctl"));
    }

    [LinuxFact]
    public async Task Without_tokens_an_installation_and_an_upgrade_name_both_choices_and_change_nothing()
    {
        const string Choices = "enable tokens, or set allow_local_accounts = true";
        using var system = new FakeSystem();
        var config = new ClusterConfig("managed", $"{system.Root}/cluster.toml", "data", new RaftOptions(), FreePorts.PickNodes(1));

        await AssertFailsAsync(() => system.OpenServices(config, isForUser: false).InstallAsync(config.Nodes[0], default), Choices);
        await AssertFailsAsync(() => system.OpenServices(config, isForUser: true).InstallAsync(config.Nodes[0], default), Choices);
        Assert.False(Directory.Exists(system.UserPlace.Folder));

        SystemdServices services = Define(config, system.UserPlace);
        await AssertFailsAsync(() => CreateUpgrade(system, services).RunAsync(ServiceUpgrade.TimeoutDefault, default), Choices);
        Assert.Throws<FileNotFoundException>(() => system.CallsOf("systemctl"));
    }

    [LinuxFact]
    public async Task An_upgrade_fails_if_the_node_does_not_become_ready()
    {
        using var system = new FakeSystem();
        SystemdServices services = Define(CreateConfig(system, FreePorts.Pick(1)[0]), system.UserPlace);
        var reports = new List<string>();

        await AssertFailsAsync(
            () => CreateUpgrade(system, services, reports).RunAsync(TimeSpan.FromMilliseconds(200), default), "n1 is not ready");

        Assert.StartsWith("restarting", Assert.Single(reports), StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_timer_runs_its_job_at_once_and_reports_a_failure()
    {
        using var system = new FakeSystem();
        var timer = new SystemdTimer(system.SystemPlace, "job");
        string folder = system.SystemPlace.Folder;
        Task InstallAsync() => timer.InstallAsync(["/wiber", "backup", "/a b"], BackupSchedule.ParseTime("3:05"), "/a b", default);

        await InstallAsync();

        Assert.Contains("OnCalendar=*-*-* 03:05:00", await File.ReadAllLinesAsync($"{folder}/job.timer"));
        Assert.Contains("ReadWritePaths=\"-/a b\"", await File.ReadAllLinesAsync($"{folder}/job.service"));
        Assert.Contains("enable job.timer", system.CallsOf("systemctl"));
        system.WriteTool("systemctl", "[ \"$*\" != 'restart job.service' ]");
        await AssertFailsAsync(InstallAsync, "its first run failed");
        Assert.True(await timer.RemoveAsync(default));
        Assert.Empty(Directory.GetFiles(folder));
    }

    private static async Task AssertFailsAsync(Func<Task> action, string message) =>
        Assert.Contains(message, (await Assert.ThrowsAsync<SetupException>(action)).Message, StringComparison.Ordinal);

    /// <summary>Waits for the script's exec, before which its command line looks like that of a detached node.</summary>
    private static async Task<NodePidFile> StartAsync(FakeNode node)
    {
        await node.Process.StartAsync();
        NodePidFile process = NodePidFile.TryRead(node.DataDirectory)!;
        Assert.True(await Poll.UntilAsync(() => !process.IsDetached(), TimeSpan.FromMinutes(1), default));
        return process;
    }

    private static ServiceUpgrade CreateUpgrade(FakeSystem system, SystemdServices services, List<string>? reports = null)
    {
        SystemdServices withProgram = system.OpenServices(services.Config, isForUser: true);
        return new ServiceUpgrade(withProgram, services.Config.Nodes[0], line => reports?.Add(line));
    }

    private static ClusterConfig CreateConfig(FakeSystem system, int port) =>
        new("managed", $"{system.Root}/cluster.toml", "data", new RaftOptions(), [FreePorts.PickNodes(1)[0] with { Port = port }])
        {
            Security = new SecurityOptions { AllowLocalAccounts = true },
        };

    private static SystemdServices Define(ClusterConfig config, SystemdPlace place)
    {
        string[] command = ["/old/wiber-node", "--id", "n1", "--config", config.FilePath, "--data-root", config.DataDirectory];
        place.Write("wiber@n1.service", SystemdUnit.Write(command, place.IsForUser));
        return new SystemdServices(config, place);
    }
}
