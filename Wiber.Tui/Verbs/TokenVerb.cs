using System.CommandLine;
using System.Text.Json;
using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber token</c>: creates, lists, rotates and revokes API tokens.</summary>
internal static class TokenVerb
{
    private const long LifetimeMsMax = 36_500 * 86_400_000L;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("token", "Create, list, rotate and revoke API tokens.", """
            With an admin token, the commands work from any machine and take effect on every node. Without one, or without a
            majority, all but rotate use the token file of [security] tokens in cluster.toml. The exit code is 3 if a node has not
            confirmed a change.

            Examples:
              export WIBER_TOKEN=$(wiber token create me --role admin)
              wiber token create sensors --role write --out-file sensors.token
              wiber token list
              wiber token rotate sensors --out-file sensors.token
              wiber token revoke sensors
            """);
        verb.Subcommands.Add(CreateCreate(runner));
        verb.Subcommands.Add(CreateList(runner));
        verb.Subcommands.Add(CreateRotate(runner));
        verb.Subcommands.Add(CreateRevoke(runner));
        return verb;
    }

    private static Verb CreateCreate(CommandRunner runner)
    {
        var verb = new Verb("create", "Create a token and print it.", """
            The token is printed once and cannot be recovered. A pattern is a name, or a prefix followed by *. With any pattern,
            the token has rights only on what its patterns match. To limit how much it uses, see wiber quotas.
            With --json: {"name", "role", "token", "expiresAt", "source": "cluster|file", "unconfirmed": [{"node", "problem"}]}.

            Examples:
              export WIBER_TOKEN=$(wiber token create me --role admin)
              wiber token create shop --role write --topic 'shop.*' --group 'shop.*' --expires-in 90d
            """);
        Argument<string> name = verb.AddArgument("NAME", "The token name, which identifies it in the token list and in logs.");
        var role = new Option<ApiRole>("--role")
        {
            Description = "The role: monitor (no messages), read, write (publish, and consume in groups) or admin (everything).",
            HelpName = "monitor|read|write|admin",
            Required = true,
        };
        Option<string[]> topics = PatternOption("--topic", "Limit the token to matching topics. Repeatable.");
        Option<string[]> groups = PatternOption("--group", "Limit the token to matching groups. Repeatable.");
        Option<string[]> transactions = PatternOption(
            "--transactional-id", "Limit the token to matching transactional ids. Repeatable. Default: the group patterns.");
        Option<long?> lifetime = LifetimeOption("never");
        var inFile =
            new Option<bool>("--in-file") { Description = "Store the token in the token file, for use without a majority." };
        var outFile = new Option<string?>("--out-file")
        {
            Description =
                "Save the token in a new file that only you can read, as --token-file requires. Only --json then prints it.",
            HelpName = "FILE",
        };
        Array.ForEach<Option>([role, topics, groups, transactions, lifetime, inFile, outFile], verb.Options.Add);
        Bind(runner, verb, async (context, tokens) =>
        {
            ParseResult arguments = context.Arguments;
            if (!Enum.IsDefined(arguments.GetRequiredValue(role)))
            {
                throw new CommandException(ExitCode.Usage, "--role must be monitor, read, write or admin");
            }

            var wanted = new NewToken
            {
                Name = arguments.GetRequiredValue(name),
                Role = TokenFile.NameOf(arguments.GetRequiredValue(role)),
                Topics = arguments.GetValue(topics) is [_, ..] topicPatterns ? topicPatterns : null,
                Groups = arguments.GetValue(groups) is [_, ..] groupPatterns ? groupPatterns : null,
                TransactionalIds = arguments.GetValue(transactions) is [_, ..] idPatterns ? idPatterns : null,
                ExpiresAt = arguments.GetValue(lifetime) is { } ms ? DateTimeOffset.UtcNow.AddMilliseconds(ms) : null,
            };
            string? path = arguments.GetValue(outFile);
            TokenChange change = path is null
                ? await tokens.CreateAsync(wanted, arguments.GetValue(inFile), context.CancellationToken)
                : await tokens.CreateAndSaveAsync(wanted, path, arguments.GetValue(inFile), context.CancellationToken);
            var document = new NewTokenDocument(
                change.Name, wanted.Role, change.Token!, wanted.ExpiresAt, change.Source, change.Unconfirmed);
            if (context.IsJson || path is null)
            {
                context.Output.WriteLine(context.IsJson ? JsonLine.Of(document) : change.Token);
            }

            context.Error.WriteLine(
                $"created token {change.Name} with role {wanted.Role} in {PlaceOf(context, change)}; "
                + (path is null ? "save it now, because it cannot be shown again" : $"saved it in {path}"));
            return Confirm(context, change.Unconfirmed, "does not accept the token yet");
        });
        return verb;
    }

    private static Verb CreateList(CommandRunner runner)
    {
        var verb = new Verb("list", "List the names, roles and limits of all tokens.", """
            With --json: {"tokens": [{"name", "role", "rules", "expiresAt", "previousExpiresAt", "source", "nodes"}],
            "unconfirmed": [{"node", "problem"}]}.

            Examples:
              wiber token list
            """);
        Bind(runner, verb, async (context, tokens) =>
        {
            TokenList list = await tokens.ListAsync(context.CancellationToken);
            context.Print(context.IsJson ? [JsonLine.Of(list)] : list.Tokens.Select(Describe));
            foreach (UnconfirmedNode node in list.Unconfirmed)
            {
                context.Error.WriteLine($"wiber: the list may lack tokens of {node.Node}: {node.Problem}");
            }

            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateRotate(CommandRunner runner)
    {
        var verb = new Verb("rotate", "Give a token a new secret and print it.", """
            The token keeps its name, rights, quotas, topics and schedules. The old secret and its connections keep working for the
            grace period. The command needs an admin token and a majority. A token of a token file moves into the cluster; to use
            an admin's new secret without a majority, copy this machine's updated token file to the nodes.
            With --json: {"name", "role", "token", "expiresAt", "previousExpiresAt", "unconfirmed": [{"node", "problem"}]}.

            Examples:
              wiber token rotate shop --grace 7d --out-file shop.token
              wiber token rotate shop --grace 0
            """);
        Argument<string> name = verb.AddArgument("NAME", "The token name.");
        Option<long?> grace = NumberOption.Time(
            "--grace", TokenRotation.GraceMsMax,
            "Keep earlier secrets valid for at most this time, such as 30m or 7d. Use 0 for a leaked secret. Default: 24h.");
        Option<long?> lifetime = LifetimeOption("its current expiry");
        var outFile = new Option<string?>("--out-file")
        {
            Description = "Save the secret in a new file, or replace the old one in its file. Only --json then prints it.",
            HelpName = "FILE",
        };
        Array.ForEach<Option>([grace, lifetime, outFile], verb.Options.Add);
        Bind(runner, verb, async (context, tokens) =>
        {
            ParseResult arguments = context.Arguments;
            string? path = arguments.GetValue(outFile);
            var rotation = new TokenRotation(
                arguments.GetValue(grace), arguments.GetValue(lifetime) is { } ms ? DateTimeOffset.UtcNow.AddMilliseconds(ms) : null);
            RotatedToken rotated = await tokens.RotateAsync(arguments.GetRequiredValue(name), rotation, path, context.CancellationToken);
            if (context.IsJson || path is null)
            {
                context.Output.WriteLine(
                    context.IsJson ? JsonSerializer.Serialize(rotated, RotationJsonContext.Default.RotatedToken) : rotated.Token);
            }

            context.Error.WriteLine(
                $"rotated token {rotated.Name}{(rotated.ExpiresAt is { } time ? $", which expires {time:u}" : "")}; "
                + (rotated.PreviousExpiresAt is { } end ? $"the old secret is valid until {end:u}; " : "the old secret is revoked; ")
                + (path is null ? "save the new one now, because it cannot be shown again" : $"saved the new one in {path}"));
            foreach (string warning in rotated.Warnings)
            {
                context.Error.WriteLine($"wiber: {warning}");
            }

            return Confirm(context, rotated.Unconfirmed, "may accept only the old secret");
        });
        return verb;
    }

    private static Verb CreateRevoke(CommandRunner runner)
    {
        var verb = new Verb("revoke", "Revoke a token.", """
            Nodes reject the token, close its connections and abort its transactions, even if it is in their token files.
            Its schedules are paused. The command lists what it has stopped; to stop nothing, use wiber token rotate.
            Run the command again to check on a node that has not confirmed.
            With --json: {"name", "source", "unconfirmed": [{"node", "problem"}], "pausedSchedules", "stoppedGroups",
            "removedTransactionalIds", "closedConnections"}.

            Examples:
              wiber token revoke sensors
            """);
        Argument<string> name = verb.AddArgument("NAME", "The token name.");
        Bind(runner, verb, async (context, tokens) =>
        {
            TokenChange change = await tokens.RevokeAsync(context.Arguments.GetRequiredValue(name), context.CancellationToken);
            context.Output.WriteLine(context.IsJson ? JsonLine.Of(change) : $"revoked token {change.Name}");
            context.Output.Flush();
            foreach (string line in context.IsJson ? [] : change.DescribeStopped())
            {
                context.Error.WriteLine(line);
            }

            if (change.Source == TokenDescription.InFile)
            {
                context.Error.WriteLine($"removed token {change.Name} from {PlaceOf(context, change)}");
            }

            return Confirm(context, change.Unconfirmed, "may still accept the token");
        });
        return verb;
    }

    private static void Bind(CommandRunner runner, Verb verb, Func<CommandContext, TokenManager, Task<int>> run) =>
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            ClusterConfig? config = context.LoadedConfig;
            try
            {
                return await run(context, new TokenManager(client, config));
            }
            catch (WiberApiException error)
                when (error.Code is WiberErrorCodes.TokenExists or WiberErrorCodes.UnknownToken or WiberErrorCodes.TokensDisabled)
            {
                throw new CommandException(ExitCode.Usage, error.Message, error);
            }
        });

    private static int Confirm(CommandContext context, IReadOnlyList<UnconfirmedNode> unconfirmed, string consequence)
    {
        context.Output.Flush();
        foreach (UnconfirmedNode node in unconfirmed)
        {
            context.Error.WriteLine($"wiber: {node.Node} has not confirmed and {consequence}: {node.Problem}");
        }

        return unconfirmed.Count == 0 ? ExitCode.Done : ExitCode.NoLeader;
    }

    private static string PlaceOf(CommandContext context, TokenChange change) =>
        change.Source == TokenDescription.InFile ? context.LoadedConfig!.Security.Tokens! : "the cluster";

    private static string Describe(TokenDescription token) => $"{token.Role,-5}  {token.Name}"
        + (token.Nodes is { } nodes ? $"  in the file of {string.Join(", ", nodes)}" : "")
        + (token.ExpiresAt is { } time ? $"  {(time <= DateTimeOffset.UtcNow ? "expired" : "expires")} {time:u}" : "")
        + (token.PreviousExpiresAt is { } end ? $"  old secret valid until {end:u}" : "")
        + (token.Rules is { } rules ? $"  {(rules.Count == 0 ? "no rights" : string.Join(' ', rules))}" : "");

    private static Option<long?> LifetimeOption(string byDefault) => NumberOption.Time(
        "--expires-in", LifetimeMsMax, $"Let the token expire after this time, such as 12h or 90d. Default: {byDefault}.");

    private static Option<string[]> PatternOption(string name, string description) =>
        new(name) { Description = description, HelpName = "PATTERN", Arity = ArgumentArity.OneOrMore };
}
