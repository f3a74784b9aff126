using System.Net.Sockets;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: whoever connects, and however often, a node keeps the files that it needs for its log.
/// Method: a node that may have few files, and more idle connections than that to each of its ports. It must raise its soft limit.
/// </summary>
public sealed class OpenFilesTests
{
    private const int FilesMax = 600;
    private const int Connections = 700;

    [UnixFact("Windows has no ulimit")]
    public async Task Connections_never_take_the_files_that_the_node_needs()
    {
        string folder = Directory.CreateTempSubdirectory("wiber-files-").FullName;
        try
        {
            string program = Path.Combine(folder, "node");
            ShellScript.Write(program, $"ulimit -n {FilesMax}\nulimit -Sn {FilesMax / 2}\nexec '{NodeExecutable.Locate()}' \"$@\"");
            await using TestCluster cluster = await TestCluster.StartAsync(
                nodes: 1,
                profile: TestProfile.Local,
                hasLinePorts: true,
                hasChatPorts: true,
                surroundings: new NodeSurroundings { ExecutableOf = _ => program });
            NodeConfig node = cluster.Address("n1");
            foreach (int port in (int[])[node.Port, node.PeerPort, node.LinePort!.Value, node.ChatPort!.Value])
            {
                await FloodAsync(port);
                await cluster.Client.PublishAsync("kept", OutgoingMessage.Text($"after {port}"));
            }

            Assert.Equal(4, (await cluster.ReadAllAsync("n1", "kept")).Count);
            await cluster.WaitForLogAsync("n1", "REFUSED connections");
            ProgramRun doctor = await ProgramRun.OfAsync(
                ProgramRun.Locate("Wiber.Tui", "wiber"),
                ["doctor", "--config", cluster.Config.FilePath],
                null,
                TimeSpan.FromMinutes(1));
            Assert.Contains($"the node's limit is {FilesMax}", doctor.Output, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Opens connections that ask nothing, and waits until the node has closed those that are too many.</summary>
    private static async Task FloodAsync(int port)
    {
        var clients = new List<Socket>();
        try
        {
            for (int i = 0; i < Connections; i++)
            {
                var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
                clients.Add(client);
                await client.ConnectAsync("127.0.0.1", port);
            }

            // The last one came when no file was left for it.
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(clients[^1].Poll(0, SelectMode.SelectRead)), "the last connection to be closed");
        }
        catch (SocketException error) when (error.SocketErrorCode == SocketError.ConnectionReset)
        {
            // Closed before this side knew that it was open.
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }
}
