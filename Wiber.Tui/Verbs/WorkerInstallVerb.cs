using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber worker install</c>, and its hidden counterpart for Install-WiberWorker.</summary>
internal static class WorkerInstallVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("install", "Install `wiber run`, or a watcher that sends alerts, as a service and start it.", """
            After NAME, the arguments are those of `wiber run`. The program runs in the current directory, with the current PATH and
            the token of this command. The command returns when the worker has joined. An existing worker of that name is replaced,
            which also upgrades its copy of the CLI. When the service stops, running jobs may finish within --shutdown-grace.
            With --json, the program receives JSON, and the result is a line of `wiber worker status --json`.

            With --watch, the service runs `wiber doctor --watch` instead, and takes no TOPIC: only --webhook or a program,
            --webhook-format and --time-limit. The URL is stored like the token, where other users cannot read it.

            Examples:
              sudo wiber worker install render videos --queue render --attempts 3 --token-file render.token -- ./render
              wiber worker install audit orders --group audit --user -- ./audit
              sudo wiber worker install alerts --watch --webhook https://chat.example.org/hooks/ops
            """);
        var watch = new WatchArguments("Send an alert for each problem of the cluster, instead of consuming a topic.");
        Bind(runner, verb, context =>
        {
            if (context.Arguments.GetValue(watch.Watch))
            {
                return DescribeWatcher(context.Arguments);
            }

            ProgramCheck.Require(context.Arguments.GetRequiredValue<string[]>("PROGRAM"));
            return new WorkerProgram(ListRunArguments(context.Arguments));
        });

        // A service runs indefinitely, and has no copy of the Kafka bridge.
        Verb run = RunVerb.Create(runner);
        run.Options.Where(option => option.Name is not ("--max" or "--kafka")).ToList().ForEach(verb.Options.Add);
        run.Arguments.ToList().ForEach(verb.Arguments.Add);
        Array.ForEach<Option>([watch.Watch, watch.Webhook, watch.Format], verb.Options.Add);
        run.Arguments[0].Arity = ArgumentArity.ZeroOrOne;
        run.Arguments[1].Arity = ArgumentArity.ZeroOrMore;
        verb.Validators.Add(result =>
        {
            if (result.GetValue(watch.Watch))
            {
                run.Options.Where(option => option.Name != "--time-limit" && result.GetResult(option) is { Implicit: false })
                    .ToList().ForEach(option => result.AddError($"{option.Name} does not apply to --watch"));
            }
            else if ((result.GetResult(watch.Webhook) ?? result.GetResult(watch.Format)) is { Implicit: false } given)
            {
                result.AddError($"{given.Option.Name} requires --watch");
            }
            else if (
                run.Arguments.FirstOrDefault(argument => result.GetResult(argument) is not { Tokens.Count: > 0 }) is { } missing)
            {
                result.AddError($"{missing.Name} is missing; specify the topic and, after --, the program");
            }
            else
            {
                run.Validators.ForEach(validate => validate(result));
            }
        });
        return verb;
    }

    public static Command CreateForScript(CommandRunner runner)
    {
        var command = new Command("install-script", "Install a PowerShell script for Install-WiberWorker.") { Hidden = true };
        var words = new Argument<string[]>("PATH")
        {
            Description = "The script, the module's manifest, and the command that starts PowerShell.",
            Arity = new ArgumentArity(3, 4),
        };
        Bind(runner, command, context =>
        {
            string[] given = context.Arguments.GetRequiredValue(words);
            ProgramCheck.Require(given[2]);
            return new WorkerProgram(given[2..]) { Script = (given[0], given[1]) };
        });
        command.Arguments.Add(words);
        return command;
    }

    /// <summary>Translates the arguments of this command into those of <c>wiber run</c>.</summary>
    internal static string[] ListRunArguments(ParseResult parsed) => ["run", .. ListOptions(parsed), "--", .. ListWords(parsed)];

    /// <summary>The webhook goes into a variable, because every user can read the arguments of a service.</summary>
    internal static WorkerProgram DescribeWatcher(ParseResult parsed)
    {
        string[] program = ListWords(parsed);
        return WatchArguments.ReadReceiver(parsed, program) is { } webhook
            ? new WorkerProgram(["doctor", .. ListOptions(parsed)])
            {
                Variables = [$"{WatchArguments.WebhookVariable}={webhook.Url.AbsoluteUri}", .. ForwardProxy.ListSystemVariables()],
            }
            : program is [] ? throw new CommandException(ExitCode.Usage, "--watch requires --webhook, or a program after --")
            : new WorkerProgram(["doctor", .. ListOptions(parsed), "--", .. program]);
    }

    private static IEnumerable<string> ListOptions(ParseResult parsed) => parsed.CommandResult.Command.Options
        .Concat(parsed.RootCommandResult.Command.Options)
        .Where(option => option.Name is not ("--account" or "--user" or "--config" or "--token-file" or "--webhook"))
        .Select(option => parsed.GetResult(option))
        .OfType<OptionResult>()
        .Where(result => !result.Implicit)
        .SelectMany(result => result.Tokens.Select(token => token.Value).Prepend(result.Option.Name));

    /// <summary>The arguments after NAME. A watcher has no topic, so the first of them is its program.</summary>
    private static string[] ListWords(ParseResult parsed) =>
        parsed.GetValue<string>("TOPIC") is { } first ? [first, .. parsed.GetValue<string[]>("PROGRAM") ?? []] : [];

    private static void Bind(CommandRunner runner, Command command, Func<CommandContext, WorkerProgram> read)
    {
        Argument<string> name = WorkerVerb.CreateName();
        Option<bool> user = ServiceVerb.CreateUser();
        var account = new Option<string?>("--account")
        {
            Description = "The account that runs the worker. Default: its current one, or else the user who runs sudo; on Windows, "
                + "the virtual account of the service.",
            HelpName = "ACCOUNT",
        };
        command.Arguments.Add(name);
        command.Options.Add(account);
        command.Options.Add(user);
        runner.Bind(command, async context =>
        {
            var installer = WorkerInstaller.Open(context.Arguments.GetValue(user));
            WorkerRequest request = await ConnectAsync(context, read(context), context.Arguments.GetValue(account));
            await installer.InstallAsync(context.Arguments.GetRequiredValue(name), request, context.CancellationToken);
            return await WorkerVerb.PrintAsync(context, installer, context.Arguments.GetRequiredValue(name));
        });
    }

    /// <summary>Uses the cluster once, so that a wrong address or token does not replace a running worker.</summary>
    private static async Task<WorkerRequest> ConnectAsync(CommandContext context, WorkerProgram program, string? account)
    {
        ClusterConfig config = await context.LoadClusterAsync();
        using WiberClient client = context.Connect(config);
        await client.GetTopicsAsync(context.CancellationToken);
        string? token = context.ClientOptions.Token ?? ApiToken.FromEnvironment();
        if (token is null && (token = ClientLogin.Find(config)) is not null)
        {
            if (account is not null)
            {
                throw SetupException.InvalidInput(
                    $"{account} would get your token, {ClientLogin.PathOf(config)}; specify the worker's token with --token-file (-Token)");
            }

            context.Error.WriteLine(
                $"the worker gets the token in {ClientLogin.PathOf(config)}; to limit its rights, install it with a token of its own");
        }

        string? authority = config.Addresses is null ? config.Tls?.Authority : Environment.GetEnvironmentVariable(WiberClient.AuthorityVariable);
        IEnumerable<Uri> addresses = config.Addresses ?? config.Nodes.Select(node => node.ClientUri);
        string[] proxy = ForwardProxy.Find(context.ClientOptions, config) is null ? [] : ForwardProxy.ListVariables();
        return new WorkerRequest(
            ConsoleExecutable.Locate(), string.Join(',', addresses.Select(NodeAddress.Format)), program.Arguments)
        {
            Script = program.Script,
            Account = account,
            Token = token,
            Variables = [.. program.Variables.Union(proxy)],
            Authority = string.IsNullOrEmpty(authority) ? null : authority,
        };
    }

    /// <summary>The parts of a <see cref="WorkerRequest"/> that depend on what the service runs.</summary>
    internal sealed record WorkerProgram(string[] Arguments)
    {
        public (string Path, string Manifest)? Script { get; init; }

        public string[] Variables { get; init; } = [];
    }
}
