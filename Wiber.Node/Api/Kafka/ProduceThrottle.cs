using System.Buffers;
using System.IO.Pipelines;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Holds the Produce requests of one connection to its share of the token's publish rate. As in Kafka, a request is stored and its
/// response announces how long the next one waits. It never rejects a batch, because the next one could overtake the retry.
/// Not thread-safe.
/// </summary>
/// <remarks><c>sendProbe</c> sends the earlier responses, and the first byte of the next one.</remarks>
internal sealed class ProduceThrottle(
    ClientConnection connection, ReplicaLoop loop, AdmissionControl admission, NodeLimits limits, Func<Task> sendProbe)
{
    /// <summary>A raised quota, a producer that has finished, and a closed connection end a wait early.</summary>
    private const int PollMs = 250;

    private readonly RequestBacklog _backlog = new();
    private PublishMeter? _meter;
    private MemoryUse? _memory;

    // The next request has had its turn before it was read.
    private bool _isAdmitted;
    private bool _hasWaitedUnread;

    public RateKey Key { get; private set; }

    public bool HasTimedOut { get; private set; }

    private bool IsClosed => connection.IsInputClosed || connection.IsGone();

    /// <summary>Returns <c>throttle_time_ms</c> for the request that was just charged.</summary>
    public int Promise() => _meter?.Promise(Key) ?? 0;

    /// <summary>
    /// Returns when the next request may be read. A Produce request is read before its turn only if there is memory for it to wait in.
    /// </summary>
    public async ValueTask WaitToReadAsync(string? owner, KafkaClient client, CancellationTokenSource idle, CancellationToken ended)
    {
        _memory?.Dispose();
        (_memory, _isAdmitted, _hasWaitedUnread) = (null, false, false);
        connection.ResumeInput();
        if (owner is null || await PeekProduceBytesAsync(idle.Token) is not { } bytes
            || admission.Quotas.Usage.MeterOf(owner).Quota is null)
        {
            return;
        }

        Connect(owner, client);
        FairMemory memory = limits.ThrottledBytes;
        while (!memory.HasRoom(owner) && !IsClosed)
        {
            // Equal debts end together, and reading all those requests at once would reach the memory limit.
            int delayMs = limits.RequestBytes.Used > limits.RequestBytes.Max / 4 * 3 ? PollMs : FindDelayMs(bytes);
            if (delayMs == 0)
            {
                _isAdmitted = true;
                break;
            }

            connection.PauseInput();
            _hasWaitedUnread = true;
            idle.CancelAfter(limits.KafkaIdleTimeout);
            await Task.Delay(delayMs, ended);
        }

        _memory = _isAdmitted ? null : memory.Hold(owner, bytes + ClientSocket.InputBytesMax);
        connection.ResumeInput();
    }

    /// <summary>Returns when the request may be stored, or this node is not the leader.</summary>
    /// <exception cref="IOException">The client has closed the connection, and will resend the request.</exception>
    /// <exception cref="KafkaException">The connection must be closed before the client times out.</exception>
    public async ValueTask WaitAsync(ProduceRequest request, KafkaCall call)
    {
        Connect(call.Access.Caller.Grant?.Name, call.Client);
        int bytes = _meter?.Quota is null
            ? 0
            : request.TopicData.Sum(topic => topic.PartitionData.Sum(data => data.Records?.Length ?? 0));
        if (_hasWaitedUnread || FindDelayMs(bytes) > 0)
        {
            await HoldAsync(request, bytes, call.Ended);
        }
        else if (!_backlog.IsEmpty)
        {
            RequireOpen(request);
        }
    }

    /// <inheritdoc cref="RequestBacklog.NoteRead"/>
    public void NoteRead(int bytes)
    {
        _backlog.NoteRead(bytes);
        if (_isAdmitted)
        {
            // There is no memory for the requests after it.
            connection.PauseInput();
        }
    }

    public void Disconnect()
    {
        _meter?.Disconnect(Key);
        _memory?.Dispose();
        _memory = null;
    }

    private static bool MayDuplicate(ProduceRequest request) => request.Acks != 0
        && request.TopicData.Any(topic => topic.PartitionData.Any(data => RecordBatch.FindNumbers(data.Records ?? default) is null));

    private void Connect(string? owner, KafkaClient client)
    {
        if (owner is not null && admission.Quotas.Usage.MeterOf(owner) is var meter && meter != _meter)
        {
            Disconnect();
            (_meter, Key) = (meter, meter.Connect(client));
        }
    }

    private int FindDelayMs(int bytes) =>
        !_isAdmitted && _meter?.FindDelayMs(Key, bytes) is > 0 and int delayMs && loop.Status.Role == Role.Leader
            ? Math.Min(delayMs, PollMs)
            : 0;

    /// <summary>The size of the next request, or null if it is not a Produce request.</summary>
    private async ValueTask<int?> PeekProduceBytesAsync(CancellationToken idle)
    {
        ReadResult read = await connection.Input.ReadAtLeastAsync(sizeof(int) + sizeof(short), idle);
        var header = new SequenceReader<byte>(read.Buffer);
        bool isProduce = header.TryReadBigEndian(out int bytes) && header.TryReadBigEndian(out short key) && key == ProduceRequest.ApiKey;
        connection.Input.AdvanceTo(read.Buffer.Start);
        return isProduce && bytes is > 0 and <= KafkaRequestReader.BytesMax ? bytes : null;
    }

    private async Task HoldAsync(ProduceRequest request, int bytes, CancellationToken ended)
    {
        bool isInputFull = _hasWaitedUnread;
        while (FindDelayMs(bytes) is > 0 and var delayMs)
        {
            await Task.Delay(delayMs, ended);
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
        if (request.Acks != 0 && IsClosed)
        {
            throw new IOException("the client closed the connection");
        }
    }
}
