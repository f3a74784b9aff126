using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Node.Api;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Testing;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: <c>wiber doctor</c> finds what is wrong, names it, and leaves nothing behind. Method: the whole command line on a cluster
/// that does not run, with a port taken, a folder that cannot be made, a broken file; and exit reasons.
/// </summary>
public sealed class DoctorTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("wiber-doctor-").FullName;
    private readonly string _config;
    private readonly NodeConfig[] _nodes = FreePorts.PickNodes(3);

    public DoctorTests()
    {
        _config = Path.Combine(_directory, "cluster.toml");
        new ClusterConfig("patients", _config, "data", new RaftOptions(), _nodes).Save();
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_machine_that_is_well_passes_and_nothing_is_left_on_it()
    {
        string[] before = Directory.GetFileSystemEntries(_directory);
        (int exitCode, JsonElement report) = await RunAsync("--machine");
        Assert.Equal(ExitCode.Done, exitCode);
        Assert.True(report.GetProperty("ok").GetBoolean());
        Assert.Equal("free", MessageOf(report, "ok", "Ports", _nodes[0].Id));
        Assert.Contains("is writable", MessageOf(report, "ok", "Folder", _nodes[1].Id));
        Assert.StartsWith("the node has never been started", MessageOf(report, "ok", "Log", _nodes[2].Id), StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFileSystemEntries(_directory));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_reason_of_a_node_that_cannot_open_its_data_is_shown_in_full(bool usesAddresses)
    {
        string reason = string.Join("; ", Enumerable.Repeat("acknowledged messages are at stake", 40));
        await using IAsyncDisposable server =
            await UnavailableServer.StartAsync([IPAddress.Loopback], _nodes[1].Port, tls: null, () => reason, NullLogger.Instance);

        ConsoleRun run = await ConsoleRun.OfAsync(
            ["doctor", "--timeout", "3", "--config", usesAddresses ? $"{_nodes[0].ClientUri},{_nodes[1].ClientUri}" : _config]);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Matches($"(?m)^fail +Node .*{reason}", run.Output);
    }

    [Theory]
    [InlineData("repairs", "ok")]
    [InlineData("vote", "warn")]
    public async Task The_files_that_a_rebuild_has_left_cause_a_warning_but_the_count_of_repairs_does_not(string file, string result)
    {
        DirectoryInfo folder = Directory.CreateDirectory(Path.Combine(_directory, "data", _nodes[0].Id, "corrupt"));
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, file), "");

        Assert.NotEmpty(MessageOf((await RunAsync("--machine")).Report, result, "Folder", _nodes[0].Id));
    }

    [Fact]
    public async Task The_offsets_of_a_conflicting_history_are_read_from_the_folder()
    {
        DirectoryInfo folder = Directory.CreateDirectory(Path.Combine(_directory, "data", _nodes[0].Id));
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, "conflict-7"), "orders/0 offsets 20 to 49");

        Assert.EndsWith("orders/0 offsets 20 to 49", MessageOf((await RunAsync("--machine")).Report, "fail", "Folder", _nodes[0].Id));
    }

    [Fact]
    public async Task A_port_of_another_program_fails_and_is_named()
    {
        using var other = new TcpListener(IPAddress.Loopback, _nodes[1].PeerPort);
        other.Start();
        (int exitCode, JsonElement report) = await RunAsync("--machine");
        Assert.Equal(ExitCode.Failed, exitCode);
        Assert.False(report.GetProperty("ok").GetBoolean());
        Assert.Contains($"peer_port {_nodes[1].PeerPort} ", MessageOf(report, "fail", "Ports", _nodes[1].Id));
    }

    [Fact]
    public async Task A_Kafka_port_is_looked_at_and_one_that_is_missing_named()
    {
        int port = FreePorts.Pick(1)[0];
        NodeConfig[] nodes = [_nodes[0] with { KafkaPort = port }, .. _nodes[1..]];
        new ClusterConfig("patients", _config, "data", new RaftOptions(), nodes).Save(overwrite: true);
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();

        (int exitCode, JsonElement report) = await RunAsync("--machine");

        Assert.Equal(ExitCode.Failed, exitCode);
        Assert.Contains($"kafka_port {port} ", MessageOf(report, "fail", "Ports", "n1"));
        Assert.EndsWith("without kafka_port: n2, n3", MessageOf(report, "warn", "Kafka", "patients"));
    }

    [LinuxFact("links to /proc")]
    public async Task A_folder_that_cannot_be_written_fails()
    {
        // A file where the folder should be: not even root can write below it.
        Directory.CreateDirectory(Path.Combine(_directory, "data"));
        string folder = Path.Combine(_directory, "data", _nodes[0].Id);
        File.CreateSymbolicLink(folder, "/proc/self");
        (int exitCode, JsonElement report) = await RunAsync("--machine");
        File.Delete(folder);
        Assert.Equal(ExitCode.Failed, exitCode);
        Assert.Contains("is not writable", MessageOf(report, "fail", "Folder", _nodes[0].Id));
    }

    [Fact]
    public async Task A_cluster_that_does_not_run_fails_and_is_told_how_to_start()
    {
        (int exitCode, JsonElement report) = await RunAsync();
        Assert.Equal(ExitCode.Failed, exitCode);
        MessageOf(report, "fail", "Leader", "patients");
        Assert.Contains(
            report.GetProperty("findings").EnumerateArray(),
            finding => finding.GetProperty("action").GetString() == $"wiber start {_nodes[0].Id}");
    }

    [Fact]
    public async Task A_file_that_cannot_be_used_is_wrong_configuration()
    {
        await File.WriteAllTextAsync(_config, "[cluster]\nname = 1\n");
        (int exitCode, JsonElement report) = await RunAsync();
        Assert.Equal(ExitCode.Usage, exitCode);
        Assert.Contains("cluster.name", MessageOf(report, "fail", "Config", "cluster.toml"));
    }

    [Fact]
    public async Task For_people_it_is_a_line_a_finding_with_what_to_do_behind_an_arrow()
    {
        ConsoleRun run = await ConsoleRun.OfAsync(["doctor", "--config", _config, "--timeout", "1"]);
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains($"-> wiber start {_nodes[0].Id}", run.Output);
        Assert.Contains("ok      Config", run.Output);
    }

    [Fact]
    public async Task The_exit_reason_of_each_node_is_reported()
    {
        string[] folders = [.. ClusterConfig.Load(_config).Nodes.Select(node => node.DataDirectory)];
        Array.ForEach(folders, folder => Directory.CreateDirectory(Path.Combine(folder, "logs")));
        ExitReason.Save(folders[0], new ExitReason(IsFailure: true, "a sync has failed"));
        ExitReason.Save(folders[1], new ExitReason(IsFailure: false, "SIGTERM"));
        new NodePidFile(Environment.ProcessId, "an earlier process", _nodes[2].Id, "patients").Write(folders[2]);

        (int exitCode, JsonElement report) = await RunAsync("--machine");

        Assert.Equal(ExitCode.Failed, exitCode);
        Assert.Equal("the node has failed: a sync has failed", MessageOf(report, "fail", "Log", _nodes[0].Id));
        Assert.Equal("the node was stopped (SIGTERM)", MessageOf(report, "ok", "Log", _nodes[1].Id));
        Assert.EndsWith(ExitReason.Killed, MessageOf(report, "warn", "Log", _nodes[2].Id), StringComparison.Ordinal);
    }

    private static string MessageOf(JsonElement report, string result, string check, string target) => Assert.Single(
        report.GetProperty("findings").EnumerateArray(),
        finding => finding.GetProperty("result").GetString() == result
            && finding.GetProperty("check").GetString() == check
            && finding.GetProperty("target").GetString() == target).GetProperty("message").GetString()!;

    private async Task<(int ExitCode, JsonElement Report)> RunAsync(params string[] arguments)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(["doctor", "--json", "--config", _config, "--timeout", "1", .. arguments]);
        return (run.ExitCode, JsonDocument.Parse(run.Output).RootElement);
    }
}
