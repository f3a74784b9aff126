using Wiber.Client;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs show --follow</c>: prints a job's lines on standard output, and remarks on standard error.</summary>
internal static class JobFollowing
{
    public static async Task<int> RunAsync(CommandContext context, WiberClient client, string? queue, JobSelection selection)
    {
        QueueJob[] jobs = await selection.ReadAsync(client, context, queue).SelectMany(page => page).Take(2).ToArrayAsync(context.CancellationToken);
        if (jobs is [])
        {
            context.Error.WriteLine(await selection.DescribeNoMatchAsync(client, context, queue));
            return ExitCode.Failed;
        }

        QueueJob job = jobs.Length == 1
            ? jobs[0]
            : throw new CommandException(ExitCode.Usage, "--follow needs a single job, but several match; specify its ID");
        string name = TerminalText.Escape(JobNames.Of(job));
        if (job.Status is JobStatus.Waiting or JobStatus.Postponed)
        {
            context.Error.WriteLine($"wiber: job {name} is {job.State}");
        }

        context.EndWithReader();
        await foreach (JobLinePage page in client.FollowPagesAsync(job.Queue, job.ToRange(), context.CancellationToken))
        {
            job = page.Job;
            foreach (JobLine line in page.Lines)
            {
                Print(context, line);
            }

            await context.Output.FlushAsync(context.CancellationToken);
        }

        string cause = job is { Status: JobStatus.Dead, LastError: { } error } ? $": {TerminalText.Escape(JobError.Summarize(error))}" : "";
        context.Error.WriteLine($"wiber: job {name} is {job.State}{cause}");
        return job.Status == JobStatus.Done ? ExitCode.Done : ExitCode.Failed;
    }

    private static void Print(CommandContext context, JobLine line)
    {
        if (context.IsJson)
        {
            context.Output.WriteLine(JsonLine.Of(line));
        }
        else if (line.Kind == JobLine.Output)
        {
            context.Output.WriteLine(context.Streams.IsOutputTerminal ? TerminalText.EscapeLines(line.Text) : line.Text);
        }
        else
        {
            context.Output.Flush();
            context.Error.WriteLine(TerminalText.Escape(line.ToString()));
        }
    }
}
