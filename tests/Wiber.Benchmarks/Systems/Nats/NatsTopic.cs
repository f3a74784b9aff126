using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Wiber.Benchmarks.Load;

namespace Wiber.Benchmarks.Systems.Nats;

/// <summary>A stream, through the official client.</summary>
internal sealed class NatsTopic : IBenchmarkTopic, IConsumedTopic
{
    private const int RunMessagesMax = 256;

    /// <summary>Reads are faster than with the client's 1,000.</summary>
    private static readonly NatsJSConsumeOpts ReadAhead = new() { MaxMsgs = 10_000 };

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    private readonly NatsCluster _cluster;
    private readonly string _name;
    private readonly string _subject;
    private readonly NatsClient _client;
    private readonly INatsJSContext _jetStream;

    /// <summary>With the client's own timeout: who has thousands of messages outstanding waits for each.</summary>
    private readonly INatsJSContext _pipeline;

    public NatsTopic(NatsCluster cluster, string name, int server)
    {
        _cluster = cluster;
        _name = name;
        _subject = $"bench.{name}";
        _client = cluster.CreateClient(server);
        _jetStream = _client.CreateJetStreamContext();
        _pipeline = _client.CreateJetStreamContext(new NatsJSOpts(NatsOpts.Default));
    }

    /// <summary>Makes the stream as soon as the cluster can, and a client that connects to its leader.</summary>
    public static async Task<NatsTopic> CreateAsync(NatsCluster cluster, string name, CancellationToken cancellationToken)
    {
        await using var first = new NatsTopic(cluster, name, server: 0);
        await first.CreateStreamAsync(cancellationToken);
        string leader = await first.WaitForLeaderAsync(isWhole: false, cancellationToken);
        return new NatsTopic(cluster, name, NatsCluster.IndexOf(leader));
    }

    public Task<bool> PublishAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken) =>
        PublishAsync(_jetStream, payload, cancellationToken);

    public async Task PublishAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken)
    {
        byte[] template = Payload.Create(payloadBytes);
        while (await queue.TakeAsync(RunMessagesMax, cancellationToken) is { } run)
        {
            for (long number = run.First; number < run.First + run.Count; number++)
            {
                _ = PublishAsync(queue, new MessageRun(number, 1), Payload.Copy(template, number), cancellationToken);
            }
        }

        await queue.DrainAsync(DrainTimeout, cancellationToken);
    }

    public async Task FillAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken)
    {
        // The leader alone serves readers, and stores faster without followers. It stays the leader.
        await _jetStream.UpdateStreamAsync(Configure(replicas: 1), cancellationToken);
        byte[] payload = Payload.Create(payloadBytes);
        while (await queue.TakeAsync(RunMessagesMax, cancellationToken) is { } run)
        {
            // Messages of a connection are stored in their order: the answer to the last one stands for all.
            for (long number = run.First; number < run.First + run.Count - 1; number++)
            {
                Payload.Stamp(payload, number);
                await _client.PublishAsync(_subject, (ReadOnlyMemory<byte>)payload, cancellationToken: cancellationToken);
            }

            _ = PublishAsync(queue, run, Payload.Copy(payload, run.First + run.Count - 1), cancellationToken);
        }

        await queue.DrainAsync(DrainTimeout, cancellationToken);
    }

    public async Task ReadAllAsync(Action<ReadOnlySpan<byte>> read, CancellationToken cancellationToken)
    {
        // The consumer can be placed on any replica, and one that has just restarted lacks messages.
        StreamInfo? info = null;
        await Deadline.WaitUntilAsync(
            async () => (info = await TryGetInfoAsync(cancellationToken)) is not null
                && (info.Config.NumReplicas == 1 || info.Cluster?.Replicas?.All(replica => replica.Current) == true),
            "the state of the stream",
            cancellationToken);
        long left = info!.State.Messages;
        if (left == 0)
        {
            return;
        }

        INatsJSConsumer consumer = await _jetStream.CreateOrderedConsumerAsync(_name, cancellationToken: cancellationToken);
        await foreach (INatsJSMsg<byte[]> message in consumer.ConsumeAsync<byte[]>(null, ReadAhead, cancellationToken))
        {
            read(message.Data);
            if (--left == 0)
            {
                break;
            }
        }
    }

    public async Task ConsumeAsync(Action<ReadOnlyMemory<byte>> handle, CancellationToken stop)
    {
        await using NatsClient own = _cluster.CreateClient(NatsCluster.IndexOf(await WaitForLeaderAsync(isWhole: false, stop)));
        INatsJSConsumer consumer =
            await own.CreateJetStreamContext(new NatsJSOpts(NatsOpts.Default)).CreateOrUpdateConsumerAsync(_name, new(_name), stop);
        try
        {
            await foreach (INatsJSMsg<byte[]> message in consumer.ConsumeAsync<byte[]>(cancellationToken: stop))
            {
                handle(message.Data);
                await message.AckAsync(cancellationToken: stop);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The workload has ended.
        }
    }

    public async Task<int> FindLeaderPidAsync(CancellationToken cancellationToken) =>
        _cluster.PidOf(await WaitForLeaderAsync(isWhole: true, cancellationToken));

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private async Task<bool> PublishAsync(
        INatsJSContext jetStream, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        try
        {
            NatsResult<PubAckResponse> answer =
                await jetStream.TryPublishAsync(_subject, payload, cancellationToken: cancellationToken);
            if (answer.Success && answer.Value.IsSuccess())
            {
                return true;
            }

            PublishFailures.Record(answer.Success ? $"{answer.Value.Error?.Description}" : answer.Error.Message);
            return false;
        }
        catch (TimeoutException error)
        {
            PublishFailures.Record(error.Message);
            return false;
        }
    }

    /// <summary>Publishes a message, and tells the queue of the run that its answer stands for.</summary>
    private async Task PublishAsync(PublishQueue queue, MessageRun run, byte[] payload, CancellationToken cancellationToken)
    {
        if (await PublishAsync(_pipeline, payload, cancellationToken))
        {
            queue.Acknowledge(run.First, run.Count);
        }
        else
        {
            queue.Fail(run.First, run.Count);
        }
    }

    private StreamConfig Configure(int replicas) => new(_name, [_subject]) { NumReplicas = replicas };

    private Task CreateStreamAsync(CancellationToken cancellationToken)
    {
        StreamConfig stream = Configure(NatsCluster.ServerCount);
        return Deadline.WaitUntilAsync(
            async () =>
            {
                try
                {
                    await _jetStream.CreateStreamAsync(stream, cancellationToken);
                    return true;
                }
                catch (NatsException)
                {
                    // Not yet.
                    return false;
                }
            },
            "the stream to be made",
            cancellationToken);
    }

    /// <summary>Waits until the stream has a leader, and if it is to be whole until all its replicas are up to date.</summary>
    private async Task<string> WaitForLeaderAsync(bool isWhole, CancellationToken cancellationToken)
    {
        string? leader = null;
        await Deadline.WaitUntilAsync(
            async () =>
            {
                ClusterInfo? state = (await TryGetInfoAsync(cancellationToken))?.Cluster;
                leader = state?.Leader;
                return leader is not null
                    && (!isWhole || state!.Replicas?.Count(replica => replica.Current) == NatsCluster.ServerCount - 1);
            },
            "the leader of the stream",
            cancellationToken);
        return leader!;
    }

    /// <summary>What the servers know of the stream; null if none answers.</summary>
    private async Task<StreamInfo?> TryGetInfoAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await _jetStream.GetStreamAsync(_name, cancellationToken: cancellationToken)).Info;
        }
        catch (NatsException)
        {
            return null;
        }
    }
}
