using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;

namespace Wiber.Tui.Doctor;

/// <summary><c>wiber doctor --watch</c>: prints the alerts, and sends them to a webhook or a program.</summary>
internal static class WatchRun
{
    /// <summary>How long a delivery may continue after Ctrl+C or SIGTERM.</summary>
    private static readonly TimeSpan ShutdownGrace = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(CommandContext context, WebhookReceiver? webhook, string[] program, TimeSpan timeLimit)
    {
        if (webhook is null && program is [])
        {
            context.EndWithReader();
        }

        using var streams = new WorkerStreams(context.Streams);
        using var reader = new ProblemReader(
            context.Addresses is null ? context.LoadConfig() : null, context.Addresses ?? [], context.ClientOptions,
            new ConsoleAdvice());
        var watcher = new ProblemWatcher(reader.ReadAsync, SelectReceiver(context, webhook, program, streams), TimeProvider.System)
        {
            TimeLimit = timeLimit,
            GetPause = () => webhook?.Interval ?? TimeSpan.Zero,

            // Power Automate turns off a flow that has had no trigger for 90 days.
            SendsMonthlyTest = webhook?.Service == WebhookBody.Teams,
            OnAlert = alert => Print(context, alert),
            OnFailure = streams.Log,
        };
        using var stopping = new CancellationTokenSource();
        using CancellationTokenRegistration grace = context.CancellationToken.Register(() => stopping.CancelAfter(ShutdownGrace));
        streams.Log($"watching the problems of {reader.Cluster}{(ServiceLink.IsOpen ? "" : "; press Ctrl+C to stop")}");
        ServiceLink.ReportReady(ShutdownGrace);
        try
        {
            await watcher.RunAsync(context.CancellationToken, stopping.Token);
            return ExitCode.Done;
        }
        catch (DeliveryException)
        {
            return ServiceLink.NoRestartExitCode;
        }
        finally
        {
            if (watcher.DescribeUndelivered() is { } notice)
            {
                streams.Log(notice);
            }
        }
    }

    /// <summary>Sends one test alert, without a retry. It does not contact the cluster.</summary>
    public static async Task<int> TestAsync(CommandContext context, WebhookReceiver? webhook, string[] program, TimeSpan timeLimit)
    {
        if (webhook is null && program is [])
        {
            throw new CommandException(ExitCode.Usage, "--test-alert requires --webhook, or a program after --");
        }

        using var streams = new WorkerStreams(context.Streams);
        var alert = Alert.CreateTest(FindClusterName(context));
        Print(context, alert);
        DeliveryException? failure = await ProblemWatcher.TrySendAsync(
            SelectReceiver(context, webhook, program, streams), alert, timeLimit, TimeProvider.System, context.CancellationToken);
        if (failure is not null)
        {
            throw new CommandException(ExitCode.Failed, $"the test alert was not delivered: {failure.Message}");
        }

        streams.Log($"{webhook?.Name ?? program[0]} accepted the test alert; check that it has arrived");
        return ExitCode.Done;
    }

    private static string FindClusterName(CommandContext context)
    {
        try
        {
            return context.Addresses is { } addresses ? ProblemReader.NameOf(addresses) : context.LoadConfig().Name;
        }
        catch (ClusterConfigException)
        {
            // A receiver can be tested before there is a cluster.
            return "Wiber";
        }
    }

    private static Func<Alert, CancellationToken, Task> SelectReceiver(
        CommandContext context, WebhookReceiver? webhook, string[] program, WorkerStreams streams) =>
        webhook is not null ? webhook.SendAsync
        : program is [] ? (_, _) => Task.CompletedTask
        : new ProgramReceiver(program, context.IsJson, streams).SendAsync;

    private static void Print(CommandContext context, Alert alert)
    {
        context.Output.WriteLine(
            context.IsJson ? WebhookBody.ToJsonLine(alert)
                : $"{(ServiceLink.IsOpen ? "" : $"{alert.Time:u} ")}{alert.Text}");
        context.Output.Flush();
    }
}
