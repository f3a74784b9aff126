using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The filters and names that select jobs in <c>wiber jobs</c>.</summary>
internal sealed class JobSelection
{
    private const string SpecifyJobs =
        "specify either the IDs of the jobs, or --state, --key, --id, --run, --since, --until, --error or --cause";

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
            + "or a parent job.",
        HelpName = "RUN",
    };

    private readonly Option<DateTimeOffset?> _since =
        FilterOptions.Time("--since", "Select the jobs that were published or have failed since this time.");

    private readonly Option<DateTimeOffset?> _until = FilterOptions.Time("--until", "Select the jobs that were published before this time.");

    private readonly Option<string?> _error = new("--error")
    {
        Description = "Select the dead and retrying jobs whose error contains this text, ignoring case.",
        HelpName = "TEXT",
    };

    private readonly Option<string?> _cause = new("--cause")
    {
        Description = "Select the dead and retrying jobs of a cause, by its ID from wiber jobs --by-error.",
        HelpName = "ID",
    };

    private readonly Option<bool> _yes =
        new("--yes", "-y") { Description = "With --error or --cause, do not ask for confirmation." };

    private readonly Argument<string?> _queue = new("QUEUE")
    {
        Description = "The queue. Omit it with --run to include all queues. A single job also needs none if it is given as QUEUE/ID, or "
            + "by an ID that only one queue has.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Argument<string[]> _names = new("JOB")
    {
        Description = "Jobs by their IDs, also as a table has shortened them, or by handles such as render@41 from wiber queue start.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private string? _runId;

    public JobSelection(Verb verb) => Array.ForEach(Filters, verb.Options.Add);

    private Option[] Filters => [_state, _key, _id, _run, _since, _until, _error, _cause];

    /// <summary>Adds the option of a command that asks before it changes jobs.</summary>
    public void AddConfirmation(Verb verb) => verb.Options.Add(_yes);

    /// <summary>Adds the queue, which a run can replace, and the names of jobs as an alternative to the filters.</summary>
    public void AddArguments(Verb verb)
    {
        verb.Arguments.Add(_queue);
        verb.Arguments.Add(_names);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(_queue) is not { Tokens.Count: > 0 } && result.GetResult(_run) is null)
            {
                result.AddError("specify QUEUE, or a run with --run");
            }
            else if (result.GetResult(_names) is { Tokens.Count: > 0 } && Filters.Any(filter => result.GetResult(filter) is not null))
            {
                result.AddError(SpecifyJobs);
            }
        });
    }

    /// <summary>Returns the queue, or null for a run. A single argument that is not a queue names a job, whose queue is returned.</summary>
    /// <param name="client">The client.</param>
    /// <param name="context">The command.</param>
    /// <param name="isRequired">Whether a queue alone is an error. Otherwise it may be a queue that does not exist yet.</param>
    /// <exception cref="CommandException">No job is selected.</exception>
    public async Task<string?> FindQueueAsync(WiberClient client, CommandContext context, bool isRequired)
    {
        string? word = context.Arguments.GetValue(_queue);
        if (word is null || !IsEmpty(context.Arguments, word))
        {
            return word;
        }

        if (!isRequired && JobLookup.FindQueue(word) is null)
        {
            return (await JobLookup.FindUnlessQueueAsync(client, word, context.CancellationToken))?.Queue ?? word;
        }

        string[] queues = await JobLookup.ListQueuesAsync(client, context.CancellationToken);
        if (!isRequired)
        {
            return queues.Contains(word) ? word
                : (await JobLookup.FindUnlessQueueAsync(client, word, context.CancellationToken))?.Queue
                    ?? queues.FirstOrDefault(queue => queue == JobLookup.FindQueue(word)) ?? word;
        }

        return !queues.Contains(word)
            && await JobLookup.FindInAnyQueueAsync(client, word, context.CancellationToken) is { Queue: var queue }
            ? queue
            : throw new CommandException(
                ExitCode.Usage, queues.Contains(word) ? SpecifyJobs : $"\"{word}\" is neither a queue nor a job; `wiber queue list` lists the queues");
    }

    /// <summary>Replaces the run's name in the filter with one that a node takes.</summary>
    public async Task ResolveRunAsync(WiberClient client, CommandContext context) => _runId =
        context.Arguments.GetValue(_run) is { } name ? await RunLookup.ResolveAsync(client, name, context.CancellationToken) : null;

    public JobFilter ReadFilter(ParseResult arguments) => new()
    {
        State = arguments.GetValue(_state),
        Key = arguments.GetValue(_key),
        Id = arguments.GetValue(_id),
        Run = _runId ?? arguments.GetValue(_run),
        Since = arguments.GetValue(_since),
        Until = arguments.GetValue(_until),
        Error = arguments.GetValue(_error),
        Cause = arguments.GetValue(_cause),
    };

    public bool IsConfirmed(ParseResult arguments) => arguments.GetValue(_yes);

    /// <summary>Reads the named jobs, or else those that match the filters. No page is empty.</summary>
    /// <exception cref="CommandException">No job has the specified ID.</exception>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> ReadAsync(WiberClient client, CommandContext context, string? queue)
    {
        if (queue is not null && ReadNames(context.Arguments, queue) is [_, ..] names)
        {
            JobRange[] jobs = await new JobLookup(client, queue).FindAsync(names, context.CancellationToken);
            yield return await client.SendJobsAsync(queue, "status", jobs, context.CancellationToken);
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
    /// <exception cref="CommandException">No job has the specified ID.</exception>
    public async Task<IReadOnlyList<QueueJob>> WaitAsync(
        WiberClient client, JobControl control, CommandContext context, string queue, TimeSpan? timeout)
    {
        ParseResult arguments = context.Arguments;
        IReadOnlyList<QueueJob> ended = ReadNames(arguments, queue) is [_, ..] names
            ? await control.WaitAsync(
                await new JobLookup(client, queue).FindAsync(names, context.CancellationToken), timeout, context.CancellationToken)
            : await control.WaitAsync(ReadFilter(arguments), timeout, context.CancellationToken);
        RequireMatch(arguments, queue, ended.Count > 0);
        return ended;
    }

    /// <summary>For a selection without jobs, returns the error that says that its run does not exist; or null.</summary>
    public async Task<WiberApiException?> FindMissingRunAsync(WiberClient client, CommandContext context) =>
        ReadFilter(context.Arguments) is { Run: not null } filter
            ? await new RunJobs(client, filter).FindMissingAsync(context.CancellationToken)
            : null;

    /// <summary>Describes a selection without jobs.</summary>
    public async Task<string> DescribeNoMatchAsync(WiberClient client, CommandContext context, string? queue) =>
        await FindMissingRunAsync(client, context) is { } missing
            ? $"warning: {missing.Detail}"
            : $"wiber: {Describe(context.Arguments, queue)} has no matching job";

    public bool IsEmpty(ParseResult arguments, string queue) => ReadNames(arguments, queue) is [] && ReadFilter(arguments) == default;

    /// <summary>Whether the command names single jobs.</summary>
    public bool IsExact(ParseResult arguments, string? queue) => ReadNames(arguments, queue) is [_, ..] || arguments.GetValue(_id) is not null;

    /// <summary>If <see cref="FindQueueAsync"/> has returned another queue than the first argument, that argument is the job.</summary>
    private string[] ReadNames(ParseResult arguments, string? queue) =>
        arguments.GetValue(_queue) is { } word && word != queue ? [word] : arguments.GetValue(_names) ?? [];

    /// <summary>Returns the queue or the run, as the subject of a message.</summary>
    public string Describe(ParseResult arguments, string? queue) =>
        queue is null ? $"run {arguments.GetValue(_run)}" : $"queue {queue}";

    private void RequireMatch(ParseResult arguments, string? queue, bool hasMatch)
    {
        if (!hasMatch && arguments.GetValue(_id) is { } id)
        {
            throw new CommandException(ExitCode.Failed, $"{Describe(arguments, queue)} has no matching job with the ID \"{id}\"");
        }
    }
}
