using System.CommandLine;
using System.Globalization;
using Wiber.Admin.Queues;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber groups</c>: lists, describes, pauses, resets and deletes consumer groups and queues.</summary>
internal static class GroupsVerb
{
    private const string ResultNote = """
        With --json: {"group", "kind": "wiber|queue|kafka", "state": "empty|rebalancing|stable", "generation", "lag", "members":
        [{"member", "client", "topics", "sessionTimeoutMs", "partitionCount", "revokingCount"}], "partitions": [{"topic",
        "partition", "offset", "endOffset", "lag", "member", "revoking"}]}. A paused group also has "paused": true, and a queue
        has "jobs": {"waiting", "postponed", "running", "retrying", "dead", "full"}, where "waiting" includes "postponed".
        """;

    public static Verb Create(CommandRunner runner)
    {
        var verbs = new NamedVerbs<GroupDescription>(runner, "group", JsonLine.Of, GroupsText.Of);
        var reports = new NamedVerbs<GroupReport>(runner, "group", report => report.ToJson(), (report, palette) => report.ToLines(palette));
        return verbs.CreateList(
            "groups",
            "List, describe, pause, reset and delete consumer groups.",
            """
            Without a subcommand, lists the groups. A group is created when its first member joins: wiber receive TOPIC --group
            NAME. KIND is kafka if the members are Kafka clients. A queue is a group of the kind queue; see wiber queue.
            With --json: {"groups": [{"group", "kind", "state", "generation", "memberCount", "offsetCount", "lag", "paused"?}]}.

            Examples:
              wiber groups
              wiber groups describe billing
              wiber groups pause billing
              wiber groups reset billing --topic orders --to earliest
            """,
            async (client, context, foldsQueues) =>
            {
                IReadOnlyList<GroupSummary> groups = await client.GetGroupsAsync(context.CancellationToken);
                GroupSummary[] shown = [.. groups.Where(group => !foldsQueues || group.Kind != "queue")];
                return (
                    context.IsJson ? [JsonLine.Of(new GroupList { Groups = shown })] : GroupsText.Of(shown, context.Palette),
                    groups.Count - shown.Length);
            },
            reports.CreateDescribe(
                "Show a group's members, and its offset and lag in each partition.",
                $"""
                LAG is the number of messages that the group has not consumed yet. The last line names the oldest of them: if it stays
                the same, a worker is stuck. For a queue, the output also counts the jobs by state.
                {ResultNote}
                The field "oldestUnfinished" has its topic, partition, offset and timestamp, or is null.

                Examples:
                  wiber groups describe billing
                """,
                GroupReport.ReadAsync),
            CreatePause(
                runner,
                verbs,
                new Verb("pause", "Pause a group or queue.", $"""
                    The members finish the messages that they are processing, and receive no others until you run wiber groups
                    resume. Publishing continues. The pause survives restarts. A group of Kafka clients cannot be paused.
                    {ResultNote}

                    Examples:
                      wiber groups pause billing
                    """),
                (client, group, cancellationToken) => client.PauseGroupAsync(group, cancellationToken)),
            CreatePause(
                runner,
                verbs,
                new Verb("resume", "Resume a paused group or queue.", $"""
                    The command also succeeds if the group is not paused.
                    {ResultNote}

                    Examples:
                      wiber groups resume billing
                    """),
                (client, group, cancellationToken) => client.ResumeGroupAsync(group, cancellationToken)),
            CreateReset(runner, verbs),
            verbs.CreateDelete(
                "Delete a group and its committed offsets.",
                """
                The group must have no members. A queue loses its policy and the states of its jobs, and its topics stay. Asks for
                confirmation unless you specify --yes.

                Examples:
                  wiber groups delete billing
                """,
                group => $"Delete group {group} and its committed offsets? A queue also loses its policy and its unfinished and dead jobs.",
                (client, group, cancellationToken) => client.DeleteGroupAsync(group, cancellationToken)));
    }

    private static Verb CreatePause(
        CommandRunner runner,
        NamedVerbs<GroupDescription> verbs,
        Verb verb,
        Func<WiberClient, string, CancellationToken, Task<GroupDescription>> change)
    {
        Argument<string> group = verbs.AddName(verb);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            verbs.Print(context, await change(client, context.Arguments.GetRequiredValue(group), context.CancellationToken));
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateReset(CommandRunner runner, NamedVerbs<GroupDescription> verbs)
    {
        var verb = new Verb("reset", "Reset a group's offsets in a topic.", $"""
            The group must have no members. A queue also forgets which jobs were acknowledged, and their attempts.
            {ResultNote}
            In a queue, the jobs from the new position on run again, except delayed and cancelled ones. A queue skips jobs only
            with --to latest, and rejects another position after an unfinished job. A warning reports the jobs that were skipped or kept.

            Examples:
              wiber groups reset billing --topic orders --to earliest
              wiber groups reset billing --topic orders --partition 2 --to 4711
              wiber groups reset billing --topic orders --since 2h
            """);
        Argument<string> group = verbs.AddName(verb);
        var topic = new Option<string>("--topic") { Description = "The topic.", HelpName = "TOPIC", Required = true };
        Option<int?> partition = NumberOption.Partition("Reset only this partition. Default: all partitions of the topic.");
        var to = new Option<string?>("--to") { Description = "The new position or offset.", HelpName = "earliest|latest|N" };
        Option<DateTimeOffset?> since = FilterOptions.Time("--since", "Reset to the first message at or after this time.");
        verb.AddOptions(topic, partition, to, since);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(to) is null == result.GetResult(since) is null)
            {
                result.AddError("specify exactly one of --to and --since");
            }

            if (result.GetValue(to) is { } place && place is not ("earliest" or "latest") && !IsOffset(place, out _))
            {
                result.AddError($"--to must be earliest, latest or a non-negative offset, not \"{place}\"");
            }
        });
        runner.Bind(verb, async context =>
        {
            ParseResult arguments = context.Arguments;
            string? place = arguments.GetValue(to);
            bool isOffset = IsOffset(place, out long offset);
            var reset = new GroupReset
            {
                Topic = arguments.GetRequiredValue(topic),
                Partition = arguments.GetValue(partition),
                To = isOffset ? null : place,
                Offset = isOffset ? offset : null,
                Time = arguments.GetValue(since),
            };
            using WiberClient client = await context.ConnectAsync();
            (GroupDescription after, string? warning) =
                await QueueReset.RunAsync(client, arguments.GetRequiredValue(group), reset, context.CancellationToken);
            verbs.Print(context, after);
            await context.Output.FlushAsync(context.CancellationToken);
            context.Warn(warning);

            return ExitCode.Done;
        });
        return verb;
    }

    private static bool IsOffset(string? text, out long offset) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out offset);
}
