using System.Diagnostics;
using Wiber.Admin.Measuring;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;
using Wiber.Platform.Measuring;

namespace Wiber.Benchmarks.Floor;

/// <summary>
/// The least that three synced copies of a message cost on this machine: a leader and two followers with blocking sockets, a
/// thread for each connection, and nothing else: no ids, no elections, no reads from disk.
/// </summary>
internal sealed class FloorCluster : IDisposable
{
    public const string Description =
        "a baseline for three synced copies: a leader and two followers that only write and sync. Acknowledged when on two disks. "
        + "In J, the leader then sends each round from memory to a consumer";

    private const int FollowerCount = 2;

    private readonly List<ServerProcess> _servers = [];
    private readonly int _port;
    private readonly string _folder;

    private FloorCluster(string folder, int port) => (_folder, _port) = (folder, port);

    /// <summary>Starts the three processes, with their files in this folder.</summary>
    public static async Task<FloorCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        int[] ports = FreePorts.Pick(FollowerCount + 1);
        var cluster = new FloorCluster(folder, ports[0]);
        try
        {
            foreach (int port in ports[1..])
            {
                await cluster.StartAsync(port, file => FloorServer.FollowerArguments(port, file), cancellationToken);
            }

            await cluster.StartAsync(ports[0], file => FloorServer.LeaderArguments(ports[0], file, ports[1..]), cancellationToken);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Publishes with producers that each wait for the answer to a message before they send the next. At a fixed rate, a
    /// message's latency ends at a consumer, as in <see cref="HandlerLatencyWorkload"/>.
    /// </summary>
    public async Task<Measurement> MeasureAsync(
        int producers, int payloadBytes, TimeSpan duration, double? rate, CancellationToken cancellationToken)
    {
        var latencies = new LatencyHistogram();
        using FloorConnection? consumer = rate is null ? null : Subscribe();
        Task consuming = consumer is null ? Task.CompletedTask : OnOwnThread(() => Consume(consumer, latencies));
        var meter = new UsageMeter([.. _servers.Select(server => server.Pid)]);
        long start = Stopwatch.GetTimestamp();
        using var pacer = new Pacer(start);
        await Task.WhenAll(Enumerable.Range(0, producers).Select(producer => OnOwnThread(() => Produce(
            payloadBytes, number => WaitForTurn((number * producers) + producer), consumer is null ? latencies : null))));
        consumer?.Send(new byte[FloorConnection.HeaderBytes]);
        await consuming;
        return new Measurement
        {
            MessageCount = latencies.Count,
            Duration = Stopwatch.GetElapsedTime(start),
            HasFixedRate = rate is not null,
            Latencies = latencies,
            Usage = meter.Read(),
        };

        Task OnOwnThread(Action blocking) =>
            Task.Factory.StartNew(blocking, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        // Returns false when the time is up.
        bool WaitForTurn(long message)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (rate is { } perSecond)
            {
                var due = TimeSpan.FromSeconds(Math.Min(message / perSecond, duration.TotalSeconds));
                pacer.WaitAsync(due, cancellationToken).Wait(cancellationToken);
            }

            return Stopwatch.GetElapsedTime(start) < duration;
        }
    }

    public void Dispose() => _servers.ForEach(server => server.Dispose());

    private async Task StartAsync(int port, Func<string, string[]> arguments, CancellationToken cancellationToken)
    {
        string file = Path.Combine(_folder, $"{port}");
        string program = Path.Combine(AppContext.BaseDirectory, typeof(FloorCluster).Assembly.GetName().Name!);
        _servers.Add(ServerProcess.Start(program, arguments(file), $"{file}.log"));
        await Deadline.WaitForPortAsync(port, "a process of the floor", cancellationToken);
    }

    private FloorConnection Subscribe()
    {
        FloorConnection connection = FloorConnection.Open(_port);
        Span<byte> frame = stackalloc byte[FloorConnection.HeaderBytes];
        FloorConnection.WriteHeader(frame, FloorConnection.Subscribe);
        connection.Send(frame);
        connection.ReceiveAnswer();
        return connection;
    }

    /// <summary>The number of a message is the timestamp of its publish.</summary>
    private void Produce(int payloadBytes, Func<long, bool> waitForTurn, LatencyHistogram? latencies)
    {
        using FloorConnection connection = FloorConnection.Open(_port);
        byte[] message = [.. new byte[FloorConnection.HeaderBytes], .. Payload.Create(payloadBytes)];
        for (long number = 0; waitForTurn(number); number++)
        {
            FloorConnection.WriteHeader(message, Stopwatch.GetTimestamp());
            connection.Send(message);
            long began = connection.ReceiveAnswer();
            latencies?.Record(Stopwatch.GetElapsedTime(began));
        }
    }

    private static void Consume(FloorConnection connection, LatencyHistogram latencies)
    {
        while (connection.Receive() is { IsEmpty: false } round)
        {
            for (var rest = round[FloorConnection.HeaderBytes..]; !rest.IsEmpty; rest = rest[FloorConnection.SizeOf(rest)..])
            {
                latencies.Record(Stopwatch.GetElapsedTime(FloorConnection.NumberOf(rest)));
            }
        }
    }
}
