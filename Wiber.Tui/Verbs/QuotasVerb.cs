using System.CommandLine;
using System.Text.Json;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber quotas</c>: shows, limits and releases what each token uses.</summary>
internal static class QuotasVerb
{
    private static readonly (string Resource, string Description)[] Quotas =
    [
        ("connections", "Limit the connections to each node. It does not apply to an admin of the cluster."),
        ("topics", "Limit the topics that the token owns."),
        ("partitions", "Limit the partitions of its topics."),
        ("groups", "Limit its consumer groups and queues."),
        ("group_members", "Limit the members of all its groups and queues."),
        ("transactional_ids", "Limit its transactional ids."),
        ("delayed_messages", "Limit the delayed messages that wait for its topics."),
        ("schedules", "Limit its schedules."),
        ("stored_bytes", "Limit the uncompressed size of the messages in its topics, such as 10G."),
        ("publish_rate", "Limit the bytes that it publishes per second, such as 5M."),
    ];

    private static readonly string[] Releasable =
        ["connections", "transactional_ids", "schedules", "delayed_messages", "topics", "groups"];

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("quotas", "Show, limit and release what each token uses.", """
            Without a subcommand, lists the usage and the quotas. A token with patterns sees only its own.
            With --json: {"usage": [{"owner", "resource", "used", "max", "names"}], "unconfirmed": [{"node", "problem"}]}.

            Examples:
              wiber quotas
              wiber quotas set shop --connections 200 --stored-bytes 10G
              wiber quotas release shop connections
            """);
        Bind(runner, verb, (context, client) => client.GetUsageAsync(context.CancellationToken), _ => false);
        verb.Subcommands.Add(CreateSet(runner));
        verb.Subcommands.Add(CreateRelease(runner));
        return verb;
    }

    private static Verb CreateSet(CommandRunner runner)
    {
        var verb = new Verb("set", "Set or remove quotas of a token.", """
            Other quotas stay unchanged. A quota below the current usage deletes nothing, and rejects further use.

            Examples:
              wiber quotas set shop --topics 50 --groups 100 --stored-bytes 10G --publish-rate 5M
              wiber quotas set shop --remove publish_rate
            """);
        Argument<string> name = verb.AddArgument("NAME", "The token name.");
        Option<long?>[] limits = Array.ConvertAll(Quotas, quota => CreateOption(quota.Resource, quota.Description));
        var remove = new Option<string[]>("--remove")
        {
            Description = "Remove the quota of a resource, such as stored_bytes. Repeatable.",
            HelpName = "RESOURCE",
            Arity = ArgumentArity.OneOrMore,
        };
        var topics = new Option<string[]>("--own-topic")
        {
            Description = "Make the token the owner of an existing topic. Repeatable.",
            HelpName = "TOPIC",
            Arity = ArgumentArity.OneOrMore,
        };
        Array.ForEach<Option>([.. limits, remove, topics], verb.Options.Add);
        Bind(
            runner,
            verb,
            (context, client) => client.SetQuotasAsync(
                context.Arguments.GetRequiredValue(name),
                [.. Quotas.Zip(limits, (quota, option) => (quota.Resource, context.Arguments.GetValue(option)))],
                Normalize(context.Arguments.GetValue(remove)),
                context.Arguments.GetValue(topics) ?? [],
                context.CancellationToken),
            _ => false);
        return verb;
    }

    private static Verb CreateRelease(CommandRunner runner)
    {
        var verb = new Verb("release", "Close or delete what a token owns.", """
            Releasing transactional ids aborts their transactions. Releasing topics deletes those that the token created, with
            their messages. Revoke the token or lower its quota first, or its programs take the resources again.
            Asks for confirmation unless you specify --yes.
            The exit code is 3 if a node has not confirmed that it closed the connections.

            Examples:
              wiber quotas release shop connections
              wiber quotas release shop groups delayed_messages --yes
            """);
        Argument<string> name = verb.AddArgument("NAME", "The token name.");
        Argument<string[]> resources = verb.AddArgument<string[]>(
            "RESOURCE",
            "One or more of connections, transactional_ids, schedules, delayed_messages, topics and groups.",
            ArgumentArity.OneOrMore);
        resources.Validators.Add(result =>
        {
            if (Normalize([.. result.Tokens.Select(token => token.Value)]).Except(Releasable).FirstOrDefault() is { } unknown)
            {
                result.AddError($"cannot release \"{unknown}\"; RESOURCE must be one of: {string.Join(", ", Releasable)}");
            }
        });
        Option<bool> yes = Confirmation.AddOption(verb);
        Bind(runner, verb, ReleaseAsync, context => context.Arguments.GetRequiredValue(resources).Contains("connections"));
        return verb;

        async Task<UsageReport> ReleaseAsync(CommandContext context, WiberClient client)
        {
            string owner = context.Arguments.GetRequiredValue(name);
            string[] selected = Normalize(context.Arguments.GetValue(resources));
            UsageReport before = await client.GetUsageAsync(context.CancellationToken);
            Confirmation.Require(context, context.Arguments.GetValue(yes), $"Remove {before.Describe(owner, selected)} of {owner}?");
            return await client.ReleaseUsageAsync(owner, selected, context.CancellationToken);
        }
    }

    /// <summary>Also accepts a resource as it is spelled in its option.</summary>
    private static string[] Normalize(string[]? resources) => Array.ConvertAll(resources ?? [], each => each.Replace('-', '_'));

    private static Option<long?> CreateOption(string resource, string description)
    {
        string name = $"--{resource.Replace('_', '-')}";
        return resource is "stored_bytes" or "publish_rate"
            ? NumberOption.Bytes(name, long.MaxValue, description)
            : NumberOption.Whole(name, 0, int.MaxValue, description);
    }

    private static void Bind(
        CommandRunner runner,
        Verb verb,
        Func<CommandContext, WiberClient, Task<UsageReport>> run,
        Func<CommandContext, bool> needsAllNodes) => runner.Bind(verb, async context =>
    {
        using WiberClient client = await context.ConnectAsync();
        try
        {
            UsageReport report = await run(context, client);
            Print(context, report);
            return report.Unconfirmed.Count > 0 && needsAllNodes(context) ? ExitCode.NoLeader : ExitCode.Done;
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.UnknownToken or WiberErrorCodes.TokensDisabled)
        {
            throw new CommandException(ExitCode.Usage, error.Message, error);
        }
    });

    private static void Print(CommandContext context, UsageReport report)
    {
        context.Print(context.IsJson ? [ToJson(report)] : ToLines(report.Usage, context.Palette));
        foreach (UnconfirmedNode node in report.Unconfirmed)
        {
            context.Error.WriteLine($"wiber: the connections to {node.Node} are unknown: {node.Problem}");
        }
    }

    private static string ToJson(UsageReport report) => JsonSerializer.Serialize(report, UsageJsonContext.Default.UsageReport);

    private static IEnumerable<string> ToLines(IReadOnlyList<LimitUsage> usage, Palette palette)
    {
        var table = new TextTable("owner", "resource", ">used", ">quota");
        foreach (LimitUsage row in usage)
        {
            table.Add(
                new Cell(row.Owner!),
                new Cell(row.Resource),
                new Cell(row.Format(row.Used)),
                new Cell(row.Max is { } max ? row.Format(max) : "-"));
        }

        return usage.Count == 0 ? ["no usage and no quotas"] : table.Lines(palette);
    }
}
