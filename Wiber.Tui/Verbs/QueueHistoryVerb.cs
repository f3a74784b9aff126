using System.CommandLine;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber queue history</c>.</summary>
internal static class QueueHistoryVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("history", "Show the done and dead jobs per hour.", """
            The cluster keeps the counts for 30 days. A job counts as dead in the hour of its death, even if it was then retried.
            With --json, prints one line per hour: {"start", "done", "dead"}.

            Examples:
              wiber queue history
              wiber queue history reports --since 7d
            """);
        Argument<string?> queue = verb.AddArgument<string?>(
            "QUEUE", "The queue. Default: all queues together.", ArgumentArity.ZeroOrOne);
        Option<DateTimeOffset?> since = FilterOptions.Time("--since", "Start with the hour of this time instead of showing 24 hours.");
        verb.Options.Add(since);
        runner.Bind(verb, async context =>
        {
            string? name = context.Arguments.GetValue(queue);
            using WiberClient client = await context.ConnectAsync();
            IReadOnlyList<QueueHour> hours =
                await client.GetQueueHistoryAsync(name, context.Arguments.GetValue(since), context.CancellationToken);
            context.Print(context.IsJson ? hours.Select(JsonLine.Of) : HistoryText.ToTable(hours, context.Palette));
            return ExitCode.Done;
        });
        return verb;
    }
}
