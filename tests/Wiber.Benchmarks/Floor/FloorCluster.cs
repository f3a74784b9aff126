using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;
using Wiber.Client.Measuring;
using Wiber.Client.Processes;

namespace Wiber.Benchmarks.Floor;

/// <summary>
/// The least that three synced copies of a message cost on this machine: a leader and two followers with blocking sockets, a
/// thread for each connection, and nothing else: no ids, no elections, no reads.
/// </summary>
internal sealed class FloorCluster : IDisposable
{
    public const string Description =
        "a baseline for three synced copies: a leader and two followers that only write and sync. Acknowledged when on two disks. "
        + "Nothing is read back, so J ends at the acknowledgement";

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

    /// <summary>Publishes with producers that each wait for the answer to a message before they send the next.</summary>
    public async Task<Measurement> MeasureAsync(
        int producers, int payloadBytes, TimeSpan duration, double? rate, CancellationToken cancellationToken)
    {
        var latencies = new LatencyHistogram();
        var meter = new UsageMeter([.. _servers.Select(server => server.Pid)]);
        long start = Stopwatch.GetTimestamp();

        // They block, so each has a thread of its own.
        await Task.WhenAll(Enumerable.Range(0, producers).Select(producer => Task.Factory.StartNew(
            () => Produce(payloadBytes, number => WaitForTurn((number * producers) + producer), latencies, cancellationToken),
            cancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default)));
        return new Measurement
        {
            MessageCount = latencies.Count,
            Duration = Stopwatch.GetElapsedTime(start),
            HasFixedRate = rate is not null,
            Latencies = latencies,
            Usage = meter.Read(),
        };

        // Returns false when the time is up.
        bool WaitForTurn(long message)
        {
            if (rate is { } perSecond)
            {
                double due = Math.Min(message / perSecond, duration.TotalSeconds);
                Thread.Sleep((int)Math.Ceiling(1000 * Math.Max(0, due - Stopwatch.GetElapsedTime(start).TotalSeconds)));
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

    private void Produce(
        int payloadBytes, Func<long, bool> waitForTurn, LatencyHistogram latencies, CancellationToken cancellationToken)
    {
        using FloorConnection connection = FloorConnection.Open(_port);
        byte[] message = [.. new byte[FloorConnection.HeaderBytes], .. Payload.Create(payloadBytes)];
        for (long number = 0; waitForTurn(number); number++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            long began = Stopwatch.GetTimestamp();
            FloorConnection.WriteHeader(message, number);
            connection.Send(message);
            connection.ReceiveAnswer();
            latencies.Record(Stopwatch.GetElapsedTime(began));
        }
    }
}
