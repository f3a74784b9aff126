using System.Globalization;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Testing.Endurance;
using Wiber.Testing.Transfers;
using Wiber.Trials.Transactions;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>The producers, readers and workers that use Wiber.Client, each with its own client and default timeouts.</summary>
internal sealed class DotnetClients(ClientProgram program)
{
    public const string LedgerReader = "ledger-reader";

    /// <summary>The topic of the schedule.</summary>
    public const string Ticks = "shop.ticks";

    private const string TicksReader = "ticks-reader";
    private const int FailingJobs = 97;

    public static readonly Load[] Read = [Load.Kept, Load.Expiring, Load.Delayed, Load.Scripts, Load.Clicks];

    public IEnumerable<Task> StartProducersAndReaders() =>
    [
        .. Load.Early.Select(ProduceAsync),
        .. Read.Select(load => ReadAsync(load.Reader, load)),
        .. Load.Late.Select(load => program.AfterAsync(ClientProgram.Upgraded, () => ProduceAsync(load))),
        .. Load.Mirrored.Select(load => program.AfterAsync(ClientProgram.Upgraded, () => ReadMirrorAsync(load))),
        program.AfterAsync(ClientProgram.Upgraded, () => ReadAsync(Load.Compacted.Reader, Load.Compacted)),
        program.AfterAsync(ClientProgram.Upgraded, ReadLedgerAsync),
        program.AfterAsync(ClientProgram.Upgraded, ReadTicksAsync),
        .. GreedyTeam.All.Select(team => program.AfterAsync(ClientProgram.Upgraded, () => team.ProduceAsync(program))),
    ];

    public IEnumerable<Task> StartWorkers(long lostJob) =>
    [
        WorkAsync(Load.Orders, lostJob),
        program.AfterAsync(ClientProgram.Upgraded, () => WorkAsync(Load.Jobs, lostJob)),
    ];

    private static WiberClient Connect(string name, ClusterConfig? config = null) => new(
        config ?? ClientProgram.ReadLogin().Config,
        new WiberClientOptions { WaitsForCluster = true, Report = line => Console.WriteLine($"{Recorder.Now} {name}: {line}") });

    private static async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        WiberClient client, Load load, IReadOnlyList<OutgoingMessage> batch)
    {
        while (true)
        {
            try
            {
                return await client.PublishAsync(load.Topic, batch);
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                Console.WriteLine($"{Recorder.Now} {load.Producer}: {error.Message}");
                batch = error.Unacknowledged;
                await Task.Delay(Load.Interval);
            }
        }
    }

    private async Task ProduceAsync(Load load)
    {
        using WiberClient client = Connect(load.Producer);
        await program.ProduceAsync(load, async (recorder, first) =>
        {
            string?[] payloads = [.. Enumerable.Range(0, load.Batch).Select(i => load.PayloadOf(first + i))];
            bool isDelayed = load == Load.Delayed;
            if (isDelayed)
            {
                long ms = (long)Load.Delay.TotalMilliseconds;
                recorder.Write(new Observation(Recorder.Now + ms, Observed.Due, load.Producer, load.Topic, first, Text: $"{ms}"));
            }

            IReadOnlyList<PublishAnswer> results =
                await PublishAsync(client, load, [.. payloads.Select((payload, i) => load.CreateMessage(first + i, payload))]);
            foreach ((int i, PublishAnswer result) in results.Index())
            {
                // The result of a delayed message has its position in wiber.delayed.
                (int partition, long offset) = isDelayed ? (-1, -1) : (result.Partition, result.Offset ?? -1);
                string text = Load.Describe(load.KeyOf(first + i), payloads[i]);
                recorder.Write(Observed.Acked, load.Topic, first + i, partition, offset, text);
            }
        });
    }

    private Task ReadAsync(string name, Load load) =>
        ReadAsync(name, load.Topic, null, message => Load.Observe(Observed.Read, name, message));

    /// <summary>A copy has the partition of its original, but may have another offset.</summary>
    private Task ReadMirrorAsync(Load load) => ReadAsync(
        load.MirrorReader,
        load.Topic,
        ClusterConfig.Load(Path.Combine(program.Folder, ClientProgram.MirrorConfig)),
        message => Load.Observe(Observed.Read, load.MirrorReader, message) with { Offset = -1 });

    private Task ReadLedgerAsync() => ReadAsync(LedgerReader, TransferWorker.Ledger, null, message => new Observation(
        Recorder.Now, Observed.Read, LedgerReader, message.Topic, LedgerEntry.Parse(message.GetText()).Attempt, message.Partition,
        message.Offset, message.GetText()));

    private Task ReadTicksAsync() => ReadAsync(TicksReader, Ticks, null, message => new Observation(
        Recorder.Now, Observed.Occurrence, TicksReader, Ticks,
        DateTimeOffset.Parse(message.Id!.Split('@')[1], CultureInfo.InvariantCulture).ToUnixTimeSeconds()));

    private async Task ReadAsync(string name, string topic, ClusterConfig? config, Func<Message, Observation> observe)
    {
        using WiberClient client = Connect(name, config);
        using var recorder = new Recorder(program.Folder, name);
        await foreach (Message message in client.ReceiveAsync(topic, FetchStart.Earliest))
        {
            recorder.Write(observe(message));
        }
    }

    private async Task WorkAsync(Load load, long lostJob)
    {
        using WiberClient client = Connect(load.Group);
        using var recorder = new Recorder(program.Folder, load.Group);
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            client, load.Group, new GroupConsumerOptions { Topics = [load.Topic], Queue = load == Load.Jobs, Parallel = 4 });
        await consumer.HandleAsync(async (message, cancellationToken) =>
        {
            // Long enough that a kill often interrupts a job.
            await Task.Delay(Random.Shared.Next(100), cancellationToken);
            if (Random.Shared.Next(FailingJobs) == 0)
            {
                throw new MessageFailedException("a failure that the next attempt does not repeat");
            }

            Observation job = Load.Observe(Observed.Done, load.Group, message);
            if (job.Number != lostJob)
            {
                recorder.Write(job);
            }
        });
    }
}
