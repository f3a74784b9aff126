using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Reading;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// The transport of a client connection, with two pipes like Kestrel's. A busy connection has a thread that blocks on the socket and
/// runs the handlers inline, because asynchronous I/O would wake two threads per request. Idle connections share the thread pool.
/// </summary>
internal sealed class ClientSocket : DefaultConnectionContext, IConnectionSocketFeature, IMemoryPoolFeature
{
    /// <summary>What the client may send that nobody has taken yet, and what may wait for it; as the web server has them.</summary>
    public const int InputBytesMax = 1024 * 1024;
    private const int OutputBytesMax = 64 * 1024;

    private const int ReceiveBytesMin = 2048;

    /// <summary>Who sends much at once has so much received at once, too.</summary>
    private const int ReceiveBytesMax = 64 * 1024;

    /// <summary>A client is busy that has sent so often within this time.</summary>
    private const int BusyReceives = 16;
    private const int BusyMs = 500;

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    [ThreadStatic]
    private static ClientSocket? s_served;

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ResourceLimit _threads;
    private readonly QuietSocket _quiet;
    private readonly PipeWriter _input;
    private readonly PipeReader _unread;
    private readonly PipeReader _output;
    private readonly LendingWriter _lending;
    private readonly List<ArraySegment<byte>> _segments = [];
    private Task _sending = Task.CompletedTask;
    private long _sentBytes;
    private volatile TaskCompletionSource? _sent;
    private TaskCompletionSource? _resumed;
    private long _pausedBytes;

    /// <summary>The flush of the last received bytes. Its result is false at the end of the input.</summary>
    private Task<bool> _passing = Task.FromResult(true);
    private Exception? _shutdownReason;
    private bool _isShutDown;
    private volatile bool _isInputClosed;
    private long _busySince;
    private long _lastInput;
    private int _receives;
    private int _receiveBytes = ReceiveBytesMin;

    /// <param name="socket">The connection.</param>
    /// <param name="memory">Where the pipes have their memory from.</param>
    /// <param name="threads">Threads that may serve clients at a time.</param>
    /// <param name="fastPath">Handles some requests before they reach the input pipe; null for none.</param>
    public ClientSocket(Socket socket, MemoryPool<byte> memory, ResourceLimit threads, IFastPath? fastPath = null)
    {
        Socket = socket;
        MemoryPool = memory;
        _quiet = new QuietSocket(socket);
        _threads = threads;
        FastPath = fastPath is null ? null : new FastPathConnection(this, fastPath);
        LocalEndPoint = socket.LocalEndPoint;
        RemoteEndPoint = socket.RemoteEndPoint;
        ConnectionClosed = _closed.Token;
        var input = new Pipe(OptionsOf(InputBytesMax));
        var output = new Pipe(OptionsOf(OutputBytesMax));
        (_input, _unread, _output) = (input.Writer, input.Reader, output.Reader);
        _lending = new LendingWriter(output.Writer, WaitSentAsync, socket);
        Transport = new Pipes(input.Reader, _lending);
        Features.Set<IConnectionSocketFeature>(this);
        Features.Set<IMemoryPoolFeature>(this);
    }

    public Socket Socket { get; }

    public MemoryPool<byte> MemoryPool { get; }

    /// <summary>Null if every byte goes to the input pipe.</summary>
    public FastPathConnection? FastPath { get; }

    /// <summary>Whether the output pipe holds bytes that the socket has not accepted yet.</summary>
    public bool HasUnsentOutput => Interlocked.Read(ref _sentBytes) < _lending.PipedBytes;

    /// <summary>Whether the connection was closed or reset. It is set before a read of the input pipe ends.</summary>
    public bool IsInputClosed => _isInputClosed;

    private Task FastPathIdle => FastPath?.Idle ?? Task.CompletedTask;

    /// <summary>Whether the calling thread is there for the connection of a request alone.</summary>
    public static bool Serves(HttpContext context) =>
        s_served is { } served && context.Features.Get<IConnectionSocketFeature>() == served;

    /// <inheritdoc cref="LendingWriter.Lend"/>
    public void Lend(ReadOnlyMemory<byte> content) => _lending.Lend(content);

    /// <summary>Ends the connection, and returns when nothing of what was lent is sent any more.</summary>
    public async Task TakeBackAsync()
    {
        Abort(new ConnectionAbortedException("the response was aborted"));
        await _lending.Sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>When bytes last entered the input pipe, in <see cref="Environment.TickCount64"/> milliseconds.</summary>
    public long LastInput => Volatile.Read(ref _lastInput);

    /// <summary>
    /// Flushes the bytes of the last receive into the input pipe, whose reader continues inline. Returns false if the client or the
    /// reader has closed its side.
    /// </summary>
    public async Task<bool> PassAsync(int received)
    {
        Volatile.Write(ref _lastInput, Environment.TickCount64);
        FastPath?.OnPassedToKestrel(_input.GetSpan()[..received]);
        _input.Advance(received);
        bool isOpen = received > 0 && await _input.FlushAsync() is { IsCompleted: false, IsCanceled: false };
        TaskCompletionSource? resumed = Volatile.Read(ref _resumed);
        _pausedBytes = resumed is null ? 0 : _pausedBytes + received;
        if (isOpen && _pausedBytes >= ReceiveBytesMax)
        {
            await resumed!.Task;
        }

        return isOpen;
    }

    /// <summary>Leaves further input in the socket. About 64 KiB more are received, so that a close after small requests is seen.</summary>
    public void PauseInput() => Interlocked.CompareExchange(ref _resumed, new(TaskCreationOptions.RunContinuationsAsynchronously), null);

    public void ResumeInput() => Interlocked.Exchange(ref _resumed, null)?.SetResult();

    /// <summary>The bytes that have arrived and are unread, and whether receiving has paused. No read may be pending.</summary>
    public (long Bytes, bool IsFull) MeasureInput()
    {
        long bytes = 0;
        if (_unread.TryRead(out ReadResult read))
        {
            bytes = read.Buffer.Length;
            _unread.AdvanceTo(read.Buffer.Start);
        }

        try
        {
            return (bytes + Socket.Available, bytes >= InputBytesMax / 2);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return (bytes, false);
        }
    }

    /// <summary>Begins to receive and to send.</summary>
    public void Start()
    {
        _sending = SendAllAsync();
        _ = ReceiveAllAsync();
    }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        Shutdown(abortReason);
        _output.CancelPendingRead();
    }

    public override async ValueTask DisposeAsync()
    {
        await Transport.Input.CompleteAsync();
        ResumeInput();
        await Transport.Output.CompleteAsync();

        // A client that has stopped reading would otherwise keep the socket open for as long as it likes.
        await PacedWrite.WaitAsync(_sending, Socket, Abort, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _sending;
        await _received.Task;
        _closed.Dispose();
        await base.DisposeAsync();
    }

    private PipeOptions OptionsOf(int bytesMax) => new(
        MemoryPool,
        PipeScheduler.Inline,
        PipeScheduler.Inline,
        pauseWriterThreshold: bytesMax,
        resumeWriterThreshold: bytesMax / 2,
        useSynchronizationContext: false);

    /// <summary>Receives while the client is quiet, which takes neither a thread nor memory.</summary>
    private async Task ReceiveAllAsync()
    {
        try
        {
            while (await _passing)
            {
                if (IsBusy() && TryServeByThread())
                {
                    return;
                }

                await _quiet.WaitAsync();
                await FastPathIdle;
                Memory<byte> room = _input.GetMemory(ReceiveBytesMin);
                int received = await Socket.ReceiveAsync(room, SocketFlags.None);
                if (FastPath?.TryHandle(room.Span[..received]) != true)
                {
                    _passing = PassAsync(received);
                }
            }

            EndReceiving(null);
        }
#pragma warning disable CA1031 // Whatever it was, nothing more comes; who reads hears of it.
        catch (Exception error)
#pragma warning restore CA1031
        {
            EndReceiving(error);
        }
    }

    private bool IsBusy()
    {
        long now = Environment.TickCount64;
        if (now - _busySince > BusyMs)
        {
            (_busySince, _receives) = (now, 0);
        }

        return ++_receives >= BusyReceives;
    }

    private bool TryServeByThread()
    {
        if (!_threads.TryTake())
        {
            return false;
        }

        try
        {
            new Thread(ServeWhileBusy) { IsBackground = true, Name = "client" }.Start();
            return true;
        }
        catch (OutOfMemoryException)
        {
            // The system gives the process no more threads: those of the pool will do.
            _threads.Return();
            return false;
        }
    }

    private void ServeWhileBusy()
    {
        while (TryReceive())
        {
        }

        _threads.Return();
        _receives = 0;
        _ = ReceiveAllAsync();
    }

    /// <summary>Receives and handles input. Returns false if the client is idle or has closed, or the input pipe is full.</summary>
    private bool TryReceive()
    {
        s_served = this;
        try
        {
            if (!Socket.Poll(QuietTime, SelectMode.SelectRead))
            {
                return false;
            }

            // A pipelined request waits for the response to the previous one.
            FastPathIdle.Wait();
            Span<byte> room = _input.GetSpan(_receiveBytes);
            int received = Socket.Receive(room);
            _receiveBytes = received == room.Length ? ReceiveBytesMax : ReceiveBytesMin;
            if (FastPath?.TryHandle(room[..received]) == true)
            {
                return true;
            }

            _passing = PassAsync(received);
        }
#pragma warning disable CA1031 // As above.
        catch (Exception error)
#pragma warning restore CA1031
        {
            _passing = Task.FromException<bool>(error);
        }
        finally
        {
            s_served = null;
        }

        return _passing is { IsCompletedSuccessfully: true, Result: true };
    }

    private void EndReceiving(Exception? error)
    {
        // Kestrel and the sessions recognize a disconnect by these two exception types, whether a receive or a send failed.
        error = _shutdownReason ?? error;
        _isInputClosed = true;
        _input.Complete(error switch
        {
            SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown } =>
                new ConnectionResetException(error.Message, error),
            SocketException or ObjectDisposedException => new ConnectionAbortedException(error.Message, error),
            _ => error,
        });

        // Who waits for it may have much to do.
        ThreadPool.UnsafeQueueUserWorkItem(
            static socket =>
            {
                try
                {
                    socket._closed.Cancel();
                }
                catch (AggregateException)
                {
                    // Who hears of it and fails has a connection less to care for, too.
                }

                socket._received.SetResult();
            },
            this,
            preferLocal: false);
    }

    private async Task SendAllAsync()
    {
        Exception? error = null;
        try
        {
            while (true)
            {
                ReadResult next = await _output.ReadAsync();
                if (next.IsCanceled)
                {
                    break;
                }

                if (!next.Buffer.IsEmpty)
                {
                    await SendAsync(next.Buffer);
                    NoteSent(next.Buffer.Length);
                }

                _output.AdvanceTo(next.Buffer.End);
                if (next.IsCompleted)
                {
                    break;
                }
            }
        }
#pragma warning disable CA1031 // Whatever it was, nothing more can be sent; who writes hears of it.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            error = exception;
        }

        // Nobody waits for more.
        NoteSent(long.MaxValue / 2);
        if (error is null && FastPath is not null)
        {
            await FastPath.DrainAsync();
        }

        // Who writes is told that nobody reads any more, not why: it is no fault of his.
        Shutdown(error);
        await _output.CompleteAsync();

        // Who receives may wait for a reader that has gone.
        _input.CancelPendingFlush();
    }

    private void NoteSent(long bytes)
    {
        Interlocked.Add(ref _sentBytes, bytes);
        _sent?.TrySetResult();
    }

    /// <summary>Returns when so many bytes of the output are sent, or none are any more.</summary>
    private async ValueTask WaitSentAsync(long bytes)
    {
        while (Interlocked.Read(ref _sentBytes) < bytes)
        {
            var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _sent = sent;
            if (Interlocked.Read(ref _sentBytes) < bytes)
            {
                await sent.Task;
            }
        }
    }

    private async ValueTask SendAsync(ReadOnlySequence<byte> buffer)
    {
        if (buffer.IsSingleSegment)
        {
            await Socket.SendAsync(buffer.First, SocketFlags.None);
            return;
        }

        _segments.Clear();
        foreach (ReadOnlyMemory<byte> part in buffer)
        {
            _segments.Add(MemoryMarshal.TryGetArray(part, out ArraySegment<byte> segment) ? segment : part.ToArray());
        }

        await Socket.SendAsync(_segments, SocketFlags.None);
    }

    private void Shutdown(Exception? reason)
    {
        lock (_gate)
        {
            if (_isShutDown)
            {
                return;
            }

            _isShutDown = true;
            _shutdownReason = reason ?? new ConnectionAbortedException("the connection was closed");
        }

        if (reason is not null)
        {
            // The client sees that it was broken off, not that all was said.
            Socket.Close(timeout: 0);
            _quiet.Dispose();
            return;
        }

        try
        {
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The client has closed it already.
        }

        Socket.Dispose();
        _quiet.Dispose();
    }

    private sealed class Pipes(PipeReader input, PipeWriter output) : IDuplexPipe
    {
        public PipeReader Input => input;

        public PipeWriter Output => output;
    }
}
