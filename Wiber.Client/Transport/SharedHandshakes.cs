using System.Net;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>
/// The queue of TLS handshakes that all clients of a process share, per endpoint. Hundreds of concurrent handshakes would fill the
/// thread pool, and all time out together.
/// </summary>
internal sealed class SharedHandshakes(SemaphoreSlim slots)
{
    public static readonly int SlotsMax = Math.Min(4 * Environment.ProcessorCount, NodeLink.HandshakesMax);

    private static readonly Dictionary<EndPoint, SharedHandshakes> Queues = [];

    private int _users;
    private int _successes;

    /// <summary>Runs a handshake in its turn. Until then, calls <paramref name="advanced"/> at intervals while others succeed.</summary>
    public static async Task RunAsync(
        EndPoint endpoint, Func<Task> begin, Action advanced, TimeProvider time, CancellationToken cancellationToken)
    {
        SharedHandshakes queue;
        lock (Queues)
        {
            queue = Queues[endpoint] = Queues.GetValueOrDefault(endpoint) ?? new SharedHandshakes(new SemaphoreSlim(SlotsMax));
            queue._users++;
        }

        try
        {
            await queue.WaitAsync(advanced, time, cancellationToken).ConfigureAwait(false);
            await queue.RunInSlotAsync(begin, time).ConfigureAwait(false);
        }
        finally
        {
            lock (Queues)
            {
                if (--queue._users == 0)
                {
                    Queues.Remove(endpoint);
                }
            }
        }
    }

    private async Task WaitAsync(Action advanced, TimeProvider time, CancellationToken cancellationToken)
    {
        Task turn = slots.WaitAsync(cancellationToken);
        while (!turn.IsCompleted)
        {
            int before = Volatile.Read(ref _successes);
            await turn.WaitAtMost(Timing.StepMs, time, CancellationToken.None);
            if (Volatile.Read(ref _successes) != before)
            {
                advanced();
            }
        }

        await turn.ConfigureAwait(false);
    }

    /// <summary>A handshake that hangs continues without its slot, because a load balancer may have other, healthy nodes.</summary>
    private async Task RunInSlotAsync(Func<Task> begin, TimeProvider time)
    {
        Task handshake;
        try
        {
            handshake = begin();
            await handshake.WaitAtMost(Timing.HandshakeMs, time, CancellationToken.None);
            Interlocked.Add(ref _successes, handshake.IsCompletedSuccessfully ? 1 : 0);
        }
        finally
        {
            slots.Release();
        }

        await handshake.ConfigureAwait(false);
    }
}
