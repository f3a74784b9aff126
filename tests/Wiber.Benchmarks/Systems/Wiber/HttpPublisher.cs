using System.Collections.Concurrent;
using System.Net.Sockets;
using Wiber.Benchmarks.Load;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Publishes by POSTs of JSON, on a connection for each producer.</summary>
internal sealed class HttpPublisher(Uri leader, string topic) : IMessagePublisher
{
    private readonly ConcurrentBag<PublishConnection> _idle = [];

    public async Task<bool> PublishAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        PublishConnection? connection = null;
        try
        {
            connection = _idle.TryTake(out PublishConnection? open)
                ? open
                : await PublishConnection.OpenAsync(leader, topic, cancellationToken);
            bool isAcknowledged = await connection.PublishAsync(payload, cancellationToken);
            _idle.Add(connection);
            if (!isAcknowledged)
            {
                PublishFailures.Record("the response has an error status");
            }

            return isAcknowledged;
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            PublishFailures.Record(error.Message);
            connection?.Dispose();
            return false;
        }
    }

    public void Dispose()
    {
        foreach (PublishConnection connection in _idle)
        {
            connection.Dispose();
        }
    }
}
