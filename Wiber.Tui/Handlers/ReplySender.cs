using System.Diagnostics;
using System.Text.Unicode;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Text;

namespace Wiber.Tui.Handlers;

/// <summary>Answers requests with what a program writes to its standard output. Messages that are no requests it only handles.</summary>
/// <param name="client">Sends the answers.</param>
/// <param name="program">The program; it keeps its output.</param>
/// <param name="error">Receives a line for each request that gets no reply.</param>
/// <param name="shutdown">Cancels a reply. An attempt's time limit does not, because the program has succeeded.</param>
internal sealed class ReplySender(WiberClient client, MessageProgram program, TextWriter error, CancellationToken shutdown)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a measured clock offset is reused, so that a backlog of expired requests is skipped quickly.</summary>
    private static readonly TimeSpan ClockAgeMax = TimeSpan.FromSeconds(10);

    private volatile MeasuredClock? _clock;

    /// <summary>Handles a message and answers it.</summary>
    /// <exception cref="MessageFailedException">The program failed.</exception>
    public async Task HandleAsync(Message message, CancellationToken cancellationToken)
    {
        ReplyAddress? address = ReplyAddress.Find(message);
        if (await IsExpiredAsync(address?.Deadline, cancellationToken))
        {
            Report(message, "was skipped, because it has timed out");
            return;
        }

        ReadOnlyMemory<byte> output = await program.RunAsync(message, cancellationToken);
        if (address is not null)
        {
            await ReplyAsync(message, Read(output), address.Deadline);
        }
        else if (message.GetHeaders().Any(header => header.Name == ReplyHeaders.ReplyTo))
        {
            Report(message, $"gets no reply: it needs a valid topic in {ReplyHeaders.ReplyTo}, and a {ReplyHeaders.CorrelationId} header");
        }
    }

    /// <summary>The deadline is in cluster time. If that is unknown, the request is processed.</summary>
    private async Task<bool> IsExpiredAsync(DateTimeOffset? deadline, CancellationToken cancellationToken)
    {
        if (deadline is null || deadline >= DateTimeOffset.UtcNow)
        {
            return false;
        }

        MeasuredClock? clock = _clock;
        if (clock is null || Stopwatch.GetElapsedTime(clock.At) > ClockAgeMax)
        {
            try
            {
                _clock = clock = new MeasuredClock((await client.MeasureClockAsync(cancellationToken)).Offset, Stopwatch.GetTimestamp());
            }
            catch (WiberApiException)
            {
                return false;
            }
        }

        return deadline < DateTimeOffset.UtcNow + clock.Offset;
    }

    /// <summary>The program has succeeded, so a reply that fails must not run it again.</summary>
    private async Task ReplyAsync(Message request, OutgoingMessage reply, DateTimeOffset? deadline)
    {
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                await client.ReplyAsync(request, reply, shutdown);
                return;
            }
            catch (WiberApiException fault) when (fault.IsTransient && fault.Code != WiberErrorCodes.DiskFull)
            {
                string reason = TerminalText.Escape(fault.Message);
                if (await IsExpiredAsync(deadline, shutdown))
                {
                    Report(request, $"was processed, but timed out before its reply was acknowledged: {reason}");
                    return;
                }

                if (isFirst)
                {
                    Report(request, $"was processed; retrying its reply: {reason}");
                }

                await Task.Delay(RetryBackoff, shutdown);
            }
            catch (Exception fault) when (fault is WiberApiException or ArgumentException)
            {
                Report(request, $"was processed, but its reply was rejected: {TerminalText.Escape(fault.Message)}");
                return;
            }
        }
    }

    private void Report(Message request, string outcome) =>
        error.WriteLine($"wiber: request {request.Topic}[{request.Partition}]@{request.Offset} {outcome}");

    /// <summary>Text without the line end behind it, as a shell takes the output of a command.</summary>
    private static OutgoingMessage Read(ReadOnlyMemory<byte> output) => Utf8.IsValid(output.Span)
        ? new OutgoingMessage { Payload = output.TrimEnd("\r\n"u8) }
        : OutgoingMessage.Binary(output);

    private sealed record MeasuredClock(TimeSpan Offset, long At);
}
