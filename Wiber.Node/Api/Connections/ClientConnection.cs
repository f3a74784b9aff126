using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// A TCP connection whose client is answered and pushed to by several tasks: what each of them writes stays together, and a
/// client that has stopped reading is cut off.
/// </summary>
internal sealed class ClientConnection : IDisposable
{
    /// <summary>What is written before the client must take some.</summary>
    private const int FlushBytes = 64 * 1024;

    /// <summary>A connection that is silent for so long is asked for by TCP.</summary>
    private const int KeepAliveSeconds = 30;

    // TCP_INFO of Linux, and its field tcpi_min_rtt in microseconds.
    private const int TcpInfo = 11;
    private const int RoundTripOffset = 148;

    private const int AssumedRoundTripMs = 50;
    private const int RoundTripMsMax = 500;

    /// <summary>A client that sends nothing for so long after its last answer is done.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    private readonly ConnectionContext _connection;
    private readonly PipeWriter _output;
    private readonly Socket? _socket;
    private readonly SemaphoreSlim _writing = new(1);

    public ClientConnection(ConnectionContext connection)
    {
        _connection = connection;
        _output = connection.Transport.Output;
        _socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        try
        {
            // A client whose machine is gone ends no connection.
            _socket?.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            _socket?.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The client has disconnected already, which the first read reports.
        }
    }

    /// <summary>Where the client is; null if the system does not say.</summary>
    public EndPoint? RemoteEndPoint => _connection.RemoteEndPoint;

    /// <summary>The client as those see it who watch the node; null where nobody does.</summary>
    public ClientRecord? Client => _connection.Features.Get<ClientRecord>();

    /// <summary>Why the client's account may not use the node, or null if it may.</summary>
    public AccountRejection? Rejection => _connection.Features.Get<AccountRejection>();

    /// <summary>What the client sends.</summary>
    public PipeReader Input => _connection.Transport.Input;

    /// <summary>Whether the client has closed its side, even if some of its requests are unread.</summary>
    public bool IsInputClosed => Transport is { IsInputClosed: true };

    private ClientSocket? Transport => _connection.Features.Get<IConnectionSocketFeature>() as ClientSocket;

    /// <inheritdoc cref="ClientSocket.MeasureInput"/>
    public (long Bytes, bool IsFull) MeasureInput() => Transport?.MeasureInput() ?? default;

    /// <inheritdoc cref="ClientSocket.PauseInput"/>
    public void PauseInput() => Transport?.PauseInput();

    public void ResumeInput() => Transport?.ResumeInput();

    public int MeasureRoundTripMs()
    {
        Span<byte> info = stackalloc byte[RoundTripOffset + sizeof(uint)];
        try
        {
            return OperatingSystem.IsLinux() && _socket?.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info) == info.Length
                ? (int)Math.Min((BitConverter.ToUInt32(info[RoundTripOffset..]) / 1_000) + 1, RoundTripMsMax)
                : AssumedRoundTripMs;
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <summary>
    /// Whether the system knows by now that the client is gone; for a connection that nothing is read from any more.
    /// </summary>
    public bool IsGone()
    {
        try
        {
            // On macOS, the poll also reports a client that has only stopped sending.
            return _socket?.Poll(0, SelectMode.SelectError) is true
                && !(OperatingSystem.IsMacOS() && _socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error) is 0);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return true;
        }
    }

    /// <summary>
    /// Writes items with nothing between them. No more of them waits for the client than a flush holds.
    /// </summary>
    /// <exception cref="IOException">The client takes no more.</exception>
    /// <exception cref="OperationCanceledException">It was ended, or the client has stopped reading and is cut off.</exception>
    public async Task WriteAsync<T>(IReadOnlyList<T> items, Action<PipeWriter, T> write, CancellationToken ended)
    {
        await _writing.WaitAsync(ended);
        try
        {
            foreach (T item in items)
            {
                write(_output, item);
                if (_output.UnflushedBytes >= FlushBytes)
                {
                    await FlushAsync(ended);
                }
            }

            await FlushAsync(ended);
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <summary>
    /// Lets a client that got its last answer end what it is sending: it would see a broken connection instead of the answer.
    /// </summary>
    /// <exception cref="OperationCanceledException">It was ended.</exception>
    public Task LingerAsync(CancellationToken ended) => LingeringClose.TryReadAwayAsync(Input, Silence, TimeProvider.System, ended);

    public void Dispose() => _writing.Dispose();

    private async Task FlushAsync(CancellationToken ended)
    {
        Task<FlushResult> flushing = _output.FlushAsync(ended).AsTask();
        await PacedWrite.WaitAsync(flushing, _socket, _connection.Abort, ended);
        if ((await flushing).IsCompleted)
        {
            throw new IOException("the client closed the connection");
        }
    }
}

/// <summary>Serves the connections of a port that has a protocol of its own.</summary>
internal sealed class ConnectionServer(FatalErrors fatal, Func<ClientConnection, ClientSession> open)
{
    public async Task HandleAsync(ConnectionContext connection)
    {
        try
        {
            using var client = new ClientConnection(connection);
            using ClientSession session = open(client);
            await session.RunAsync();
        }
        catch (Exception exception)
        {
            fatal.StopIfCorrupt(exception);
            throw;
        }
    }
}
