using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>Opens many connections to one node, each with an answered request behind it, and looks at what they cost it while they rest.</summary>
internal static class ClientsTrial
{
    private const double ProcessorMax = 0.01;
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(int clients)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        string leader = await cluster.WaitForLeaderAsync();
        Uri address = cluster.Address(leader).ClientUri;
        using Process node = Process.GetProcessById(cluster.Node(leader).GetState().Pid!.Value);
        await TellAsync(node, "no client");
        var open = new List<Socket>();
        try
        {
            byte[] request = Encoding.ASCII.GetBytes($"GET /v1/topics HTTP/1.1\r\nHost: {address.Authority}\r\n\r\n");
            byte[] answer = new byte[4096];
            long began = Stopwatch.GetTimestamp();
            for (int client = 0; client < clients; client++)
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                open.Add(socket);
                await socket.ConnectAsync(address.Host, address.Port);
                await socket.SendAsync(request);
                int received = await socket.ReceiveAsync(answer);
                if (!answer.AsSpan(0, received).StartsWith("HTTP/1.1 200 "u8))
                {
                    Console.WriteLine($"client {client + 1} was refused: {Encoding.ASCII.GetString(answer, 0, received)}");
                    return 1;
                }
            }

            Console.WriteLine($"{clients:N0} clients came in {Stopwatch.GetElapsedTime(began).TotalSeconds:N1} s");
            double processor = await TellAsync(node, $"{clients:N0} clients");
            return processor < ProcessorMax ? 0 : 1;
        }
        finally
        {
            open.ForEach(socket => socket.Dispose());
        }
    }

    private static async Task<double> TellAsync(Process node, string what)
    {
        await Task.Delay(Settling);
        node.Refresh();
        TimeSpan before = node.TotalProcessorTime;
        await Task.Delay(Rest);
        node.Refresh();
        double processor = (node.TotalProcessorTime - before) / Rest;
        Console.WriteLine($"{what}: {node.WorkingSet64 / 1e6:N0} MB, {node.Threads.Count} threads, {processor:P1} of a processor");
        return processor;
    }
}
