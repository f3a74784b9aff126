using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>
/// Goal: pid file, lock, executable search and free ports keep what they promise to node and starter.
/// Method: a directory per test and this test process as the node.
/// </summary>
public sealed class NodeFilesTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("wiber-files-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_identity_is_readable_while_the_node_has_it_open()
    {
        string path = NodeFiles.Identity(_directory);
        File.WriteAllText(path, "node=n1\ndisk=5f3a\n");

        using FileStream held = File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);

        Assert.Equal("5f3a", NodeFiles.FindDisk(_directory));
    }

    [LinuxFact("only Linux has boot IDs")]
    public void A_pid_file_with_another_boot_id_is_current_only_while_the_lock_is_held()
    {
        NodePidFile self = NodePidFiles.OfThisProcess("n1", "wiber");
        (self with { StartToken = $"other{self.StartToken}" }).Write(_directory);
        Assert.Null(NodePidFile.TryReadCurrent(_directory));

        using NodeLock? held = NodeLock.TryAcquire(_directory);
        Assert.Equal(self, NodePidFile.TryReadCurrent(_directory));

        (self with { StartToken = $"other{self.StartToken}0" }).Write(_directory);
        Assert.Null(NodePidFile.TryReadCurrent(_directory));
    }

    [Fact]
    public void A_pid_file_reads_back_and_is_current_while_its_process_runs()
    {
        NodePidFile self = NodePidFiles.OfThisProcess("n1", "wiber");
        self.Write(_directory);
        self.Write(_directory);

        NodePidFile? read = NodePidFile.TryRead(_directory);

        Assert.Equal(self, read);
        Assert.True(read!.IsCurrent());
        Assert.Equal([NodeFiles.PidFile(_directory)], Directory.GetFiles(_directory));
        Assert.Contains($"\"pid\":{Environment.ProcessId},\"startToken\":\"", File.ReadAllText(NodeFiles.PidFile(_directory)));
        Assert.False((read with { StartToken = read.StartToken + "0" }).IsCurrent());
        NodePidFiles.Delete(_directory);
        NodePidFiles.Delete(_directory);
        Assert.Null(NodePidFile.TryRead(_directory));
    }

    [Theory]
    [InlineData("")]
    [InlineData("4711")]
    [InlineData("null")]
    [InlineData("{\"pid\":")]
    [InlineData("{\"pid\":-1,\"startToken\":\"x\"}")]
    [InlineData("{\"pid\":1}")]
    public void A_file_that_is_no_pid_file_counts_as_none(string text)
    {
        File.WriteAllText(NodeFiles.PidFile(_directory), text);
        Assert.Null(NodePidFile.TryRead(_directory));
    }

    [Fact]
    public void A_missing_directory_has_no_pid_file() => Assert.Null(NodePidFile.TryRead(Path.Combine(_directory, "none")));

    [Fact]
    public void Only_one_holds_the_lock()
    {
        using (NodeLock? first = NodeLock.TryAcquire(_directory))
        {
            Assert.NotNull(first);
            Assert.Null(NodeLock.TryAcquire(_directory));
        }

        using NodeLock? again = NodeLock.TryAcquire(_directory);
        Assert.NotNull(again);
        Assert.Throws<DirectoryNotFoundException>(() => NodeLock.TryAcquire(Path.Combine(_directory, "none")));
    }

    [Fact]
    public void The_executable_is_looked_for_from_near_to_far()
    {
        string name = OperatingSystem.IsWindows() ? "wiber-node.exe" : "wiber-node";
        string program = Path.Combine(_directory, "Wiber.Tui", "bin", "Debug", "net11.0");
        string environment = Touch(_directory, "elsewhere", name);
        string debug = Path.Combine(_directory, "Wiber.Node", "bin", "Debug", "net11.0");
        string release = Path.Combine(_directory, "Wiber.Node", "bin", "Release", "net11.0");

        Assert.Throws<FileNotFoundException>(() => NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(program, "node", "any", "wiber-node.dll"), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(program, "wiber-node.dll"), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(release, name), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(debug, name), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(program, "node", RuntimeInformation.RuntimeIdentifier, name), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(Touch(program, "node", name), NodeExecutable.Locate("", [program], []));
        Assert.Equal(Touch(program, name), NodeExecutable.Locate(null, [program], []));
        Assert.Equal(environment, NodeExecutable.Locate(environment, [program], []));
        Assert.Throws<FileNotFoundException>(() => NodeExecutable.Locate(environment + "x", [program], []));
    }

    [Fact]
    public void Where_none_is_near_it_is_that_of_the_installed_console()
    {
        string extension = OperatingSystem.IsWindows() ? ".exe" : "";
        string tools = Path.Combine(_directory, "tools");
        string ofTool = Touch(tools, ".store", "wiber", "0.1.0", "tools", "any", "any", "wiber-node.dll");
        Assert.Throws<FileNotFoundException>(() => NodeExecutable.Locate(null, [], [tools]));
        Touch(tools, $"wiber{extension}");
        Assert.Equal(ofTool, NodeExecutable.Locate(null, [], [tools]));
    }

    [UnixFact("creating symbolic links needs a privilege on Windows")]
    public void A_link_to_the_console_leads_to_the_node_beside_its_target()
    {
        string tools = Path.GetDirectoryName(Touch(_directory, "tools", "wiber"))!;
        Touch(tools, "wiber-node");
        string unpacked = Touch(_directory, "lib", "wiber-node");
        string links = Directory.CreateDirectory(Path.Combine(_directory, "links")).FullName;
        File.CreateSymbolicLink(Path.Combine(links, "wiber"), Touch(_directory, "lib", "wiber"));
        Assert.Equal(unpacked, NodeExecutable.Locate(null, [], [links, tools]));
    }

    [UnixFact("Windows has no Unix file modes")]
    [UnsupportedOSPlatform("windows")]
    public void An_executable_that_lost_its_right_to_be_one_is_given_it_again()
    {
        string path = Touch(_directory, "wiber-node");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead);

        ProcessStartInfo start = NodeExecutable.StartOf(path);

        Assert.Equal(path, start.FileName);
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupRead | UnixFileMode.GroupExecute,
            File.GetUnixFileMode(path));
    }

    [Fact]
    public void The_portable_daemon_is_started_by_dotnet()
    {
        string path = Touch(_directory, "wiber-node.dll");

        ProcessStartInfo start = NodeExecutable.StartOf(path);

        Assert.Equal("dotnet", Path.GetFileNameWithoutExtension(start.FileName));
        Assert.Equal([path], start.ArgumentList);
    }

    [Fact]
    public void Free_ports_are_different_and_free()
    {
        NodeConfig[] nodes = FreePorts.PickNodes(5);

        Assert.Equal(["n1", "n2", "n3", "n4", "n5"], nodes.Select(node => node.Id));
        int[] ports = nodes.SelectMany(node => (int[])[node.Port, node.PeerPort]).ToArray();
        Assert.Equal(10, ports.Distinct().Count());
        Assert.All(ports, port =>
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
        });
    }

    [Fact]
    public void A_picked_port_is_claimed_in_the_operating_system_before_its_node_listens()
    {
        int port = FreePorts.Pick(1)[0];

        Assert.False(FreePorts.TryClaim(port));
        Assert.Throws<SocketException>(() => new UdpClient(new IPEndPoint(IPAddress.Loopback, port)));
    }

    [Fact]
    public void Ports_in_a_row_begin_behind_those_that_are_taken_for_clients_or_for_peers()
    {
        int first = FreePorts.Pick(1)[0];
        while (FreePorts.FindRow(first, 6) != first)
        {
            first = FreePorts.Pick(1)[0];
        }

        Assert.Equal(first, FreePorts.FindRow(first, 3));
        using var client = new TcpListener(IPAddress.Loopback, first + 1);
        client.Start();
        Assert.Equal(first + 2, FreePorts.FindRow(first, 3));
        using var peer = new TcpListener(IPAddress.Loopback, first + 2 + NodeConfig.PeerPortOffset);
        peer.Start();
        Assert.Equal(first + 3, FreePorts.FindRow(first, 3));
        Assert.Equal(first, FreePorts.FindRow(first, 1));
    }

    [Fact]
    public void Ports_for_Kafka_clients_are_none_of_the_nodes_own()
    {
        string file = Path.Combine(_directory, "cluster.toml");
        int free = FreePorts.ChooseFirstForKafka(file, 3, firstPort: 9101);

        int beside = FreePorts.ChooseFirstForKafka(file, 3, firstPort: free + 1);

        Assert.InRange(beside, free + 4, ushort.MaxValue);
    }

    private static string Touch(params string[] path)
    {
        string file = Path.Combine(path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, "");
        return file;
    }
}
