using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Limits;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// Waits for a write to a reader, whatever the protocol: a slow one is waited for as long as it takes something, and one that has
/// stopped is cut off, so that it does not keep what is written for it.
/// </summary>
internal static class PacedWrite
{
    /// <summary>Looks at a reader within its time, so that the time counts from when it stopped.</summary>
    private const int IdleChecksMax = 5;

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(ApiLimits.StreamWriteTimeoutMs);

    /// <summary>How long a canceled or aborted write may take to complete.</summary>
    private static readonly TimeSpan UnwindTimeout = TimeSpan.FromSeconds(1);

    /// <param name="writing">The write.</param>
    /// <param name="socket">Its connection; without it, every reader counts as one that takes nothing.</param>
    /// <param name="cutOff">Breaks the connection.</param>
    /// <param name="ended">Ends the waiting.</param>
    /// <exception cref="OperationCanceledException">It was ended, or the reader has stopped and is cut off.</exception>
    public static Task WaitAsync(Task writing, Socket? socket, Action cutOff, CancellationToken ended) => writing.IsCompleted
        ? writing
        : WaitAsync(writing, new SocketProgress(socket).HasMoved, Patience, cutOff, ended);

    /// <param name="writing">The write.</param>
    /// <param name="hasMoved">Whether the reader has taken something since this was asked last.</param>
    /// <param name="patience">A reader that takes nothing for this long has stopped.</param>
    /// <param name="cutOff">Breaks the connection.</param>
    /// <param name="ended">Ends the waiting.</param>
    /// <exception cref="OperationCanceledException">It was ended, or the reader has stopped and is cut off.</exception>
    public static async Task WaitAsync(
        Task writing, Func<bool> hasMoved, TimeSpan patience, Action cutOff, CancellationToken ended)
    {
        try
        {
            for (int idleChecks = 0; !await IsCompletedAsync(writing, patience / IdleChecksMax, ended);)
            {
                idleChecks = hasMoved() ? 0 : idleChecks + 1;
                if (idleChecks == IdleChecksMax)
                {
                    cutOff();
                    throw new OperationCanceledException("the client stopped reading the response");
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Kestrel disposes the TLS stream when the handler returns, and logs errors if a write is still unwinding.
            await writing.WaitAsync(UnwindTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private static async Task<bool> IsCompletedAsync(Task writing, TimeSpan interval, CancellationToken ended)
    {
        try
        {
            await writing.WaitAsync(interval, ended);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }
}

/// <summary>
/// Writes a response body in pieces, each as fast as its reader takes it (<see cref="PacedWrite"/>).
/// </summary>
internal static class PacedBody
{
    /// <param name="response">The response.</param>
    /// <param name="content">What to write. If it is empty, what is there of the response is sent.</param>
    /// <param name="ended">Ends it.</param>
    /// <exception cref="OperationCanceledException">It was ended, or the reader has stopped and is cut off.</exception>
    public static async Task WriteAsync(HttpResponse response, ReadOnlyMemory<byte> content, CancellationToken ended)
    {
        do
        {
            int pieceBytes = Math.Min(content.Length, ApiLimits.AnswerPieceBytes);
            response.BodyWriter.Write(content.Span[..pieceBytes]);
            content = content[pieceBytes..];
            await FlushAsync(response, ended);
        }
        while (!content.IsEmpty);
    }

    private static async Task FlushAsync(HttpResponse response, CancellationToken ended)
    {
        ValueTask<FlushResult> flush = response.BodyWriter.FlushAsync(ended);
        if (flush.IsCompletedSuccessfully)
        {
            flush.GetAwaiter().GetResult();
            return;
        }

        HttpContext context = response.HttpContext;
        Socket? socket = context.Features.Get<IConnectionSocketFeature>()?.Socket;
        await PacedWrite.WaitAsync(flush.AsTask(), socket, context.Abort, ended);
    }
}

/// <summary>
/// How much of what was sent the other side has taken. That a write waits does not tell: the system holds megabytes, and lets a
/// writer go on only when a good part of that is gone, which at a slow reader's pace is a long time.
/// </summary>
/// <param name="socket">The connection; without it nothing is known.</param>
internal sealed class SocketProgress(Socket? socket)
{
    // TCP_INFO of Linux, tcp(7); the field is tcpi_bytes_acked of linux/tcp.h.
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;
    private const int BytesAckedAt = 120;

    private ulong _taken = Read(socket);

    /// <summary>Whether something was taken since this was asked last; false where the system does not tell.</summary>
    public bool HasMoved()
    {
        ulong before = _taken;
        _taken = Read(socket);
        return _taken > before;
    }

    private static ulong Read(Socket? socket)
    {
        if (socket is null || !OperatingSystem.IsLinux())
        {
            return 0;
        }

        Span<byte> info = stackalloc byte[BytesAckedAt + sizeof(ulong)];
        try
        {
            int bytes = socket.GetRawSocketOption(TcpLevel, TcpInfo, info);
            return bytes == info.Length ? MemoryMarshal.Read<ulong>(info[BytesAckedAt..]) : 0;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The connection is gone, and takes nothing any more.
            return 0;
        }
    }
}
