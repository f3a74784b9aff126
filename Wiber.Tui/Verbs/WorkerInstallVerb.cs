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
        var verb = new Verb("install", "Install `wiber run` as a service and start it.", """
            After NAME, the arguments are those of `wiber run`. The program runs in the current directory, with the current PATH and
            the token of this command. The command returns when the worker has joined. An existing worker of that name is replaced,
            which also upgrades its copy of the CLI. When the service stops, running jobs may finish within --shutdown-grace.
            With --json, the program receives JSON, and the result is a line of `wiber worker status --json`.

            Examples:
              sudo wiber worker install render videos --queue render --attempts 3 --token-file render.token -- ./render
              wiber worker install audit orders --group audit --user -- ./audit
            """);
        Bind(runner, verb, context =>
        {
            ProgramCheck.Require(context.Arguments.GetRequiredValue<string[]>("PROGRAM"));
            return (ListRunArguments(context.Arguments), null);
        });

        // A service runs indefinitely, and has no copy of the Kafka bridge.
        Verb run = RunVerb.Create(runner);
        run.Options.Where(option => option.Name is not ("--max" or "--kafka")).ToList().ForEach(verb.Options.Add);
        run.Arguments.ToList().ForEach(verb.Arguments.Add);
        verb.Validators.AddRange(run.Validators);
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
            return (given[2..], (given[0], given[1]));
        });
        command.Arguments.Add(words);
        return command;
    }

    /// <summary>Translates the arguments of this command into those of <c>wiber run</c>.</summary>
    internal static string[] ListRunArguments(ParseResult parsed) =>
    [
        "run",
        .. parsed.CommandResult.Command.Options.Concat(parsed.RootCommandResult.Command.Options)
            .Where(option => option.Name is not ("--account" or "--user" or "--config" or "--token-file"))
            .Select(option => parsed.GetResult(option))
            .OfType<OptionResult>()
            .Where(result => !result.Implicit)
            .SelectMany(result => result.Tokens.Select(token => token.Value).Prepend(result.Option.Name)),
        "--",
        parsed.GetRequiredValue<string>("TOPIC"),
        .. parsed.GetRequiredValue<string[]>("PROGRAM"),
    ];

    private static void Bind(
        CommandRunner runner, Command command, Func<CommandContext, (string[] Arguments, (string, string)? Script)> read)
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
            (string[] arguments, (string, string)? script) = read(context);
            WorkerRequest request = await ConnectAsync(context, arguments, context.Arguments.GetValue(account)) with { Script = script };
            await installer.InstallAsync(context.Arguments.GetRequiredValue(name), request, context.CancellationToken);
            return await WorkerVerb.PrintAsync(context, installer, context.Arguments.GetRequiredValue(name));
        });
    }

    /// <summary>Uses the cluster once, so that a wrong address or token does not replace a running worker.</summary>
    private static async Task<WorkerRequest> ConnectAsync(CommandContext context, string[] arguments, string? account)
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
        return new WorkerRequest(ConsoleExecutable.Locate(), string.Join(',', addresses.Select(NodeAddress.Format)), arguments)
        {
            Account = account,
            Token = token,
            Proxy = ForwardProxy.Find(context.ClientOptions, config) is null ? [] : ForwardProxy.ListVariables(),
            Authority = string.IsNullOrEmpty(authority) ? null : authority,
        };
    }
}
