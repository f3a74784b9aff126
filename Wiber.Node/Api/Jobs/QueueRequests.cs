using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>The state that the concurrent lease requests of one queue share.</summary>
internal sealed class QueueRequests(MessageBroker broker) : IDisposable
{
    /// <summary>Long polls that wake at every change of the queue. The others take over a slot when one ends.</summary>
    private const int WatchersMax = 16;

    public QueueDispatcher Dispatcher { get; } = new(broker);

    /// <summary>Held from reading an outlook until the command for it is queued.</summary>
    public SemaphoreSlim Proposing { get; } = new(1);

    public SemaphoreSlim Watchers { get; } = new(WatchersMax);

    /// <summary>The number of requests; guarded by the owner.</summary>
    public int Count { get; set; }

    public void Dispose()
    {
        Proposing.Dispose();
        Watchers.Dispose();
    }
}
