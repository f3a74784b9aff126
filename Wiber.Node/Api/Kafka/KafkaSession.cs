using System.Buffers.Binary;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Sasl;
using Wiber.Node.Api.Problems;
using Wiber.Node.Replica;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// A connection of a Kafka client. It is answered in the order in which it asks, as the protocol wants it. What it publishes is proposed
/// without waiting for the answers before.
/// </summary>
/// <remarks>
/// The protocol has no general error. A request that cannot be read, or was not announced, ends the connection, and the log says why.
/// </remarks>
internal sealed class KafkaSession : ClientSession
{
    /// <summary>The remedy for a client that has not logged in.</summary>
    public const string HowToLogIn =
        "set security.protocol to sasl_plaintext or sasl_ssl, sasl.mechanism to PLAIN, and an API token as the password";

    /// <summary>Requests that were taken and are not answered; then no more are taken. Clients have 5 on their way.</summary>
    private const int OpenMax = 64;

    /// <summary>
    /// No more requests are read while this many bytes await a response. Without idempotence, librdkafka sends all that it has, and
    /// on slow peer links every other write in the cluster would wait for that.
    /// </summary>
    private const int OpenBytesMax = 2 * 1024 * 1024;

    /// <summary>What a connection keeps to write its answers; larger ones have memory of their own.</summary>
    private const int KeptBytesMax = 64 * 1024;

    /// <summary>An answer leaves in pieces of so many bytes, each one block of memory that is sent by one call.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>Records of this length are not copied into the answer, but sent from where they are.</summary>
    private const int ReferredBytesMin = 4 * 1024;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly KafkaRouter _router;
    private readonly KafkaEviction _eviction;
    private readonly KafkaRequestReader _input;
    private readonly ProducerRuns _runs = new();
    private readonly SaslLogin _login;
    private readonly ProduceThrottle _throttle;
    private readonly string _host;
    private readonly ClientRecord? _client;
    private readonly ILogger _logger;
    private readonly Action<string> _close;
    private readonly Queue<(Task Response, int Bytes)> _open = new();
    private KafkaWriter _writer = NewWriter();
    private Task _answered = Task.CompletedTask;
    private Task? _evictionWatch;
    private KafkaClient? _sender;
    private int _openBytes;
    private bool _hasSentProbe;

    public KafkaSession(
        ClientConnection connection, SessionServices node, ReplicaLoop loop, KafkaRouter router, KafkaEviction eviction, ILogger logger)
        : base(connection, node, HowToLogIn)
    {
        Access.FollowsRights = true;
        _router = router;
        _eviction = eviction;
        _logger = logger;
        _close = Close;
        _throttle = new ProduceThrottle(connection, loop, node.Admission, node.Limits, SendProbeAsync);
        _client = connection.Client;
        _login = new SaslLogin(node.Tokens, Access, node.Admission.Audit);
        _host = (connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "";
        _input = new KafkaRequestReader(connection.Input, RequestTimeout, node.Limits.RequestBytes, Access);
    }

    protected override async Task AnswerAllAsync()
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(Ended);
        idle.CancelAfter(Node.Limits.KafkaIdleTimeout);
        while (await _input.ReadAsync(idle.Token) is { } request)
        {
            // A client that waits for a response is not idle.
            idle.CancelAfter(Timeout.InfiniteTimeSpan);
            if (request.Fault is { } fault)
            {
                LogEnd(fault);
                break;
            }

            await Node.Faults.DelayAsync(CancellationToken.None);
            if (!await (_login.ExpectsBareMessage ? TryLogInAsync(request) : TryTakeAsync(request)))
            {
                break;
            }

            idle.CancelAfter(Node.Limits.KafkaIdleTimeout);
            if (!Access.IsOpen)
            {
                // A login in flight decides which rate applies to the next request.
                await _answered;
            }

            await _throttle.WaitToReadAsync(Access.Caller.Grant?.Name, _sender!, idle, Ended);
        }

        await _answered;
        if (_throttle.HasTimedOut)
        {
            // Closing with unread requests resets the connection, which could discard the last response.
            await Task.Delay(TimeSpan.FromSeconds(1), Ended);
        }
    }

    /// <summary>The router of a rejected connection is that of <see cref="KafkaRejection"/>.</summary>
    protected override Task ReportRejectionAsync(AccountRejection rejection) => AnswerAllAsync();

    protected override Task LeaveAsync()
    {
        _throttle.Disconnect();
        return _evictionWatch ?? Task.CompletedTask;
    }

    /// <summary>A response begins with its size, whose first byte is 0 below 16 MiB.</summary>
    private async Task SendProbeAsync()
    {
        await _answered;
        await Connection.WriteAsync<ReadOnlyMemory<byte>>([new byte[1]], WritePiece, Ended);
        _hasSentProbe = true;
    }

    /// <summary>
    /// Handles a SASL message after SaslHandshake v0, which can report a failure only by closing the connection.
    /// </summary>
    private async Task<bool> TryLogInAsync(KafkaRequest message)
    {
        try
        {
            await _answered;
            SaslAuthenticateResponse response = await _login.AuthenticateAsync(message.Bytes, Ended);
            if (response.ErrorCode != (short)KafkaError.None)
            {
                return false;
            }

            byte[] frame = [.. new byte[sizeof(int)], .. response.AuthBytes.Span];
            BinaryPrimitives.WriteInt32BigEndian(frame, response.AuthBytes.Length);
            await Connection.WriteAsync<ReadOnlyMemory<byte>>([frame], WritePiece, Ended);
            return true;
        }
        catch (ProblemException)
        {
            // The audit log has the cause.
            return false;
        }
        finally
        {
            message.Dispose();
        }
    }

    /// <summary>Takes a request; false if the connection cannot go on behind it.</summary>
    private async Task<bool> TryTakeAsync(KafkaRequest request)
    {
        long started = Stopwatch.GetTimestamp();
        KafkaCall? call = null;
        try
        {
            (KafkaRequestHeader header, KafkaApi? api, ReadOnlyMemory<byte> body) = Read(request);
            if (api is null)
            {
                return false;
            }

            if (_evictionWatch is null && KafkaEviction.IsClosedAfter(header))
            {
                if (await _eviction.MustCloseAsync())
                {
                    Disconnect();
                    return false;
                }

                _evictionWatch = _eviction.WatchAsync(Disconnect, Ended);
            }

            _client?.Name = header.ClientId;
            _sender = new KafkaClient(header.ClientId ?? "", _host);
            call = new KafkaCall(_sender, header.ApiVersion, Access, _runs, Ended)
            {
                Admission = Node.Admission,
                Login = _login,
                Throttle = _throttle,
                Close = _close,
                Action = api.Action,
                Memory = new KafkaMemory(Node.Limits, Access.Caller.Grant?.Name),
            };
            call.Memory.Reserve(request.Bytes.Length);
            _throttle.NoteRead(sizeof(int) + request.Bytes.Length);
            while (_open.TryPeek(out (Task Response, int Bytes) oldest)
                && (oldest.Response.IsCompleted || !api.IsPipelined || _open.Count >= OpenMax || _openBytes >= OpenBytesMax))
            {
                await oldest.Response;
                _openBytes -= _open.Dequeue().Bytes;
            }

            int bytes = request.Bytes.Length;
            Task<KafkaAnswer?> answer = await api.BeginAsync(body, call);
            call.Request = request;
            _answered = AnswerBehindAsync(_answered, answer, header, call, new Metered(api.Meter, started));
            _open.Enqueue((_answered, bytes));
            _openBytes += bytes;
            (call, request) = (null, KafkaRequest.None);
            return true;
        }
        catch (ProblemException exception) when (!Access.IsOpen)
        {
            Node.Admission.Audit.RejectedLogin(Access.Origin, exception.Message);
            return false;
        }
        catch (Exception exception) when (exception is KafkaFormatException or KafkaException or ProblemException)
        {
            LogEnd(exception.Message);
            return false;
        }
        finally
        {
            // What is being answered was handed over.
            call?.Dispose();
            request.Dispose();
        }
    }

    private void Close(string problem)
    {
        LogEnd(problem);
        Disconnect();
    }

    private void LogEnd(string problem) =>
        _logger.LogWarning("closed a connection from {Host} on the Kafka port: {Problem}", _host, problem);

    private (KafkaRequestHeader Header, KafkaApi? Api, ReadOnlyMemory<byte> Body) Read(KafkaRequest request)
    {
        var reader = new KafkaReader(request.Bytes);
        var header = KafkaRequestHeader.Read(ref reader);
        KafkaApi? api = _router.Find(header.ApiKey);
        bool isKnown = api is not null
            && (header.ApiKey == ApiVersionsRequest.ApiKey
                || (header.ApiVersion >= api.VersionMin && header.ApiVersion <= api.VersionMax));
        if (!isKnown && Connection.Rejection is null)
        {
            _logger.LogWarning(
                "closed the connection of Kafka client \"{Client}\" from {Host}: "
                + "this node does not support version {Version} of request {Key}",
                header.ClientId,
                _host,
                header.ApiVersion,
                header.ApiKey);
        }
        else if (isKnown)
        {
            ClientAction action = api!.Action is ClientAction.Handshake or ClientAction.None ? api.Action : ClientAction.DescribeCluster;
            Node.Admission.Require(new Operation(Access.Caller, action));
        }

        return (header, isKnown ? api : null, request.Bytes[^reader.Left..]);
    }

    private static KafkaWriter NewWriter() => new() { ReferredBytesMin = ReferredBytesMin };

    private static void WritePiece(PipeWriter output, ReadOnlyMemory<byte> piece)
    {
        piece.CopyTo(output.GetMemory(piece.Length));
        output.Advance(piece.Length);
    }

    private async Task AnswerBehindAsync(
        Task before, Task<KafkaAnswer?> answer, KafkaRequestHeader header, KafkaCall call, Metered metered)
    {
        try
        {
            await before;
            KafkaError error = KafkaError.None;
            if (await answer is { } write)
            {
                _writer.BeginResponse(header.ApiKey, header.ApiVersion, header.CorrelationId);
                write(_writer);
                _writer.EndResponse();
                error = _writer.Error;
                call.Memory.CountResponse(_writer.Written.Length);
                List<ReadOnlyMemory<byte>> pieces = _writer.Cut(PieceBytes);
                if (_hasSentProbe)
                {
                    _hasSentProbe = false;
                    pieces[0] = pieces[0].Span[0] == 0
                        ? pieces[0][1..]
                        : throw new KafkaException(KafkaError.InvalidRequest, "the response exceeds 16 MiB; send smaller requests");
                }

                await Connection.WriteAsync(pieces, WritePiece, Ended);
                _writer = _writer.Written.Length > KeptBytesMax ? NewWriter() : _writer;
                _writer.Clear();
            }

            metered.Meter.Note(error, metered.Started);
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or IOException))
        {
            // Nobody may be waiting for this task. The client hears by the end of its connection.
            Node.Fatal.StopIfCorrupt(exception);
            Close(exception.Message);
        }
        finally
        {
            call.Dispose();
        }
    }

    /// <summary>Who counts a request, and when it was taken.</summary>
    private readonly record struct Metered(KafkaMeter Meter, long Started);
}
