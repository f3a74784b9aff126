using Wiber.Client.Diagnostics;
using Wiber.Client.Diagnostics.Alerts;
using Wiber.Client.Services;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Handlers;

namespace Wiber.Tui.Doctor;

/// <summary><c>wiber doctor --watch</c>: prints the alerts, and sends them to a webhook or a program.</summary>
internal static class WatchRun
{
    /// <summary>How long a delivery may continue after Ctrl+C or SIGTERM.</summary>
    private static readonly TimeSpan ShutdownGrace = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(CommandContext context, Uri? webhook, string[] program, TimeSpan timeLimit)
    {
        using var streams = new WorkerStreams(context.Streams);
        using WebhookReceiver? posts = webhook is null ? null : new(webhook);
        using var reader = new ProblemReader(
            context.Addresses is null ? context.LoadConfig() : null, context.Addresses ?? [], context.ClientOptions,
            new ConsoleAdvice());
        Func<Alert, CancellationToken, Task> send = posts is not null ? posts.SendAsync
            : program is [] ? (_, _) => Task.CompletedTask
            : new ProgramReceiver(program, context.IsJson, streams).SendAsync;
        var watcher = new ProblemWatcher(reader.ReadAsync, send, TimeProvider.System)
        {
            TimeLimit = timeLimit,
            OnAlert = alert => Print(context, alert),
            OnFailure = streams.Log,
        };
        using var stopping = new CancellationTokenSource();
        using CancellationTokenRegistration grace = context.CancellationToken.Register(() => stopping.CancelAfter(ShutdownGrace));
        streams.Log($"watching the problems of {reader.Cluster}{(ServiceLink.IsOpen ? "" : "; press Ctrl+C to stop")}");
        ServiceLink.ReportReady(ShutdownGrace);
        await watcher.RunAsync(context.CancellationToken, stopping.Token);
        if (watcher.DescribeUndelivered() is { } notice)
        {
            streams.Log(notice);
        }

        return ExitCode.Done;
    }

    private static void Print(CommandContext context, Alert alert)
    {
        context.Output.WriteLine(
            context.IsJson ? JsonLine.Of(AlertDocument.Of(alert))
                : $"{(ServiceLink.IsOpen ? "" : $"{alert.Time:u} ")}{alert.Text}");
        context.Output.Flush();
    }
}
