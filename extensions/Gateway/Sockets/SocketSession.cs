using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Conversations;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Sockets;

/// <summary>Runs what serves a WebSocket until it is done, the other side closes, or the gateway ends.</summary>
internal static class SocketSession
{
    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(2);

    /// <exception cref="ProblemException">The request is not for a WebSocket.</exception>
    public static void Require(HttpContext context)
    {
        if (!context.WebSockets.IsWebSocketRequest)
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status426UpgradeRequired, "upgrade_required", $"{context.Request.Path} accepts only WebSocket connections"));
        }
    }

    /// <param name="context">The request; it must be for a WebSocket.</param>
    /// <param name="gateway">Ends the session when it ends.</param>
    /// <param name="serve">Sends; is cancelled when the other side closes.</param>
    /// <param name="receive">Takes what the other side sends; null where that does not matter.</param>
    public static async Task RunAsync(
        HttpContext context,
        GatewayContext gateway,
        Func<TextSocket, CancellationToken, Task> serve,
        Func<byte[], CancellationToken, Task>? receive = null)
    {
        using var socket = new TextSocket(await context.WebSockets.AcceptWebSocketAsync());
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, gateway.Ending);
        Task serving = serve(socket, ending.Token);
        Task receiving = ReceiveAsync(socket, receive, ending.Token);
        await Task.WhenAny(serving, receiving);

        // A receive that is cancelled ends the connection, so the word comes first and is given time to be answered.
        (WebSocketCloseStatus status, string reason) = ReasonOf(serving);
        await socket.CloseAsync(status, reason);
        await Task.WhenAny(receiving, Task.Delay(ClosePatience, ending.Token));
        await ending.CancelAsync();
        await EndOfAsync(serving);
        await EndOfAsync(receiving);
    }

    private static (WebSocketCloseStatus Status, string Reason) ReasonOf(Task serving) =>
        serving.Exception?.InnerException is ProblemException error
            ? (WebSocketCloseStatus.InternalServerError, error.Message)
            : serving.IsFaulted
                ? (WebSocketCloseStatus.InternalServerError, "the gateway encountered an internal error")
                : (WebSocketCloseStatus.NormalClosure, "");

    /// <summary>Waits for the end of a task; that the connection is gone, or why it was closed, is no failure any more.</summary>
    private static async Task EndOfAsync(Task task)
    {
        try
        {
            await task;
        }
        catch (Exception error)
            when (error is OperationCanceledException or WebSocketException or IOException or ProblemException)
        {
            // The other side knows, or is gone.
        }
    }

    private static async Task ReceiveAsync(
        TextSocket socket, Func<byte[], CancellationToken, Task>? receive, CancellationToken cancellationToken)
    {
        while (await socket.ReceiveAsync(cancellationToken) is { } text)
        {
            if (receive is not null)
            {
                await receive(text, cancellationToken);
            }
        }
    }
}

/// <summary>What <c>/ws/{convo}</c> and <c>/ws/node/{id}/logs</c> send.</summary>
/// <param name="Event"><c>connected</c>, <c>message</c>, <c>log</c>, <c>info</c> or <c>error</c>.</param>
internal sealed record SocketEvent(string Event)
{
    /// <summary>Of <c>info</c> and <c>error</c>: a sentence.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Detail { get; init; }

    /// <summary>Of <c>message</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HistoryMessage? Payload { get; init; }

    /// <summary>Of <c>log</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Line { get; init; }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, GatewayJsonContext.Default.SocketEvent);
}

/// <summary>
/// A WebSocket of text messages: any number of senders, one reader, both bounded. A reader that takes nothing for a while is cut
/// off, so that nobody waits for a page that was put to sleep.
/// </summary>
internal sealed class TextSocket(WebSocket socket) : IDisposable
{
    private const int ReceivedBytesMax = 64 * 1024;

    /// <summary>Each fragment restarts the timeout, and lets a keep-alive ping pass.</summary>
    private const int FragmentBytes = 32 * 1024;

    private static readonly TimeSpan SendPatience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _sending = new(1, 1);

    /// <exception cref="WebSocketException">The other side is gone.</exception>
    /// <exception cref="OperationCanceledException">Given up, or nothing was taken in time.</exception>
    public async Task SendAsync(ReadOnlyMemory<byte> text, CancellationToken cancellationToken)
    {
        await _sending.WaitAsync(cancellationToken);
        try
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            do
            {
                ReadOnlyMemory<byte> fragment = text[..Math.Min(text.Length, FragmentBytes)];
                text = text[fragment.Length..];
                patience.CancelAfter(SendPatience);
                await socket.SendAsync(fragment, WebSocketMessageType.Text, endOfMessage: text.IsEmpty, patience.Token);
            }
            while (!text.IsEmpty);
        }
        finally
        {
            _sending.Release();
        }
    }

    /// <summary>The next message; null when the other side has closed, or sends what is no text or too much of it.</summary>
    /// <exception cref="WebSocketException">The other side is gone.</exception>
    public async Task<byte[]?> ReceiveAsync(CancellationToken cancellationToken)
    {
        using var text = new MemoryStream();
        byte[] block = new byte[4096];
        while (true)
        {
            ValueWebSocketReceiveResult received = await socket.ReceiveAsync(block.AsMemory(), cancellationToken);
            if (received.MessageType != WebSocketMessageType.Text || text.Length + received.Count > ReceivedBytesMax)
            {
                return null;
            }

            text.Write(block, 0, received.Count);
            if (received.EndOfMessage)
            {
                return text.ToArray();
            }
        }
    }

    /// <summary>Says good-bye, if the other side still listens.</summary>
    public async Task CloseAsync(WebSocketCloseStatus status, string reason)
    {
        using var patience = new CancellationTokenSource(ClosePatience);
        try
        {
            if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
            {
                await socket.CloseOutputAsync(status, Shorten(reason), patience.Token);
            }
        }
        catch (Exception error) when (error is WebSocketException or OperationCanceledException or IOException)
        {
            // It is gone already.
            socket.Abort();
        }
    }

    public void Dispose()
    {
        socket.Dispose();
        _sending.Dispose();
    }

    /// <summary>A close frame has room for 123 bytes of reason.</summary>
    private static string Shorten(string reason)
    {
        const int bytesMax = 123;
        while (Encoding.UTF8.GetByteCount(reason) > bytesMax)
        {
            reason = reason[..^1];
        }

        return reason;
    }
}
