using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary>Reads and prints the stored output of jobs.</summary>
internal static class JobOutputPrinter
{
    /// <summary>Prints only the output, and returns whether it was complete.</summary>
    public static async Task<bool> PrintAsync(CommandContext context, WiberClient client, QueueJob job)
    {
        if (await client.GetJobOutputAsync(job, context.CancellationToken) is not { } output)
        {
            context.Error.WriteLine($"wiber: {JobControl.DescribeMissingOutput(job, "--keep-output")}");
            return false;
        }

        context.Output.Write(
            context.IsJson ? JsonLine.Of(output) + "\n"
            : context.Streams.IsOutputTerminal ? string.Concat(SplitLines(output).Select(line => TerminalText.Escape(line) + "\n"))
            : output.GetText());
        if (!output.IsText && !context.IsJson)
        {
            context.Error.WriteLine($"wiber: the output of job {JobControl.PositionOf(job)} is not UTF-8, so it is printed in base64");
        }

        if (output.Truncated)
        {
            context.Error.WriteLine($"wiber: the output of job {JobControl.PositionOf(job)} is truncated");
        }

        return !output.Truncated;
    }

    /// <summary>Returns the lines of the output for a job's details, which are shown even if the output is unavailable.</summary>
    public static async Task<string[]> DescribeAsync(WiberClient client, QueueJob job, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetJobOutputAsync(job, cancellationToken) is not { } output ? []
                : output.Truncated ? [.. SplitLines(output), "(truncated)"]
                : SplitLines(output);
        }
        catch (WiberApiException error)
        {
            return [$"(unavailable: {error.Message})"];
        }
    }

    private static string[] SplitLines(JobOutput output) => output.GetText().TrimEnd('\r', '\n').Split(["\r\n", "\n"], StringSplitOptions.None);
}
