using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;

namespace Wiber.Node.Host;

/// <summary>The daemon's command line.</summary>
internal sealed record NodeCommandLine(string Id, string? ConfigPath, string? DataRoot, bool IsDetached)
{
    private const int WrongMsMax = 3_600_000;

    public const string Help = """
        wiber-node: one node of a Wiber cluster.

          wiber-node --id ID [--config FILE] [--data-root DIR] [--log-format NAME] [--detached]
          wiber-node --salvage SOURCE FILE

          --id ID            the id of the node in cluster.toml
          --config FILE      the cluster configuration file; default: $WIBER_CONFIG, then ./cluster.toml
          --data-root DIR    the folder for the data of all nodes; overrides cluster.toml
          --log-format NAME  text or json; overrides cluster.toml
          --detached         after startup, print "wiber-node: up" and detach from the terminal (used by `wiber up`)
          --service          run as a Windows service (used by `wiber service install`)
          --backup FILE      back up a stopped node to FILE and exit (used by `wiber backup --offline`)
          --restore FILE     create the node's data folder from a backup and exit (used by `wiber restore`); it takes the options
                             --as, --keep-tokens and --accept-loss of that command
          --salvage          back up the readable part of a data folder or backup (used by `wiber backup --salvage`)
          --version          print the version
          --help             print this help

        Only for tests of clusters on one machine:
          --test-clock-offset-ms N   offset the wall clock by N milliseconds
          --test-clock-drift-ppm N   make the clocks run fast by N parts per million
          --test-clock-step-ms N     step the wall clock by N milliseconds every 5 s, alternately forward and back
          --end-with PID FILE        run no node; wait for process PID to exit, then kill and delete the ephemeral cluster of FILE

        Exit codes: 0 stopped on request, 1 failed while running, 2 invalid arguments, invalid cluster.toml or a port in use.
        """;

    /// <summary>True for a process that the manager of services of Windows has started.</summary>
    public bool IsService { get; init; }

    /// <summary>Whether a command such as <c>wiber up</c> waits for the start. A Windows service is detached too, but has none.</summary>
    public bool HasLauncher => IsDetached && !IsService;

    /// <summary>How the node's log is written, if not as cluster.toml says.</summary>
    public LogFormat? LogFormat { get; init; }

    /// <summary>The backup to make of the node's folder, instead of running the node.</summary>
    public string? BackupPath { get; init; }

    /// <summary>The backup to make the node's folder from, instead of running the node.</summary>
    public string? RestorePath { get; init; }

    public RestoreOptions RestoreOptions { get; init; } = new();

    /// <summary>True if there is work on the node's folder to do, and no node to run.</summary>
    public bool IsOffline => BackupPath is not null || RestorePath is not null;

    /// <summary>How wrong the clocks are made on purpose.</summary>
    public ClockShift TestClock { get; init; }

    /// <summary>Reads the arguments. <paramref name="problem"/> says in one line what is wrong with them.</summary>
    public static bool TryParse(
        IReadOnlyList<string> arguments,
        [NotNullWhen(true)] out NodeCommandLine? commandLine,
        [NotNullWhen(false)] out string? problem)
    {
        var id = new Option<string>("--id");
        var config = new Option<string>("--config");
        var dataRoot = new Option<string>("--data-root");
        var detached = new Option<bool>("--detached");
        var service = new Option<bool>("--service");
        Option<string> logFormat = new Option<string>("--log-format").AcceptOnlyFromAmong("text", "json");
        var backup = new Option<string>("--backup");
        var restore = new Option<string>("--restore");
        var restoreAs = new Option<RestoreMode?>("--as");
        var keepTokens = new Option<string>("--keep-tokens") { Arity = ArgumentArity.ZeroOrOne };
        var acceptLoss = new Option<bool>("--accept-loss");
        Option<int> offsetMs = CreateClockOption("--test-clock-offset-ms", WrongMsMax);
        Option<int> driftPpm = CreateClockOption("--test-clock-drift-ppm", 10_000);
        Option<int> stepMs = CreateClockOption("--test-clock-step-ms", WrongMsMax);
        var command = new Command("wiber-node")
        {
            id, config, dataRoot, detached, service, logFormat, backup, restore, restoreAs, keepTokens, acceptLoss, offsetMs, driftPpm, stepMs,
        };

        // A path may begin with @.
        ParseResult parsed = command.Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0)
        {
            (commandLine, problem) = (null, $"{parsed.Errors[0].Message.ReplaceLineEndings("").Replace('\t', ' ')} See wiber-node --help.");
            return false;
        }

        // An empty list of tokens revokes all.
        string? keptTokens = parsed.GetResult(keepTokens) is null ? null : parsed.GetValue(keepTokens) ?? "";
        bool isService = parsed.GetValue(service);
        commandLine = new NodeCommandLine(
            parsed.GetValue(id) ?? "", parsed.GetValue(config), parsed.GetValue(dataRoot), isService || parsed.GetValue(detached))
        {
            IsService = isService,
            LogFormat = Enum.TryParse(parsed.GetValue(logFormat), ignoreCase: true, out LogFormat format) ? format : null,
            BackupPath = parsed.GetValue(backup),
            RestorePath = parsed.GetValue(restore),
            RestoreOptions = new RestoreOptions
            {
                As = parsed.GetValue(restoreAs),
                KeepTokens = keptTokens?.Split(',', StringSplitOptions.RemoveEmptyEntries),
                AcceptLoss = parsed.GetValue(acceptLoss),
            },
            TestClock = new ClockShift(parsed.GetValue(offsetMs), parsed.GetValue(driftPpm), parsed.GetValue(stepMs)),
        };
        problem = commandLine.FindProblem();
        return problem is null;
    }

    private static Option<int> CreateClockOption(string name, int max) => new(name)
    {
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (!int.TryParse(text, CultureInfo.InvariantCulture, out int number) || number < -max || number > max)
            {
                result.AddError($"{name} must be an integer from -{max} to {max}, not \"{text}\".");
            }

            return number;
        },
    };

    private string? FindProblem() => this switch
    {
        { Id: "" } => "--id is required: specify which node of cluster.toml to run",
        { BackupPath: not null, RestorePath: not null } => "--backup and --restore cannot be used together",
        { RestoreOptions.As: not (null or RestoreMode.Replacement or RestoreMode.Copy) } => "--as must be replacement or copy",
        { RestorePath: null } when RestoreOptions != new RestoreOptions() => "--as, --keep-tokens and --accept-loss require --restore",
        { IsService: true } when !OperatingSystem.IsWindows() => "--service is supported only on Windows",
        _ => null,
    };
}
