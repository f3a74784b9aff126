using System.Net;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// A place in the queue of TLS handshakes that all clients of a process share, per endpoint. Hundreds of concurrent handshakes would
/// fill the thread pool, and all time out together.
/// </summary>
internal sealed class HandshakeSlot : IDisposable
{
    public static readonly int SlotsMax = Math.Min(4 * Environment.ProcessorCount, NodeLink.HandshakesMax);

    private static readonly Dictionary<EndPoint, SharedQueue> Queues = [];

    private readonly EndPoint _endpoint;
    private readonly SharedQueue _queue;
    private bool _isHeld;

    public HandshakeSlot(EndPoint endpoint)
    {
        lock (Queues)
        {
            _endpoint = endpoint;
            _queue = Queues[endpoint] = Queues.GetValueOrDefault(endpoint) ?? new SharedQueue(new SemaphoreSlim(SlotsMax));
            _queue.Users++;
        }
    }

    /// <summary>Waits for the slot, and calls <paramref name="advanced"/> at intervals in which other handshakes have succeeded.</summary>
    public async Task WaitAsync(TimeProvider time, Action advanced, CancellationToken cancellationToken)
    {
        Task turn = _queue.Slots.WaitAsync(cancellationToken);
        while (!turn.IsCompleted)
        {
            HandshakeSlot? before = _queue.LastSuccess;
            await turn.WaitAsync(TimeSpan.FromMilliseconds(Timing.StepMs), time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_queue.LastSuccess != before)
            {
                advanced();
            }
        }

        await turn.ConfigureAwait(false);
        _isHeld = true;
    }

    public void NoteSuccess() => _queue.LastSuccess = this;

    public void Dispose()
    {
        lock (Queues)
        {
            if (--_queue.Users == 0)
            {
                Queues.Remove(_endpoint);
            }
            else if (_isHeld)
            {
                _queue.Slots.Release();
            }
        }
    }

    private sealed record SharedQueue(SemaphoreSlim Slots)
    {
        public int Users { get; set; }

        public HandshakeSlot? LastSuccess { get; set; }
    }
}
