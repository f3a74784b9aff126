using Wiber.Benchmarks.Load;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Lifecycle;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Testing;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>A topic of one partition, through Wiber.Client.</summary>
/// <param name="cluster">Where it is.</param>
/// <param name="client">A client of its own.</param>
/// <param name="publisher">How single messages are published.</param>
/// <param name="leader">The node that leads it at first.</param>
/// <param name="name">Its name.</param>
internal sealed class WiberTopic(
    WiberCluster cluster, WiberClient client, IMessagePublisher publisher, Uri leader, string name)
    : IBenchmarkTopic, IJobQueue, IConsumedTopic
{
    private const int BatchMessagesMax = 1024;
    private const int RequestsMax = 4;
    private const int FetchBytes = 4 << 20;

    private static readonly TimeSpan ArchiveTimeout = TimeSpan.FromMinutes(10);

    private readonly TopicPublisher _steadily = new(client, name, new TopicPublisherOptions { Acks = Acks.Quorum });

    public bool ArchivesAfterFill { get; init; }

    public Task<bool> PublishAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken) =>
        publisher.PublishAsync(payload, cancellationToken);

    public async Task<bool> PublishSteadilyAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        try
        {
            await _steadily.PublishAsync(new OutgoingMessage { Payload = payload }, cancellationToken);
            return true;
        }
        catch (WiberApiException error)
        {
            PublishFailures.Record($"{error.Code}: {error.Message}");
            return false;
        }
    }

    public Task PublishAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, RequestsMax).Select(_ => PublishBatchesAsync(queue, payloadBytes, cancellationToken)));

    public async Task FillAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken)
    {
        await PublishAsync(queue, payloadBytes, cancellationToken);
        if (ArchivesAfterFill)
        {
            IReadOnlyList<NodeReclaim> nodes = await new SpaceReclaim(client, _ => { }).RunAsync(ArchiveTimeout, cancellationToken);
            if (nodes.FirstOrDefault(node => node.Outcome != NodeReclaim.Reclaimed) is { } failed)
            {
                throw new InvalidOperationException($"{failed.Node} did not archive the messages: {failed.Problem}");
            }
        }
    }

    public async Task ReadAllAsync(Action<ReadOnlySpan<byte>> read, CancellationToken cancellationToken)
    {
        await foreach (FetchedBatch batch in client.ReadBatchesAsync(name, 0, bytesMax: FetchBytes, cancellationToken: cancellationToken))
        {
            foreach (FetchedMessageView message in batch)
            {
                read(message.Message.Payload);
            }
        }
    }

    public async Task<long?> CountAllAsync(CancellationToken cancellationToken) =>
        await new CountingReader(leader, name).CountAsync(cancellationToken);

    public Task WorkAsync(int parallel, Func<ReadOnlyMemory<byte>, Task> handle, CancellationToken stop) =>
        HandleAsync(new() { Topics = [name], Queue = true, Parallel = parallel }, handle, stop);

    public Task ConsumeAsync(Action<ReadOnlyMemory<byte>> handle, CancellationToken stop) => HandleAsync(
        new() { Topics = [name] },
        payload =>
        {
            handle(payload);
            return Task.CompletedTask;
        },
        stop);

    private async Task HandleAsync(GroupConsumerOptions options, Func<ReadOnlyMemory<byte>, Task> handle, CancellationToken stop)
    {
        using WiberClient own = cluster.CreateClient(leader);

        if (options.Queue)
        {
            await own.EnsureQueueAsync(name);
        }

        await using GroupConsumer worker = await GroupConsumer.JoinAsync(own, name, options, stop);
        try
        {
            await worker.HandleUntilAsync((message, _) => handle(message.GetBytes()), stop, CancellationToken.None);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The jobs in flight have finished.
        }
    }

    public async Task<long> CountWaitingAsync(CancellationToken cancellationToken)
    {
        using WiberClient ofLeader = cluster.CreateClient(leader);
        return (await ofLeader.GetGroupAsync(name, cancellationToken)).Lag;
    }

    public Task<int> FindLeaderPidAsync(CancellationToken cancellationToken) => cluster.FindLeaderPidAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _steadily.DisposeAsync();
        publisher.Dispose();
        client.Dispose();
    }

    private async Task PublishBatchesAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken)
    {
        // Each message keeps its buffer; only the numbers in them change from batch to batch.
        byte[][] payloads = [.. Enumerable.Range(0, BatchMessagesMax).Select(_ => Payload.Create(payloadBytes))];
        OutgoingMessage[] messages = [.. payloads.Select(payload => new OutgoingMessage { Payload = payload })];
        while (await queue.TakeAsync(BatchMessagesMax, cancellationToken) is { } run)
        {
            for (int i = 0; i < run.Count; i++)
            {
                Payload.Stamp(payloads[i], run.First + i);
            }

            try
            {
                await client.PublishBatchAsync(
                    name, 0, new ArraySegment<OutgoingMessage>(messages, 0, run.Count), Acks.Quorum, cancellationToken);
                queue.Acknowledge(run.First, run.Count);
            }
            catch (WiberApiException error)
            {
                PublishFailures.Record($"{error.Code}: {error.Message}", run.Count);
                queue.Fail(run.First, run.Count);
            }
        }
    }
}
