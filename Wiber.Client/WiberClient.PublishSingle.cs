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

    private Uri PreferredNode => _sender.Policy.Run(static policy => policy.Links.Preferred);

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
    /// publish <see cref="WiberApiException.Unacknowledged"/>. An ID that belongs to another payload is an
    /// <see cref="WiberErrorCodes.IdConflict"/>.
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
            : PublishCoreAsync(topic, message, acks, partition, queue: null, cancellationToken);

    private async Task<PublishAnswer> PublishCoreAsync(
        string topic, OutgoingMessage message, Acks? acks, int? partition, QueueRoute? queue, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (_options.Kafka is not null)
        {
            return (await PublishCoreAsync(topic, [message], acks, partition, queue, cancellationToken).ConfigureAwait(false))[0];
        }

        if (message.FirstTry is not null || (_options.CorrectTimestamps && IsToCorrect(message)))
        {
            IReadOnlyList<OutgoingMessage> corrected = await CorrectAsync([message], cancellationToken).ConfigureAwait(false);
            PublishAnswer resent = await SendNumberedAsync(
                corrected, partition, DescribeSingle(topic, corrected[0], acks, queue, first: null), ReadSingle, cancellationToken)
                .ConfigureAwait(false);
            return IdConflicts.Check(message, resent);
        }

        long start = _options.Time.NowMs();
        PublishWindow current = _window;
        bool isConcurrent = current.HasInFlight;
        (PublishWindow window, PublishIdentity identity) = current.TryOpen() is { } free
            ? (current, free)
            : await OpenWindowAsync([message], cancellationToken).ConfigureAwait(false);
        identity = identity with { Partition = partition };
        (Uri Node, Attempt Attempt)? first = null;
        try
        {
            PublishConnection? connection = _publishing?.Find(PreferredNode);
            if (connection is null && isConcurrent && _publishing?.FindOpening(PreferredNode) is { } opening)
            {
                // Each caller of a burst would otherwise open a connection for one message.
                await opening.WaitAtMost(Math.Min(Timing.StepMs, _options.CallTimeout.ToMs() / 4), Time, cancellationToken);
                connection = _publishing.Find(PreferredNode);
            }

            cancellationToken.ThrowIfCancellationRequested();
            var header = new PublishFrameRequest(0, acks, partition is not null, LeaderWaitMs: 0) { IsJob = queue is not null };
            if (connection is not null
                && acks is not (< Acks.Quorum or > Acks.None)
                && SingleMessage.TryEncode(topic, message, identity, s_single ??= new MessageBatchWriter())
                && connection.TryPublish(s_single, topic, header, start, cancellationToken) is { } trying)
            {
                ClientTelemetry.NoteServer(connection.Node);
                first = (connection.Node, await trying.ConfigureAwait(false));
            }
        }
        catch
        {
            window.Close(identity.Sequence);
            throw;
        }

        if (first?.Attempt.Published is { } published)
        {
            window.Close(identity.Sequence);
            return IdConflicts.Check(message, published);
        }

        // A publish connection accepts only the usual job. The queue's route decides about any other.
        first = queue is not null && first?.Attempt is { Outcome: AttemptOutcome.Refused, Error.Code: not WiberErrorCodes.QueueDeleted }
            ? null
            : first;

        // Only the route returns a result for the ID of a delayed message, which KeepFirst needs.
        first = first?.Attempt.Error?.Code == WiberErrorCodes.IdConflict ? null : first;
        PublishAnswer result = await SendOpenAsync(
            [message], window, identity, DescribeSingle(topic, message, acks, queue, first), ReadSingle, start, cancellationToken)
            .ConfigureAwait(false);
        return IdConflicts.Check(message, result);
    }

    private Func<PublishIdentity, ApiRequest> DescribeSingle(
        string topic, OutgoingMessage message, Acks? acks, QueueRoute? queue, (Uri Node, Attempt Attempt)? first) =>
        identity => ToMessages(topic, acks, queue, identity, PublishBody.Of(message), message.ExpectedOffset) with { First = first };

    private static PublishAnswer ReadSingle(Attempt answer) => answer.IdConflict is null
        ? Read(answer.Answer, WiberJsonContext.Default.PublishAnswer)
        : PublishAnswerReader.Read(answer.Answer)[0];
}
