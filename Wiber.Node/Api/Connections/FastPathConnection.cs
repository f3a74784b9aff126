using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Reading;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Decides which requests of an HTTP connection bypass Kestrel, and keeps the responses of both paths in request order. A request takes
/// the fast path only while Kestrel is idle at a request boundary: it has received nothing but complete, eligible requests, and all
/// its responses are sent.
/// </summary>
internal sealed class FastPathConnection
{
    /// <summary>Kestrel gets a request at least this often, or its keep-alive timeout would close a busy connection.</summary>
    private const int KestrelIdleMsMax = 10_000;

    private readonly ClientSocket _client;
    private readonly IFastPath _fastPath;
    private readonly Func<Task> _onKestrelResponded;
    private TaskCompletionSource _responding = new();
    private int _requestBytes;
    private bool _isAtRequestBoundary = true;
    private int _inFlightAtKestrel;
    private long _lastPassedAt = long.MinValue / 2;
    private volatile bool _isClosing;

    public FastPathConnection(ClientSocket client, IFastPath fastPath)
    {
        _client = client;
        _fastPath = fastPath;
        _responding.SetResult();
        _onKestrelResponded = () =>
        {
            Interlocked.Decrement(ref _inFlightAtKestrel);
            return Task.CompletedTask;
        };
    }

    /// <summary>Completes when no request is in flight on the fast path. The next receive would overwrite that request's bytes.</summary>
    public Task Idle => _responding.Task;

    /// <summary>Middleware that notifies the connection when Kestrel has completed a response.</summary>
    public static RequestDelegate TrackResponses(RequestDelegate next) => context =>
    {
        if (context.Features.Get<IConnectionSocketFeature>() is ClientSocket { FastPath: { } connection })
        {
            context.Response.OnCompleted(connection._onKestrelResponded);
        }

        return next(context);
    };

    /// <summary>Offers the bytes of one receive to the fast path. Returns false if they must go to Kestrel.</summary>
    public bool TryHandle(ReadOnlySpan<byte> received)
    {
        if (!_isAtRequestBoundary
            || Volatile.Read(ref _inFlightAtKestrel) > 0
            || Environment.TickCount64 - _lastPassedAt > KestrelIdleMsMax
            || _client.HasUnsentOutput)
        {
            return false;
        }

        // The response may be sent, and the next request received, before this method returns.
        _requestBytes = received.Length;
        var responding = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _responding = responding;

        // Pairs with DrainAsync: either it sees this request, or this request sees _isClosing.
        Interlocked.MemoryBarrier();
        bool isHandled = !_isClosing && _fastPath.TryHandle(this, received);
        if (!isHandled)
        {
            responding.SetResult();
        }

        return isHandled;
    }

    /// <summary>Records bytes that go to Kestrel. Anything but one eligible request disables the fast path for this connection.</summary>
    public void OnPassedToKestrel(ReadOnlySpan<byte> received)
    {
        if (_isAtRequestBoundary)
        {
            _isAtRequestBoundary = _fastPath.IsEligible(received);
            _lastPassedAt = Environment.TickCount64;
            Interlocked.Increment(ref _inFlightAtKestrel);
        }
    }

    /// <summary>Completes the request in flight with this response.</summary>
    public async Task RespondAsync(ReadOnlyMemory<byte> response)
    {
        try
        {
            ValueTask<int> sending = _client.Socket.SendAsync(response, SocketFlags.None);
            if (sending.IsCompleted)
            {
                await sending;
            }
            else
            {
                await PacedWrite.WaitAsync(
                    sending.AsTask(),
                    _client.Socket,
                    () => _client.Abort(new ConnectionAbortedException("the client does not read its responses")),
                    CancellationToken.None);
            }
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The client has disconnected, which the next receive reports.
        }

        _responding.SetResult();
    }

    /// <summary>Completes the request in flight by passing it to Kestrel.</summary>
    public void FallBackToKestrel() => ThreadPool.UnsafeQueueUserWorkItem(
        static async connection =>
        {
            // If this fails, the next receive fails too.
            Task passing = connection._client.PassAsync(connection._requestBytes);
            await passing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            connection._responding.SetResult();
        },
        this,
        preferLocal: false);

    /// <summary>Disables the fast path and waits for the request in flight.</summary>
    public Task DrainAsync()
    {
        _isClosing = true;
        Interlocked.MemoryBarrier();
        return _responding.Task;
    }
}

/// <summary>Handles one kind of HTTP request without Kestrel.</summary>
internal interface IFastPath
{
    /// <summary>Whether the bytes are exactly one complete request of that kind.</summary>
    public bool IsEligible(ReadOnlySpan<byte> received);

    /// <summary>
    /// Starts a request and later completes it with <see cref="FastPathConnection.RespondAsync"/> or
    /// <see cref="FastPathConnection.FallBackToKestrel"/>. Returns false if Kestrel must handle it.
    /// </summary>
    public bool TryHandle(FastPathConnection connection, ReadOnlySpan<byte> received);
}
