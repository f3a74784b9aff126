using Wiber.Client.Api;
using Wiber.Client.Telemetry;

namespace Wiber.Client;

// In the public methods, these lambdas would allocate their closures even without a listener.
public sealed partial class WiberClient
{
    private Task<PublishAnswer> RecordPublishAsync(
        string topic, OutgoingMessage message, Acks? acks, int? partition, CancellationToken cancellationToken) =>
        ClientTelemetry.SendAsync(topic, [message], traced => PublishCoreAsync(topic, traced[0], acks, partition, queue: null, cancellationToken));

    private Task<IReadOnlyList<PublishAnswer>> RecordPublishAsync(
        string topic, IReadOnlyList<OutgoingMessage> messages, Acks? acks, int? partition, CancellationToken cancellationToken) =>
        ClientTelemetry.SendAsync(topic, messages, traced => PublishCoreAsync(topic, traced, acks, partition, queue: null, cancellationToken));

    private Task<BatchPublishAnswer> SendBatchAsync(
        string topic, int partition, IReadOnlyList<OutgoingMessage> messages, Acks? acks, Dictionary<string, string>? headers,
        CancellationToken cancellationToken) => ClientTelemetry.RecordsSend
            ? ClientTelemetry.SendAsync(topic, messages, traced => PublishBatchCoreAsync(topic, partition, traced, acks, headers, cancellationToken))
            : PublishBatchCoreAsync(topic, partition, messages, acks, headers, cancellationToken);
}
