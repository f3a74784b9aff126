using System.Diagnostics.Tracing;
using System.Reflection;
using Wiber.Client;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

public sealed class HandshakeBurstTests(ITestOutputHelper output)
{
    private const int Clients = 128;

    /// <summary>A client needs one or two. The margin is for health checks and retries on a busy machine.</summary>
    private const int ConnectionsPerClientMax = 7;

    [Fact]
    public async Task Clients_that_start_together_with_TLS_each_store_their_message_once_over_few_connections()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.Client.PublishAsync("burst", "first");
        WiberClientOptions options = new WiberClientOptions { Token = cluster.AdminToken }.WithIdleTimeout(TimeSpan.FromMinutes(2));
        using var connections = new ConnectionCounter([.. cluster.Config.Nodes.Select(node => node.Port)]);

        long?[] offsets = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            using var client = new WiberClient(cluster.Config, options);
            return (await client.PublishAsync("burst", "next")).Offset;
        }));

        Assert.Equal(Enumerable.Range(1, Clients).Select(offset => (long?)offset), offsets.Order());
        output.WriteLine($"{connections.Count} connections");
        Assert.InRange(connections.Count, Clients, Clients * ConnectionsPerClientMax);
    }

    [Fact]
    public async Task The_first_concurrent_publishes_of_a_client_wait_for_one_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1);
        await cluster.Client.PublishAsync("burst", "first");
        var options = new WiberClientOptions { Token = cluster.AdminToken };
        typeof(WiberClientOptions).GetProperty("Time", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(options, new SlowClock());
        using var client = new WiberClient(cluster.Config, options);
        await client.PublishAsync("burst", "second");
        using var connections = new ConnectionCounter([cluster.Config.Nodes[0].Port]);

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => client.PublishAsync("burst", "next")));

        Assert.InRange(connections.Count, 0, ConnectionsPerClientMax);
    }

    /// <summary>Keeps the wait for a connection from timing out on a busy machine.</summary>
    private sealed class SlowClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime * 100 : dueTime, period);
    }

    /// <summary>Counts the connections that this process begins to some ports, including those that it abandons.</summary>
    private sealed class ConnectionCounter(int[] ports) : EventListener
    {
        // The event has the bytes of the socket address, which begin with the port.
        private readonly string[] _patterns = Array.ConvertAll(ports, port => $":{{{port >> 8},{port & 0xFF},");
        private int _count;

        public int Count => Volatile.Read(ref _count);

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "System.Net.Sockets")
            {
                EnableEvents(eventSource, EventLevel.Informational);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData is { EventName: "ConnectStart", Payload: [string address] }
                && _patterns.Any(pattern => address.Contains(pattern, StringComparison.Ordinal)))
            {
                Interlocked.Increment(ref _count);
            }
        }
    }
}
