using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The filters and positions that select jobs in <c>wiber jobs</c>.</summary>
internal sealed class JobSelection
{
    private readonly Option<string?> _state = new("--state")
    {
        Description = "Select the jobs in this state: waiting, running, cancelling, retrying, postponed, done, dead, cancelled or expired. "
            + "A delayed job is postponed.",
        HelpName = "STATE",
    };

    private readonly Option<string?> _key = new("--key", "-k") { Description = "Select the jobs with this key.", HelpName = "KEY" };
    private readonly Option<string?> _id = new("--id") { Description = "Select the jobs with this message ID.", HelpName = "ID" };

    private readonly Option<string?> _run = new("--run")
    {
        Description = "Select the jobs of a run: a schedule's name for its latest run, an ID from wiber schedule history, "
            + "or a parent as QUEUE/ID.",
        HelpName = "RUN",
    };

    private readonly Option<DateTimeOffset?> _since =
        FilterOptions.Time("--since", "Select the jobs that were published or have failed since this time.");

    private readonly Option<DateTimeOffset?> _until = FilterOptions.Time("--until", "Select the jobs that were published before this time.");

    private readonly Argument<string[]> _positions = new("JOB")
    {
        Description = "Jobs as wiber queue start and wiber send print them: TOPIC[PARTITION]@OFFSET, or TOPIC@OFFSET in partition 0.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public JobSelection(Verb verb) => Array.ForEach(Filters, verb.Options.Add);

    private Option[] Filters => [_state, _key, _id, _run, _since, _until];

    /// <summary>Adds the queue, which a run can replace, and the positions as an alternative to the filters.</summary>
    public Argument<string?> AddArguments(Verb verb, bool isRequired)
    {
        var queue = new Argument<string?>("QUEUE")
        {
            Description = "The queue. Omit it with --run to include all queues.", Arity = ArgumentArity.ZeroOrOne,
        };
        verb.Arguments.Add(queue);
        verb.Arguments.Add(_positions);
        verb.Validators.Add(result =>
        {
            bool hasFilter = Filters.Any(filter => result.GetResult(filter) is not null);
            if (result.GetResult(queue) is not { Tokens.Count: > 0 } && result.GetResult(_run) is null)
            {
                result.AddError("specify QUEUE, or a run with --run");
            }
            else if (result.GetResult(_positions) is { Tokens.Count: > 0 } ? hasFilter : isRequired && !hasFilter)
            {
                result.AddError("specify either the positions of the jobs, or --state, --key, --id, --run, --since or --until");
            }
        });
        return queue;
    }

    public JobFilter ReadFilter(ParseResult arguments) => new()
    {
        State = arguments.GetValue(_state),
        Key = arguments.GetValue(_key),
        Id = arguments.GetValue(_id),
        Run = arguments.GetValue(_run),
        Since = arguments.GetValue(_since),
        Until = arguments.GetValue(_until),
    };

    /// <summary>Returns the queue or the run, as the subject of a message.</summary>
    public string Describe(ParseResult arguments, string? queue) =>
        queue is null ? $"run {arguments.GetValue(_run)}" : $"queue {queue}";

    /// <summary>Reads the jobs at the specified positions, or else those that match the filters. No page is empty.</summary>
    /// <exception cref="CommandException">A position is invalid, or no job has the specified ID.</exception>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> ReadAsync(WiberClient client, CommandContext context, string? queue)
    {
        if (queue is not null && context.Arguments.GetValue(_positions) is [_, ..] positions)
        {
            yield return await client.SendJobsAsync(
                queue, "status", [.. positions.Select(JobPosition.Parse).Distinct()], context.CancellationToken);
            yield break;
        }

        bool hasMatch = false;
        JobFilter filter = ReadFilter(context.Arguments);
        IAsyncEnumerable<IReadOnlyList<QueueJob>> pages = queue is null
            ? new RunJobs(client, filter).ListAsync(long.MaxValue, context.CancellationToken)
            : client.ListJobsAsync(queue, filter, long.MaxValue, context.CancellationToken);
        await foreach (IReadOnlyList<QueueJob> page in pages.Where(page => page.Count > 0))
        {
            hasMatch = true;
            yield return page;
        }

        RequireMatch(context.Arguments, queue, hasMatch);
    }

    /// <summary>Waits for the selected jobs.</summary>
    /// <exception cref="CommandException">A position is invalid, or no job has the specified ID.</exception>
    public async Task<IReadOnlyList<QueueJob>> WaitAsync(JobControl control, CommandContext context, string queue, TimeSpan? timeout)
    {
        ParseResult arguments = context.Arguments;
        IReadOnlyList<QueueJob> ended = arguments.GetValue(_positions) is [_, ..] positions
            ? await control.WaitAsync([.. positions.Select(JobPosition.Parse).Distinct()], timeout, context.CancellationToken)
            : await control.WaitAsync(ReadFilter(arguments), timeout, context.CancellationToken);
        RequireMatch(arguments, queue, ended.Count > 0);
        return ended;
    }

    /// <summary>For a selection without jobs, returns the error that says that its run does not exist; or null.</summary>
    public async Task<WiberApiException?> FindMissingRunAsync(WiberClient client, CommandContext context) =>
        ReadFilter(context.Arguments) is { Run: not null } filter
            ? await new RunJobs(client, filter).FindMissingAsync(context.CancellationToken)
            : null;

    public bool IsEmpty(ParseResult arguments) =>
        arguments.GetValue(_positions) is not [_, ..] && ReadFilter(arguments) == default;

    /// <summary>Whether the command names single jobs.</summary>
    public bool IsExact(ParseResult arguments) => arguments.GetValue(_positions) is [_, ..] || arguments.GetValue(_id) is not null;

    private void RequireMatch(ParseResult arguments, string? queue, bool hasMatch)
    {
        if (!hasMatch && arguments.GetValue(_id) is { } id)
        {
            throw new CommandException(ExitCode.Failed, $"{Describe(arguments, queue)} has no matching job with the ID \"{id}\"");
        }
    }
}
