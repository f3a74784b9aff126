using System.CommandLine;
using Wiber.Admin.Diagnostics;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Doctor;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber doctor</c>: looks for what is wrong with a cluster and its machine, and says what to do.</summary>
internal static class DoctorVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("doctor", "Find problems of the cluster and its jobs, and suggest fixes.", """
            On this machine, checks cluster.toml, the runtime, the node executable and the open file limit. For each local node,
            checks the ports, data directory, free space, fsync latency, and why it last exited. For the cluster, checks
            the leader, nodes, fault tolerance, membership, lag, replica consistency, clocks, versions and certificate expiry. To
            measure the disks, it writes small temporary files to the data directories.

            Prints one line per check: ok, warn (working, but with less margin than it should have) or fail, with a suggested fix.
            The exit code is 1 if a check failed, 2 if cluster.toml is missing or invalid, and 0 otherwise.
            With --json: {"ok", "findings": [{"result": "ok|warn|fail", "check", "target", "message", "action", "key"}]}.

            With --watch, runs until interrupted, and reports each problem of the cluster when it appears, gets worse and ends.
            It prints each alert, and sends it to --webhook, or to the standard input of PROGRAM. A delivery is retried until the
            webhook returns a 2xx status, or the program exits with 0. If the webhook was deleted, the exit code is 4.
            To run it as a service, use wiber worker install --watch.
            Teams Workflows, Google Chat and Discord receive their own format. Any other webhook, such as one of Slack or
            Mattermost, and with --json also the output and the program, receives {"text", "change": "new|worse|ended|test",
            "key", "cluster", "time", "result", "check", "target", "message", "action"}.

            Examples:
              wiber doctor
              wiber doctor --machine && wiber up
              wiber doctor --json | jq -r '.findings[] | select(.result != "ok") | .message'
              wiber doctor --test-alert --webhook https://chat.example.org/hooks/ops
              WIBER_WEBHOOK=https://chat.example.org/hooks/ops wiber doctor --watch
              wiber doctor --watch -- mail -s Wiber ops@example.org
            """);
        var machine = new Option<bool>("--machine") { Description = "Check only this machine. The cluster does not have to be running." };
        var watch = new WatchArguments("Send an alert for each problem of the cluster, until interrupted.");
        var test = new Option<bool>("--test-alert")
        {
            Description = "Send one test alert to the webhook or program, and exit: with 1 if it was not accepted.",
        };
        Option<long?> timeLimit = NumberOption.Time(
            "--time-limit", GroupConsumerOptions.TimeLimitMax,
            "With --watch, end a delivery after this time and retry it, up to 7d, or 0 for no limit. Default: 1m.");
        Argument<string[]> program = verb.AddArgument<string[]>(
            "PROGRAM", "With --watch, the program to run for each alert and its arguments, after --.", ArgumentArity.ZeroOrMore);
        Array.ForEach<Option>([machine, watch.Watch, watch.Webhook, watch.WebhookFile, watch.Format, test, timeLimit], verb.Options.Add);
        runner.Bind(verb, context =>
        {
            ParseResult given = context.Arguments;
            string[] command = given.GetValue(program) ?? [];
            if (given.GetValue(watch.Watch) || given.GetValue(test))
            {
                TimeSpan limit =
                    given.GetValue(timeLimit) is { } ms ? TimeSpan.FromMilliseconds(ms) : ProblemWatcher.DefaultTimeLimit;
                return given.GetValue(machine)
                    ? throw new CommandException(ExitCode.Usage, "alerts concern only the cluster; remove --machine")
                    : given.GetValue(test) ? WatchRun.TestAsync(context, WatchArguments.ReadReceiver(given, command), command, limit)
                    : WatchRun.RunAsync(context, WatchArguments.ReadReceiver(given, command), command, limit);
            }

            return command is [var word, ..]
                ? throw new CommandException(ExitCode.Usage, $"unexpected argument \"{word}\"; a program requires --watch")
                : (given.GetValue(watch.Webhook) ?? given.GetValue(watch.WebhookFile) ?? given.GetValue(watch.Format)) is not null
                    || given.GetValue(timeLimit) is not null
                    ? throw new CommandException(ExitCode.Usage, "--webhook, --webhook-file, --webhook-format and --time-limit require --watch")
                    : RunAsync(context, given.GetValue(machine));
        });
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, bool isMachineOnly)
    {
        ClusterConfig config;
        try
        {
            config = isMachineOnly ? context.LoadConfig() : await context.LoadClusterAsync();
        }
        catch (ClusterConfigException error)
        {
            Print(context, [ClusterFinding.Error("Config", "cluster.toml", error.Message, "Fix the file, or create one with wiber init.")]);
            return ExitCode.Usage;
        }
        catch (WiberApiException error) when (error.Code == "not_ready")
        {
            // Nodes that wait in recovery cannot describe their cluster, but they report why.
            using WiberClient waiting = await context.ConnectAsync();
            ClusterStatus status = await waiting.GetClusterStatusAsync(context.CancellationToken);
            Print(context, [.. new ClusterCheck(status, [], new ConsoleAdvice()).Run()]);
            return ExitCode.Failed;
        }

        using WiberClient client = context.Connect(config);
        List<ClusterFinding> findings = config.Addresses is null
            ? [.. await new HostCheck(config, client, new ConsoleAdvice()).RunAsync(context.CancellationToken)]
            : [];
        if (!isMachineOnly)
        {
            findings.AddRange(await new DoctorRun(config, client).CheckClusterAsync(context.CancellationToken));
        }

        Print(context, findings);
        return findings.Exists(finding => finding.Severity == FindingSeverity.Error) ? ExitCode.Failed : ExitCode.Done;
    }

    private static void Print(CommandContext context, IReadOnlyList<ClusterFinding> findings) =>
        context.Print(context.IsJson ? [JsonLine.Of(DoctorDocument.Of(findings))] : DoctorText.Lines(findings, context.Palette));
}
