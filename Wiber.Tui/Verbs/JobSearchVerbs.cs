using Wiber.Client;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs --by-error</c> and <c>wiber jobs --search</c>.</summary>
internal static class JobSearchVerbs
{
    public static async Task<int> ListCausesAsync(
        CommandContext context, WiberClient client, JobSelection selection, string? queue, long? max)
    {
        JobCauseList list =
            await client.GetJobCausesAsync(queue, selection.ReadFilter(context.Arguments), context.CancellationToken);
        JobCause[] shown = [.. list.Causes.Take(LimitOf(context, max))];
        context.Print(context.IsJson
            ? shown.Select(JsonLine.Of)
            : CausesText.ToTable(shown, context.Palette, needsQueue: queue is null));
        context.Output.Flush();
        Warn(context, list.Warning);
        if (list.Count - shown.Sum(cause => cause.Count) is > 0 and var rest)
        {
            context.Error.WriteLine($"wiber: {rest} more jobs have other causes; use --max to list up to 10000 causes");
        }

        if (list.Count == 0 && await selection.FindMissingRunAsync(client, context) is { } missing)
        {
            context.Error.WriteLine($"warning: {missing.Detail}");
        }

        return ExitCode.Done;
    }

    public static async Task<int> SearchAsync(CommandContext context, WiberClient client, string text, long? max)
    {
        (int limit, string? next, string? warning) = (LimitOf(context, max), null, null);
        var printer = new JobPrinter(context, needsQueue: true);
        using (var progress = new ProgressLine(context.Streams) { IsHidden = printer.IsVisible })
        {
            do
            {
                JobPage page = await client.SearchJobsAsync(
                    text, next, (int)Math.Min(limit - printer.Count, JobPage.JobsMax), context.CancellationToken);
                printer.Add(page.Jobs);
                (next, warning) = (page.Next, page.Warning);
                progress.Show(new ProgressReport($"jobs found so far: {printer.Count}", null));
            }
            while (next is not null && printer.Count < limit);
        }

        printer.Finish();
        Warn(context, warning);
        if (next is not null)
        {
            context.Error.WriteLine($"wiber: the search stopped after {limit} of its results, before it had examined every job; use --max to list more");
        }

        return ExitCode.Done;
    }

    private static void Warn(CommandContext context, string? warning)
    {
        if (warning is not null)
        {
            context.Error.WriteLine($"warning: {TerminalText.Escape(warning)}");
        }
    }

    private static int LimitOf(CommandContext context, long? max) =>
        (int?)max ?? (context.Streams.IsOutputTerminal ? JobsVerb.TableRows : int.MaxValue);
}
