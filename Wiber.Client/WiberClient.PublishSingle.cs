using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>For a single message, which is copied before anything is waited for.</summary>
    [ThreadStatic]
    private static MessageBatchWriter? s_single;

    /// <summary>
    /// Publishes a message, and completes when it is acknowledged. Retries within the call never create duplicates. A second
    /// call publishes a second message, unless the message has its own <see cref="OutgoingMessage.Id"/> or comes from
    /// <see cref="WiberApiException.Unacknowledged"/>.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="message">The message.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting, which is quorum by default.</param>
    /// <param name="partition">The partition, or null to let the node choose.</param>
    /// <param name="cancellationToken">
    /// The token to cancel the operation. The message might still be stored, so resending it is safe only if it has an ID.
    /// </param>
    /// <exception cref="WiberApiException">
    /// The message was rejected or was not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/>. To retry,
    /// publish <see cref="WiberApiException.Unacknowledged"/>.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The payload does not match its content type, a field is not valid Unicode, or the message was first sent to another
    /// partition.
    /// </exception>
    public Task<PublishAnswer> PublishAsync(
        string topic,
        OutgoingMessage message,
        Acks? acks = null,
        int? partition = null,
        CancellationToken cancellationToken = default) => ClientTelemetry.RecordsSend
            ? RecordPublishAsync(topic, message, acks, partition, cancellationToken)
            : PublishCoreAsync(topic, message, acks, partition, cancellationToken);

    private async Task<PublishAnswer> PublishCoreAsync(
        string topic, OutgoingMessage message, Acks? acks, int? partition, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (_options.Kafka is not null)
        {
            return (await PublishCoreAsync(topic, [message], acks, partition, cancellationToken).ConfigureAwait(false))[0];
        }

        BegunPublish? pipelined = TryBegin(topic, message, acks, partition, cancellationToken);
        if (pipelined is null && FindHandshake() is { } handshake)
        {
            await handshake.WaitAtMost(Timing.StepMs, _options.Time, cancellationToken);
            pipelined = TryBegin(topic, message, acks, partition, cancellationToken);
        }

        if (pipelined is not { } begun)
        {
            IReadOnlyList<OutgoingMessage> corrected = await CorrectAsync([message], cancellationToken).ConfigureAwait(false);
            PublishBody body = PublishBody.Of(corrected[0]);
            return await SendNumberedAsync(
                corrected,
                partition,
                identity => ToMessages(topic, acks, identity, body, message.ExpectedOffset),
                ReadSingle,
                cancellationToken).ConfigureAwait(false);
        }

        Attempt first = await begun.Trying.ConfigureAwait(false);
        if (first.Published is { } published)
        {
            begun.Window.Close(begun.Identity.Sequence);
            return published;
        }

        return await SendOpenAsync(
            [message],
            begun.Window,
            begun.Identity,
            identity => ToMessages(topic, acks, identity, PublishBody.Of(message)) with { First = (begun.Node, first) },
            ReadSingle,
            begun.Start,
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends a message over the connection for single ones, if there is one to the node that calls go to first; nothing was done if not.
    /// </summary>
    private BegunPublish? TryBegin(
        string topic, OutgoingMessage message, Acks? acks, int? partition, CancellationToken cancellationToken)
    {
        Uri node = _sender.Policy.Run(static policy => policy.Links.Preferred);
        PublishWindow window = _window;
        if (message.FirstTry is not null
            || message.ExpectedOffset is not null
            || acks is < Acks.Quorum or > Acks.None
            || cancellationToken.IsCancellationRequested
            || (_options.CorrectTimestamps && IsToCorrect(message))
            || _publishing?.Find(node) is not { } connection
            || window.TryOpen() is not { } opened)
        {
            return null;
        }

        PublishIdentity identity = opened with { Partition = partition };
        s_single ??= new MessageBatchWriter();
        if (SingleMessage.TryEncode(topic, message, identity, s_single)
            && connection.TryPublish(s_single, topic, acks, partition is not null, cancellationToken) is { } trying)
        {
            return new BegunPublish(trying, node, window, identity, _options.Time.NowMs());
        }

        window.Close(identity.Sequence);
        return null;
    }

    /// <summary>
    /// Returns the opening of a publish connection that is worth a short wait: each concurrent caller would otherwise pay for a TLS
    /// handshake to send one message. A caller with a deadline does not wait.
    /// </summary>
    private Task? FindHandshake() =>
        _options.Deadline is null && _window.HasInFlight
        && _sender.Policy.Run(static policy => policy.Links.Preferred) is { Scheme: "https" } node
            ? _publishing?.FindOpening(node)
            : null;

    private static PublishAnswer ReadSingle(Attempt answer) => Read(answer.Answer, WiberJsonContext.Default.PublishAnswer);

    /// <summary>A message that is on its way.</summary>
    /// <param name="Trying">The first attempt.</param>
    /// <param name="Node">Where it went.</param>
    /// <param name="Window">Where its number is open.</param>
    /// <param name="Identity">Its number.</param>
    /// <param name="Start">When the call began.</param>
    private readonly record struct BegunPublish(
        ValueTask<Attempt> Trying, Uri Node, PublishWindow Window, PublishIdentity Identity, long Start);
}
