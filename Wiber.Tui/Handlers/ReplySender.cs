using System.Text.Unicode;
using Wiber.Client;
using Wiber.Client.Consuming;

namespace Wiber.Tui.Handlers;

/// <summary>Answers requests with what a program writes to its standard output. Messages that are no requests it only handles.</summary>
/// <param name="client">Sends the answers.</param>
/// <param name="program">The program; it keeps its output.</param>
/// <param name="streams">Receives a line for each request that gets no reply.</param>
/// <param name="shutdown">Cancels a reply. An attempt's time limit does not, because the program has succeeded.</param>
internal sealed class ReplySender(WiberClient client, MessageProgram program, WorkerStreams streams, CancellationToken shutdown)
{
    private readonly WorkerReplies _replies = new(client);

    /// <summary>Handles a message and answers it.</summary>
    /// <exception cref="MessageFailedException">The program failed.</exception>
    public async Task HandleAsync(Message message, CancellationToken cancellationToken)
    {
        if (await _replies.IsExpiredAsync(message, cancellationToken))
        {
            Report(message, "was skipped, because it has timed out");
            return;
        }

        ReadOnlyMemory<byte> output = await program.RunAsync(message, cancellationToken);
        if (message.Job?.Postponement is not null)
        {
            return;
        }

        if (ReplyAddress.Find(message) is not null)
        {
            await _replies.SendAsync(message, Read(output), outcome => Report(message, outcome), shutdown);
        }
        else if (message.GetHeaders().Any(header => header.Name == ReplyHeaders.ReplyTo))
        {
            Report(message, $"gets no reply: it needs a valid topic in {ReplyHeaders.ReplyTo}, and a {ReplyHeaders.CorrelationId} header");
        }
    }

    private void Report(Message request, string outcome) =>
        streams.Log($"request {request.Topic}[{request.Partition}]@{request.Offset} {outcome}");

    /// <summary>Text without the line end behind it, as a shell takes the output of a command.</summary>
    private static OutgoingMessage Read(ReadOnlyMemory<byte> output) => Utf8.IsValid(output.Span)
        ? new OutgoingMessage { Payload = output.TrimEnd("\r\n"u8) }
        : OutgoingMessage.Binary(output);
}
