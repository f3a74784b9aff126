using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Wiber.Benchmarks.Systems.RabbitMq;

/// <summary>A consumer that sends a manual acknowledgement for each job.</summary>
internal static class RabbitMqWorker
{
    public const ushort Prefetch = 1024;

    /// <summary>Runs jobs one after another, which is the client's fastest way for jobs that do not wait.</summary>
    public static async Task RunAsync(
        IConnection connection, string queue, Func<ReadOnlyMemory<byte>, Task> handle, CancellationToken stop)
    {
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: stop);
        var consumer = new AsyncEventingBasicConsumer(channel);
        var unregistered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await handle(delivery.Body);
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false, CancellationToken.None);
        };
        consumer.UnregisteredAsync += (_, _) =>
        {
            unregistered.TrySetResult();
            return Task.CompletedTask;
        };
        await channel.BasicQosAsync(0, Prefetch, global: false, stop);
        string tag = await channel.BasicConsumeAsync(queue, autoAck: false, consumer, stop);
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The event follows the last delivery, so all acknowledgements precede the close.
        await channel.BasicCancelAsync(tag, cancellationToken: CancellationToken.None);
        await unregistered.Task;
        await channel.CloseAsync(CancellationToken.None);
    }
}
