using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary>Reads and prints the stored output of jobs.</summary>
internal static class JobOutputPrinter
{
    /// <summary>Prints only the output, and returns whether it is the complete output of a job that is done.</summary>
    public static async Task<bool> PrintAsync(CommandContext context, QueueJob job, JobOutput? output)
    {
        if (output is null)
        {
            context.Error.WriteLine($"wiber: {JobControl.DescribeMissingOutput(job, "--keep-output")}");
            return false;
        }

        bool isTerminal = context.Streams.IsOutputTerminal;
        if (context.IsJson || isTerminal || output.IsText)
        {
            context.Output.Write(
                context.IsJson ? JsonLine.Of(output) + "\n"
                : isTerminal ? string.Concat(output.GetLines().Select(line => TerminalText.Escape(line) + "\n"))
                : output.GetText());

            // A warning, or the bytes of the next job, must not overtake this text.
            await context.Output.FlushAsync(context.CancellationToken);
        }
        else
        {
            await context.Streams.BinaryOutput.WriteAsync(output.Payload, context.CancellationToken);
        }

        if (isTerminal && !output.IsText && !context.IsJson)
        {
            context.Error.WriteLine($"wiber: the output of job {JobControl.NameOf(job)} is not UTF-8, so it is printed in base64");
        }

        if (output.Truncated)
        {
            context.Error.WriteLine($"wiber: the output of job {JobControl.NameOf(job)} is truncated; {JobOutput.Limits}");
        }

        if (job.Status != JobStatus.Done)
        {
            string cause = job.LastError is { } error ? $": {JobError.Summarize(error)}" : "";
            context.Error.WriteLine($"wiber: job {JobControl.NameOf(job)} is {job.State}{cause}");
        }

        return job.Status == JobStatus.Done && !output.Truncated;
    }

    /// <summary>Returns the lines of the output for a job's details, which are shown even if the output is unavailable.</summary>
    public static async Task<string[]> DescribeAsync(WiberClient client, QueueJob job, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetLastOutputAsync(job, cancellationToken) is { } output ? Describe(output) : [];
        }
        catch (WiberApiException error)
        {
            return [$"(unavailable: {error.Message})"];
        }
    }

    public static string[] Describe(JobOutput output) => output.Truncated ? [.. output.GetLines(), "(truncated)"] : output.GetLines();
}
