using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Quotas;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Holds the Produce requests of one connection to its share of the token's publish rate. As in Kafka, a request is stored and its
/// response announces how long the next one waits. It never rejects a batch, because the next one could overtake the retry.
/// Not thread-safe.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="sendProbe">Sends the earlier responses, and the first byte of the next one.</param>
internal sealed class ProduceThrottle(ClientConnection connection, Func<Task> sendProbe)
{
    /// <summary>A raised quota, a producer that has finished, and a closed connection end a wait early.</summary>
    private const int PollMs = 250;

    private readonly RequestBacklog _backlog = new();
    private PublishMeter? _meter;

    public RateKey Key { get; private set; }

    public bool HasTimedOut { get; private set; }

    /// <summary>Returns <c>throttle_time_ms</c> for the request that was just charged.</summary>
    public int Promise() => _meter?.Promise(Key) ?? 0;

    /// <summary>Returns when the request may be stored, or this node is not the leader.</summary>
    /// <exception cref="IOException">The client has closed the connection, and will resend the request.</exception>
    /// <exception cref="KafkaException">The connection must be closed before the client times out.</exception>
    public async ValueTask WaitAsync(ProduceRequest request, KafkaCall call, KafkaCluster cluster)
    {
        if (call.Access.Caller.Grant is not { } grant)
        {
            return;
        }

        PublishMeter meter = call.Admission.Quotas.Usage.MeterOf(grant.Name);
        if (meter != _meter)
        {
            Disconnect();
            (_meter, Key) = (meter, meter.Connect(call.Client));
        }

        int bytes = meter.Quota is null
            ? 0
            : request.TopicData.Sum(topic => topic.PartitionData.Sum(data => data.Records?.Length ?? 0));
        if (meter.FindDelayMs(Key, bytes) > 0)
        {
            long suspended = call.Memory.Suspend();
            await HoldAsync(request, meter, bytes, cluster, call.Ended);
            call.Memory.Reserve(suspended);
        }
        else if (!_backlog.IsEmpty)
        {
            RequireOpen(request);
        }
    }

    /// <inheritdoc cref="RequestBacklog.NoteRead"/>
    public void NoteRead(int bytes) => _backlog.NoteRead(bytes);

    public void Disconnect() => _meter?.Disconnect(Key);

    private static bool MayDuplicate(ProduceRequest request) => request.Acks != 0
        && request.TopicData.Any(topic => topic.PartitionData.Any(data => RecordBatch.FindNumbers(data.Records ?? default) is null));

    private async Task HoldAsync(
        ProduceRequest request, PublishMeter meter, int bytes, KafkaCluster cluster, CancellationToken ended)
    {
        bool isInputFull = false;
        while (cluster.Leader.IsHere && meter.FindDelayMs(Key, bytes) is > 0 and var delayMs)
        {
            await Task.Delay(Math.Min(delayMs, PollMs), ended);
            RequireOpen(request);
            (long unread, isInputFull) = connection.MeasureInput();
            if (_backlog.IsOverdue(unread, isInputFull, request.TimeoutMs, Environment.TickCount64) && MayDuplicate(request))
            {
                // A client that times out can miss the response to a stored batch. This way it gets all, and resends the rest in order.
                HasTimedOut = true;
                throw new KafkaException(
                    KafkaError.RequestTimedOut,
                    "the producer has queued more than its share of the token's publish rate allows within request.timeout.ms, "
                        + "and must resend it; set enable.idempotence=true, or raise the quota");
            }
        }

        if (isInputFull && request.Acks != 0)
        {
            // A FIN would be stuck after the unread requests, but a closed socket resets the connection when it receives data.
            await sendProbe();
            await Task.Delay(2 * connection.MeasureRoundTripMs(), ended);
        }

        RequireOpen(request);
    }

    /// <summary>With acks=0, a client closes when it has sent everything, and never resends.</summary>
    private void RequireOpen(ProduceRequest request)
    {
        if (request.Acks != 0 && (connection.IsInputClosed || connection.IsGone()))
        {
            throw new IOException("the client closed the connection");
        }
    }
}
