using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary>Prints a stream of messages, a message a line.</summary>
internal static class MessagePrinter
{
    /// <summary>Help on what is printed.</summary>
    public const string Notes = """
        Each message is printed as [2026-11-21 03:04:05.123] sender: text, and "sender: " is omitted if there is no sender.
        On a terminal, the time is local, and control characters are escaped (\n, \x1b), so that a message cannot control the
        terminal. In a pipe or file, the time is in UTC and ends with Z, and the text is unchanged. Binary payloads are shown in
        base64, and a null payload as (null). With --json, each message is printed as one line of JSON.
        """;

    /// <summary>Prints messages until they end or there were enough.</summary>
    public static Task PrintAsync(
        CommandContext context,
        Func<CancellationToken, IAsyncEnumerable<Message>> messages,
        long? countMax,
        bool isByTime = false) =>
        PrintAsync(context, context.Output, messages, countMax, isByTime);

    /// <summary>Prints messages to an output other than the context's.</summary>
    public static Task PrintAsync(
        CommandContext context,
        TextWriter output,
        Func<CancellationToken, IAsyncEnumerable<Message>> messages,
        long? countMax,
        bool isByTime = false) =>
        context.Streams.IsOutputClosed
            ? throw new CommandException(ExitCode.Usage, "cannot print messages because standard output is closed")
            : LinePrinter.PrintAsync(
                output,
                messages,
                message => context.IsJson
                    ? JsonLine.Of(message)
                    : MessageLine.Of(message, context.Streams.IsOutputTerminal, isByTime),
                countMax,
                context.CancellationToken);
}
