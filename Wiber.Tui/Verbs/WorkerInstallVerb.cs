using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Platform;
using Wiber.Protocol.Security;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber worker install</c>, and its hidden counterpart for Install-WiberWorker.</summary>
internal static class WorkerInstallVerb
{
    private const string ProgramIsMissing = "PROGRAM is missing; specify it after --";

    private static readonly string[] GroupOptions = ["--latest", "--payload-file", "--dead-topic"];

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("install", "Install a worker, or a watcher that sends alerts, as a service and start it.", """
            The service runs `wiber queue run` with the same options, for the queue NAME or that of --queue.
            With TOPIC and --group, it runs `wiber run` instead, which passes the payload on standard input.

            The program runs in the current directory, with the current PATH and the token of this command. The command returns when
            the worker has joined. An existing worker of that name is replaced, which also upgrades its copy of the CLI. When the
            service stops, running jobs may finish within --shutdown-grace.
            With --json, the program receives JSON, and the result is a line of `wiber worker status --json`.

            With --watch, the service runs `wiber doctor --watch` instead, and takes no TOPIC: only --webhook-file or a program,
            --webhook-format and --time-limit. The URL is stored like the token, where other users cannot read it.

            Examples:
              sudo wiber worker install render --token-file render.token -- ./render
              sudo wiber worker install render-2 --queue render --parallel 4 -- ./render
              wiber worker install audit orders --group audit --user -- ./audit
              sudo wiber worker install alerts --watch --webhook-file webhook.url
            """);
        var watch = new WatchArguments("Send an alert for each problem of the cluster, instead of consuming a topic.");
        watch.Webhook.Hidden = true;
        Bind(runner, verb, context =>
        {
            if (context.Arguments.GetValue(watch.Watch))
            {
                return DescribeWatcher(context.Arguments);
            }

            string[] arguments = ListRunArguments(context.Arguments);
            string[] words = ListWords(context.Arguments);
            string? queue = FindQueue(context.Arguments);
            ProgramCheck.Require(queue is null ? words[1..] : words);
            return new WorkerProgram(arguments) { Queue = queue };
        });

        // A service runs indefinitely, and has no copy of the Kafka bridge.
        Verb run = RunVerb.Create(runner);
        verb.DefinesJobs = true;
        run.Options.Where(option => option.Name is not ("--max" or "--kafka")).ToList().ForEach(verb.Options.Add);
        run.Arguments.ToList().ForEach(verb.Arguments.Add);
        var queueName = new Option<string?>("--queue") { Description = "The queue, if it is not NAME.", HelpName = "QUEUE" };
        var stdin = new Option<bool>("--stdin") { Description = "In a queue, pass the payload on standard input instead of in a file." };
        Array.ForEach<Option>([queueName, stdin, watch.Watch, watch.Webhook, watch.WebhookFile, watch.Format], verb.Options.Add);
        run.Arguments[0].Arity = ArgumentArity.ZeroOrOne;
        run.Arguments[1].Arity = ArgumentArity.ZeroOrMore;
        verb.Validators.Add(result =>
        {
            if (result.GetValue(watch.Watch))
            {
                run.Options.Concat([queueName, stdin])
                    .Where(option => option.Name != "--time-limit" && result.GetResult(option) is { Implicit: false })
                    .ToList().ForEach(option => result.AddError($"{option.Name} does not apply to --watch"));
            }
            else if ((result.GetResult(watch.Webhook) ?? result.GetResult(watch.WebhookFile) ?? result.GetResult(watch.Format))
                is { Implicit: false } given)
            {
                result.AddError($"{given.Option.Name} requires --watch");
            }
            else if (result.GetResult(run.Arguments[0]) is not { Tokens.Count: > 0 })
            {
                result.AddError(ProgramIsMissing);
            }
            else if (result.GetResult("--group") is not null && result.GetResult(queueName) is not null)
            {
                result.AddError("--group and --queue cannot be used together");
            }
            else if (result.GetResult("--group") is not null)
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

    /// <summary>Translates the arguments of this command into those of <c>wiber queue run</c> or <c>wiber run</c>.</summary>
    /// <exception cref="CommandException">They mix the two forms. A validator cannot tell, because it does not see where -- is.</exception>
    internal static string[] ListRunArguments(ParseResult parsed)
    {
        bool Has(string option) => parsed.GetResult(option) is OptionResult { Implicit: false };

        string[] words = ListWords(parsed);
        string? queue = FindQueue(parsed);

        // The parser takes the first word after NAME for the topic, even after --.
        Token first = parsed.GetResult("TOPIC")!.Tokens[0];
        bool hasTopic = queue is null
            || parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash).Any(token => ReferenceEquals(token, first));
        if (hasTopic && words.Length < 2)
        {
            throw new CommandException(ExitCode.Usage, ProgramIsMissing);
        }

        if (queue is null)
        {
            return Has("--stdin")
                ? throw new CommandException(ExitCode.Usage, "--stdin applies only to a queue; with --group, it is the default")
                : ["run", .. ListOptions(parsed), "--", .. words];
        }

        if (hasTopic)
        {
            throw new CommandException(
                ExitCode.Usage,
                "TOPIC requires --group; for a queue, omit TOPIC, add --stdin if the program reads standard input, and "
                + Remedies.Declare(queue, words[0]));
        }

        return GroupOptions.FirstOrDefault(Has) is { } option
            ? throw new CommandException(ExitCode.Usage, $"{option} requires --group; a queue follows its policy")
            : ["queue", "run", .. ListOptions(parsed, omitted: "--queue"), "--", queue, .. words];
    }

    /// <summary>The webhook goes into a variable, because every user can read the arguments of a service.</summary>
    internal static WorkerProgram DescribeWatcher(ParseResult parsed)
    {
        string[] program = ListWords(parsed);
        if (program is [] && parsed.GetValue<string?>("--webhook-file") is null)
        {
            throw new CommandException(
                ExitCode.Usage,
                "--watch requires --webhook-file, or a program after --; sudo logs arguments and preserved variables, so replace a URL "
                + "that you have passed through it");
        }

        return WatchArguments.ReadReceiver(parsed, program) is { } webhook
            ? new WorkerProgram(["doctor", .. ListOptions(parsed)])
            {
                Variables = [$"{WatchArguments.WebhookVariable}={webhook.Url.AbsoluteUri}", .. ForwardProxy.ListSystemVariables()],
            }
            : new WorkerProgram(["doctor", .. ListOptions(parsed), "--", .. program]);
    }

    /// <summary>Returns null for a member of a consumer group.</summary>
    private static string? FindQueue(ParseResult parsed) =>
        parsed.GetResult("--group") is null ? parsed.GetValue<string?>("--queue") ?? parsed.GetRequiredValue<string>("NAME") : null;

    private static IEnumerable<string> ListOptions(ParseResult parsed, string? omitted = null) => parsed.CommandResult.Command.Options
        .Concat(parsed.RootCommandResult.Command.Options)
        .Where(option => option.Name is not ("--account" or "--user" or "--config" or "--token-file" or "--webhook-file"))
        .Where(option => option.Name != omitted)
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
        command.AddOptions(account, user);
        runner.Bind(command, async context =>
        {
            WorkerProgram program = read(context);
            var installer = WorkerInstaller.Open(context.Arguments.GetValue(user));
            WorkerRequest request = await ConnectAsync(context, program, context.Arguments.GetValue(account));
            await installer.InstallAsync(context.Arguments.GetRequiredValue(name), request, context.CancellationToken);
            return await WorkerVerb.PrintAsync(context, installer, context.Arguments.GetRequiredValue(name));
        });
    }

    /// <summary>Uses the cluster once, so that a wrong address, token or queue does not replace a running worker.</summary>
    private static async Task<WorkerRequest> ConnectAsync(CommandContext context, WorkerProgram program, string? account)
    {
        ClusterConfig config = await context.LoadClusterAsync();
        using WiberClient client = context.Connect(config);
        await client.ListTopicsAsync(ReadConsistency.Local, context.CancellationToken);
        if (program.Queue is { } queue)
        {
            await client.GetQueueAsync(queue, context.CancellationToken);
        }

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
        string[] id = config.RequiredCluster is { } cluster ? [$"{ClusterAddresses.IdVariable}={cluster}"] : [];
        return new WorkerRequest(
            ConsoleExecutable.Locate(), ClusterAddresses.Format(addresses), program.Arguments)
        {
            Script = program.Script,
            Account = account,
            Token = token,
            Variables = [.. program.Variables.Union(proxy), .. id],
            Authority = string.IsNullOrEmpty(authority) ? null : authority,
        };
    }

    /// <summary>The parts of a <see cref="WorkerRequest"/> that depend on what the service runs.</summary>
    internal sealed record WorkerProgram(string[] Arguments)
    {
        public (string Path, string Manifest)? Script { get; init; }

        public string[] Variables { get; init; } = [];

        /// <summary>The queue that must exist before the worker is installed, or null.</summary>
        public string? Queue { get; init; }
    }
}
