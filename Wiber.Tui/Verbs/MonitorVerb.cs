using System.CommandLine;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Monitor;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber monitor</c>: the cluster on a whole screen.</summary>
internal static class MonitorVerb
{
    private static readonly string[] LocaleVariables = ["LC_ALL", "LC_CTYPE", "LANG"];

    /// <summary>On Windows that does not depend on a locale.</summary>
    private static bool HasUnicode => OperatingSystem.IsWindows() || IsUtf8(Environment.GetEnvironmentVariable);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("monitor", "Watch and control the cluster in a full-screen terminal UI.", """
            Shows nodes, logs, topics and consumer groups live. Press ? for the keys. If the cluster is down, U starts it. The nodes
            keep running when you quit. `wiber` without a command opens the monitor in a folder that has a cluster.toml. Without
            a terminal, use `wiber status --watch`.

            Examples:
              wiber monitor
              wiber up --monitor
              wiber monitor --read-only      # for a production cluster
              wiber monitor --yes            # for a test cluster
            """);
        var yes = new Option<bool>("--yes", "-y") { Description = "Kill and stop nodes without confirmation." };
        var readOnly = new Option<bool>("--read-only")
        {
            Description = "Disable every command that changes the cluster, including publishing.",
        };
        var ascii = new Option<bool>("--ascii")
        {
            Description = "Use only ASCII characters. This is the default if the locale is not UTF-8.",
        };
        var picture = new Option<string?>("--picture")
        {
            Description = "On exit, save the last screen as an SVG file.",
            HelpName = "FILE",
            Hidden = true,
        };
        verb.AddOptions(yes, readOnly, ascii, picture);
        runner.Bind(verb, context => RunAsync(context, new MonitorOptions
        {
            AsksFirst = !context.Arguments.GetValue(yes),
            IsReadOnly = context.Arguments.GetValue(readOnly),
            IsAscii = context.Arguments.GetValue(ascii) || !HasUnicode,
            PicturePath = context.Arguments.GetValue(picture),
        }));
        return verb;
    }

    /// <summary>Runs the monitor as the global options say.</summary>
    /// <exception cref="CommandException">There is no terminal.</exception>
    public static Task<int> RunAsync(CommandContext context) =>
        RunAsync(context, new MonitorOptions { IsAscii = !HasUnicode });

    /// <exception cref="CommandException">There is no terminal to run the monitor on.</exception>
    public static void RequireTerminal(CommandContext context)
    {
        string? problem = context.IsJson ? "the monitor does not support --json"
            : !context.Streams.IsInputTerminal || !context.Streams.IsOutputTerminal ? "the monitor needs a terminal"
            : !OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("TERM") is null or "" or "dumb"
                ? "the monitor needs a terminal with cursor addressing, but TERM is unset or dumb"
            : null;
        if (problem is not null)
        {
            throw new CommandException(ExitCode.Usage, $"{problem}; for plain text output, run `wiber status --watch`");
        }
    }

    /// <summary>Whether the locale can show more than ASCII (setlocale(3): the first variable that is set counts).</summary>
    internal static bool IsUtf8(Func<string, string?> getVariable)
    {
        string locale = LocaleVariables.Select(getVariable).FirstOrDefault(value => !string.IsNullOrEmpty(value)) ?? "";
        return locale.Replace("-", "", StringComparison.Ordinal).Contains("utf8", StringComparison.OrdinalIgnoreCase);
    }

    private static async Task<int> RunAsync(CommandContext context, MonitorOptions options)
    {
        RequireTerminal(context);
        ClusterConfig config = await context.LoadClusterAsync();
        await new MonitorSession(config, options with
        {
            ConfigPath = context.ConfigPath,
            UsesColor = context.Streams.UsesColor,
            Client = context.ClientOptions with { ReportThrottling = null },
        }).RunAsync(context.CancellationToken);
        return ExitCode.Done;
    }
}
