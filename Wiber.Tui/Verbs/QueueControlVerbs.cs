using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber queue list</c>, <c>pause</c>, <c>resume</c> and <c>delete</c>.</summary>
internal static class QueueControlVerbs
{
    private const string Fields = """{"queue", "status", "waiting", "postponed", "running", "retrying", "dead", "done", "workers"}""";

    public static Verb CreateList(CommandRunner runner)
    {
        var verb = new Verb("list", "List the queues with their status, jobs and workers.", $$"""
            STATUS is the first that applies: paused; failing, if a job is dead or keeps failing; idle, if no job is due; unattended,
            if there is no worker; or active. WAITING does not include the postponed and delayed jobs.
            With --json: {"queues": [{{Fields}}]}.

            Examples:
              wiber queue list
            """);
        verb.Options.Add(ConsistencyOption.Create());
        runner.Bind(verb, ListAsync);
        return verb;
    }

    public static async Task<int> ListAsync(CommandContext context)
    {
        using WiberClient client = await context.ConnectToLeaderAsync();
        IReadOnlyList<QueueSummary> queues = await QueueSummary.ListAsync(client, context.CancellationToken);
        context.Print(
            context.IsJson ? [JsonLine.Of(new QueueListDocument([.. queues.Select(QueuesText.ToDocument)]))]
            : queues.Count == 0 ? ["no queues; declare one with: wiber queue create NAME"]
            : QueuesText.ToTable(queues, context.Palette));
        return ExitCode.Done;
    }

    public static Verb CreatePause(CommandRunner runner) => Bind(
        runner,
        new Verb("pause", "Pause a queue, so that it starts no more jobs.", $"""
            Running jobs finish, and new jobs wait. The pause survives restarts.
            With --json: {Fields}.

            Examples:
              wiber queue pause reports
            """),
        async (context, client, queue) => Print(context, await client.PauseGroupAsync(queue.Queue, context.CancellationToken)));

    public static Verb CreateResume(CommandRunner runner) => Bind(
        runner,
        new Verb("resume", "Resume a paused queue.", $"""
            The command also succeeds if the queue is not paused.
            With --json: {Fields}.

            Examples:
              wiber queue resume reports
            """),
        async (context, client, queue) => Print(context, await client.ResumeGroupAsync(queue.Queue, context.CancellationToken)));

    public static Verb CreateDelete(CommandRunner runner)
    {
        var verb = new Verb("delete", "Delete a queue, with its policy and the states of its jobs.", """
            The queue must have no workers. Its topics keep the payloads, dead letters and output until you delete them with wiber
            topics delete. Asks for confirmation unless you specify --yes.

            Examples:
              wiber queue delete reports
            """);
        Option<bool> yes = Confirmation.AddOption(verb);
        return Bind(runner, verb, (context, client, queue) =>
        {
            if (queue.Workers > 0)
            {
                throw new CommandException(
                    ExitCode.Failed,
                    $"cannot delete queue {queue.Queue} while it has workers; stop them first: "
                    + string.Join(", ", queue.Group.Members.Select(each => WorkerName.Of(each.Member, each.Client))));
            }

            long unfinished = queue.Jobs.Waiting + queue.Running + queue.Retrying;
            Confirmation.Require(
                context, context.Arguments.GetValue(yes), $"Delete queue {queue.Queue} with {unfinished} unfinished and {queue.Dead} dead jobs?");
            return client.DeleteGroupAsync(queue.Queue, context.CancellationToken);
        });
    }

    private static Verb Bind(CommandRunner runner, Verb verb, Func<CommandContext, WiberClient, QueueSummary, Task> change)
    {
        Argument<string> argument = QueueVerb.AddName(verb);
        runner.Bind(verb, async context =>
        {
            string name = context.Arguments.GetRequiredValue(argument);
            using WiberClient client = await context.ConnectToLeaderAsync();
            QueueSummary queue = QueueSummary.Of(await DescribeAsync(client, name, context.CancellationToken))
                ?? throw new CommandException(ExitCode.Failed, $"{name} is a consumer group, not a queue; use wiber groups {verb.Name}");
            await change(context, client, queue);
            return ExitCode.Done;
        });
        return verb;
    }

    private static async Task<GroupDescription> DescribeAsync(WiberClient client, string queue, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetGroupAsync(queue, cancellationToken);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            // This error suggests a similar queue.
            await client.GetQueueAsync(queue, cancellationToken);
            throw;
        }
    }

    private static void Print(CommandContext context, GroupDescription group)
    {
        QueueSummary[] queue = QueueSummary.Of(group) is { } summary ? [summary] : [];
        context.Print(context.IsJson ? queue.Select(each => JsonLine.Of(QueuesText.ToDocument(each))) : QueuesText.ToTable(queue, context.Palette));
    }
}
