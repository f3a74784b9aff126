using Wiber.Benchmarks.Load;
using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Publishes with Wiber.Client, which all producers share.</summary>
internal sealed class ClientPublisher(WiberClient client, string topic) : IMessagePublisher
{
    public async Task<bool> PublishAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        try
        {
            await client.PublishAsync(
                topic, new OutgoingMessage { Payload = payload }, Acks.Quorum, cancellationToken: cancellationToken);
            return true;
        }
        catch (WiberApiException error)
        {
            PublishFailures.Record($"{error.Code}: {error.Message}");
            return false;
        }
    }

    public void Dispose()
    {
        // The client belongs to the topic.
    }
}
