using System.Buffers;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text.Json;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// A stream of messages over a WebSocket: a text frame a message. What the client sends is read and not looked at, until it
/// closes.
/// </summary>
internal sealed class WebSocketStream(HttpContext context, WebSocket socket, IMessageFeed source)
{
    private const int IncomingBytes = 1024;

    /// <summary>Registered with IANA, and not among the framework's names.</summary>
    private const WebSocketCloseStatus TryAgainLater = (WebSocketCloseStatus)1013;

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    private readonly ArrayBufferWriter<byte> _frame = new();
    private readonly Socket? _connection = context.Features.Get<IConnectionSocketFeature>()?.Socket;

    /// <summary>Runs until the client or the node ends it, and tells the client why if it was not the client.</summary>
    public async Task RunAsync(CancellationToken stopping, CancellationToken stalled)
    {
        CancellationToken aborted = context.RequestAborted;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);

        // To stop listening breaks the connection, so that comes last: behind the reason, and the client's answer to it.
        using var listening = CancellationTokenSource.CreateLinkedTokenSource(aborted);

        // So does a message that is cut off in the middle. One that is on its way when the client closes has time to get there.
        using var sending = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        await using CancellationTokenRegistration grace = ended.Token.Register(() => sending.CancelAfter(CloseTimeout));
        Task receiving = ReceiveUntilClosedAsync(listening.Token, ended);

        // Whatever is not foreseen is a defect or damage: the node's log has it.
        WebSocketCloseStatus reason = WebSocketCloseStatus.InternalServerError;
        string? code = WiberErrorCodes.InternalError;
        try
        {
            (reason, code) = await SendAllAsync(ended.Token, sending.Token, stopping, stalled);
        }
        finally
        {
            await CloseAsync(reason, code);
            listening.CancelAfter(CloseTimeout);
            await receiving;
        }
    }

    private async Task<(WebSocketCloseStatus Reason, string? Code)> SendAllAsync(
        CancellationToken ended, CancellationToken sending, CancellationToken stopping, CancellationToken stalled)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ended, stalled);
        try
        {
            while (true)
            {
                bool isAny = false;
                foreach (StoredMessage message in source.Take())
                {
                    isAny = true;
                    ended.ThrowIfCancellationRequested();
                    await SendAsync(message, sending);
                }

                if (!isAny)
                {
                    await source.WaitAsync(ApiLimits.StreamKeepAliveMs, waiting.Token);
                }
            }
        }
        catch (ProblemException exception)
        {
            bool isToTryAgain = exception.Problem.RetryAfterSeconds is not null;
            return (isToTryAgain ? TryAgainLater : WebSocketCloseStatus.PolicyViolation, exception.Problem.Code);
        }
        catch (OperationCanceledException) when (stalled.IsCancellationRequested && !ended.IsCancellationRequested)
        {
            return (TryAgainLater, StalledReads.Problem.Code);
        }
        catch (Exception exception) when (exception is OperationCanceledException or WebSocketException)
        {
            // The client closed or went away, or the node stops.
            bool isStopping = stopping.IsCancellationRequested;
            return (isStopping ? WebSocketCloseStatus.EndpointUnavailable : WebSocketCloseStatus.NormalClosure, null);
        }
    }

    private async Task SendAsync(StoredMessage message, CancellationToken cancellationToken)
    {
        _frame.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_frame, JsonText.Options))
        {
            source.WriteJson(json, message);
        }

        ValueTask sending = socket.SendAsync(
            _frame.WrittenMemory, WebSocketMessageType.Text, endOfMessage: true, cancellationToken);
        if (sending.IsCompletedSuccessfully)
        {
            sending.GetAwaiter().GetResult();
            return;
        }

        await PacedWrite.WaitAsync(sending.AsTask(), _connection, context.Abort, cancellationToken);
    }

    private async Task ReceiveUntilClosedAsync(CancellationToken listening, CancellationTokenSource ended)
    {
        byte[] ignored = new byte[IncomingBytes];
        try
        {
            while ((await socket.ReceiveAsync(ignored.AsMemory(), listening)).MessageType != WebSocketMessageType.Close)
            {
                // Nothing that a client says means anything here.
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or WebSocketException)
        {
            // It broke instead of closing.
        }

        await ended.CancelAsync();
    }

    private async Task CloseAsync(WebSocketCloseStatus reason, string? code)
    {
        if (socket.State is not (WebSocketState.Open or WebSocketState.CloseReceived))
        {
            return;
        }

        using var timeout = new CancellationTokenSource(CloseTimeout);
        try
        {
            await socket.CloseOutputAsync(reason, code, timeout.Token);
        }
        catch (Exception exception) when (exception is OperationCanceledException or WebSocketException)
        {
            socket.Abort();
        }
    }
}
