using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.Terminal;
using Wiber.Tui.Verbs;

namespace Wiber.Tui.CommandLine;

/// <summary>The command line of <c>wiber</c>.</summary>
internal static class WiberCommandLine
{
    /// <summary>An argument that begins with @ is a text, and no file with more arguments.</summary>
    private static readonly ParserConfiguration Configuration = new() { ResponseFileTokenReplacer = null };

    /// <summary>Parses and runs; answers the exit code.</summary>
    public static Task<int> RunAsync(string[] args, CommandStreams streams, CancellationToken cancellationToken) =>
        RunAsync(args, streams, clientDefaults: null, cancellationToken);

    /// <summary>The same, with other defaults for the command's clients, such as the timeouts of a test.</summary>
    public static async Task<int> RunAsync(
        string[] args, CommandStreams streams, WiberClientOptions? clientDefaults, CancellationToken cancellationToken)
    {
        streams = streams.ProtectTerminals();
        RootCommand root = Create(streams, clientDefaults);
        if (args.Length == 0 && HasTerminal(streams) && HasCluster())
        {
            args = ["monitor"];
        }

        if (args.Length == 0)
        {
            await InvokeAsync(root.Parse("--help"), streams with { Output = streams.Error }, cancellationToken);
            return ExitCode.Usage;
        }

        if (args is ["help", .. var command])
        {
            args = [.. command, "--help"];
        }

        ParseResult parsed = root.Parse(TextArguments.Protect(args, root), Configuration);
        string[] errors =
            [.. EmptyValues.Find(parsed.CommandResult), .. parsed.Errors.Count == 0 ? AmbiguousOptions.Find(parsed) : []];
        if (errors.Length + parsed.Errors.Count == 0 || parsed.Action is HelpWithNotes or PrintVersion)
        {
            return await InvokeAsync(parsed, streams, cancellationToken);
        }

        if (errors.Length > 0 || !ReportUnknownCommand(parsed, streams.Error))
        {
            foreach (string message in errors.Length > 0 ? errors : parsed.Errors.Select(Describe).Distinct())
            {
                streams.Error.WriteLine($"wiber: {message}");
            }

            streams.Error.WriteLine($"Try: {string.Join(' ', Path(parsed.CommandResult))} --help");
        }

        return ExitCode.Usage;
    }

    /// <summary>After an unknown command every argument is an error too, so only the command is reported.</summary>
    private static bool ReportUnknownCommand(ParseResult parsed, TextWriter error)
    {
        if (parsed.UnmatchedTokens is not [[not '-', ..] word, ..])
        {
            return false;
        }

        // The parser skips the unknown word, and takes "start" in "job start mail" for a command.
        IEnumerable<Token> before = parsed.Tokens.TakeWhile(token => token.Value != word).Where(token => token.Type == TokenType.Command);
        ParseResult alone = parsed.RootCommandResult.Command.Parse([.. before.Select(token => token.Value), word], Configuration);
        if (alone.Action is not ParseErrorAction suggestion || alone.CommandResult.Command.Subcommands.Count == 0)
        {
            return false;
        }

        error.WriteLine($"wiber: unknown command \"{word}\"");
        suggestion.ShowHelp = false;
        alone.Invoke(new InvocationConfiguration { Output = error, Error = TextWriter.Null });
        error.WriteLine($"Try: {string.Join(' ', Path(alone.CommandResult))} --help");
        return true;
    }

    private static bool HasTerminal(CommandStreams streams) => streams is { IsInputTerminal: true, IsOutputTerminal: true };

    private static bool HasCluster()
    {
        try
        {
            if (!ClusterAddresses.TryParse(Environment.GetEnvironmentVariable(ClusterConfig.PathVariable), out _))
            {
                ClusterConfig.Locate(InstalledService.FindDefaultConfig("."));
            }

            return true;
        }
        catch (ClusterConfigException)
        {
            // Who has no cluster yet is shown how to get one.
            return false;
        }
    }

    private static IEnumerable<string> Path(CommandResult command) =>
        command.Parent is CommandResult parent ? Path(parent).Append(command.Command.Name) : ["wiber"];

    private static string Describe(ParseError error) =>
        error.SymbolResult is ArgumentResult { Tokens.Count: 0, Parent: CommandResult } missing
            ? $"{missing.Argument.Name} is missing"
            : error.Message;

    private static Task<int> InvokeAsync(ParseResult parsed, CommandStreams streams, CancellationToken cancellationToken)
    {
        var configuration = new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,

            // Signals arrive through the token; see Interrupt.
            ProcessTerminationTimeout = null,
            Output = streams.Output,
            Error = streams.Error,
        };
        return parsed.InvokeAsync(configuration, cancellationToken);
    }

    internal static RootCommand Create(CommandStreams streams, WiberClientOptions? clientDefaults = null)
    {
        var root = new RootCommand("Start, break and watch a replicated cluster for messages and jobs.");
        var options = new GlobalOptions();
        options.AddTo(root);
        var all = new Option<bool>("--all") { Description = "With --help, list all commands and options." };
        root.Options.Add(all);
        foreach (Option option in root.Options)
        {
            if (option is HelpOption help)
            {
                help.Action = new HelpWithNotes((HelpAction)help.Action!, all);
            }
            else if (option is VersionOption version)
            {
                version.Action = new PrintVersion();
            }
        }

        var runner = new CommandRunner(options, streams, clientDefaults ?? new());
        Add("First steps", DemoVerb.Create, InitVerb.Create, UpVerb.Create, SendVerb.Create, ReceiveVerb.Create, DownVerb.Create);
        Add("Topics and messages", TopicsVerb.Create, HistoryVerb.Create, RequestVerb.Create, TransactionsVerb.Create, MirrorVerb.Create);
        Add("Fault injection and benchmarks",
            NodeVerbs.CreateKill, IsolationVerbs.CreateCut, IsolationVerbs.CreateSlow, IsolationVerbs.CreateSkew,
            IsolationVerbs.CreateHeal, FaultVerb.Create, BenchVerb.Create);
        Add("Health and monitoring",
            DoctorVerb.Create, StatusVerb.Create, MonitorVerb.Create, GatewayVerb.Create, LogsVerb.Create, TimeVerb.Create,
            DiagnosticsVerb.Create);
        Add("Queues, jobs and schedules",
            QueueVerb.Create, JobsVerb.Create, ScheduleVerb.Create, RunVerb.Create, GroupsVerb.Create, DeadVerb.Create, WorkerVerb.Create);
        Add("Nodes and data",
            NodeVerbs.CreateStart, NodeVerbs.CreateStop, RestartVerb.Create, ReloadVerb.Create, MemberVerbs.Create,
            BackupVerbs.CreateBackup, BackupVerbs.CreateRestore, ReclaimVerb.Create);
        Add("Production and security",
            SetupVerbs.CreateSetup, SetupVerbs.CreateBundle, SetupVerbs.CreateInstall, ServiceVerb.Create, CertVerb.Create,
            TokenVerb.Create, QuotasVerb.Create);
        return root;

        void Add(string section, params Func<CommandRunner, Verb>[] verbs)
        {
            foreach (Verb verb in verbs.Select(create => create(runner)))
            {
                verb.Section = section;
                AddAliases(verb);
                root.Subcommands.Add(verb);
            }
        }
    }

    /// <summary>Makes <c>list</c>, <c>delete</c> and <c>remove</c> aliases of the subcommands that have those effects.</summary>
    private static void AddAliases(Command parent)
    {
        foreach (Command command in parent.Subcommands)
        {
            string[] names = command.Name switch
            {
                "delete" or "remove" or "revoke" or "uninstall" => ["delete", "remove"],
                "status" => ["list"],
                _ => [],
            };
            foreach (string name in names.Except([command.Name]))
            {
                command.Aliases.Add(name);
            }
        }
    }
}

/// <summary>A command of <c>wiber</c> whose help ends with notes and examples.</summary>
internal sealed class Verb(string name, string description, string notes) : Command(name, description)
{
    /// <summary>What help shows after the options.</summary>
    public string Notes { get; } = notes;

    /// <summary>The heading under which <c>wiber --help --all</c> lists a top-level command.</summary>
    public string? Section { get; set; }

    /// <summary>Whether the command declares, starts or runs jobs, so that --timeout looks like their time limit.</summary>
    public bool DefinesJobs { get; set; }
}

internal static class CommandExtensions
{
    /// <summary>Adds options in the order in which help lists them.</summary>
    public static void AddOptions(this Command command, params IEnumerable<Option> options)
    {
        foreach (Option option in options)
        {
            command.Options.Add(option);
        }
    }

    /// <summary>Adds a required argument.</summary>
    public static Argument<string> AddArgument(this Command command, string name, string description) =>
        command.AddArgument<string>(name, description, ArgumentArity.ExactlyOne);

    public static Argument<T> AddArgument<T>(this Command command, string name, string description, ArgumentArity arity)
    {
        var argument = new Argument<T>(name) { Description = description, Arity = arity };
        command.Arguments.Add(argument);
        return argument;
    }
}

/// <summary>Prints the help of a command, and after it the verb's notes and examples.</summary>
internal sealed class HelpWithNotes(HelpAction help, Option<bool> all) : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        TextWriter output = parseResult.InvocationConfiguration.Output;
        if (parseResult.CommandResult.Command is RootCommand root)
        {
            RootHelp.Write(root, output, listsAll: parseResult.GetResult(all) is { Implicit: false });
        }
        else
        {
            // A parent's arguments do not apply to its subcommands, but the usage line would list them.
            Argument[] inherited = [.. (parseResult.CommandResult.Parent as CommandResult)?.Command.Arguments ?? []];
            Array.ForEach(inherited, argument => argument.Hidden = true);
            help.Invoke(parseResult);
            Array.ForEach(inherited, argument => argument.Hidden = false);
            output.WriteLine((parseResult.CommandResult.Command as Verb)?.Notes);
        }

        output.Flush();
        return ExitCode.Done;
    }
}

/// <summary>Prints name and version.</summary>
internal sealed class PrintVersion : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        parseResult.InvocationConfiguration.Output.WriteLine($"wiber {AppContext.GetData("Wiber.Version")}");
        parseResult.InvocationConfiguration.Output.Flush();
        return ExitCode.Done;
    }
}
