using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>A handler at work: a member of its group, whose messages go through a script block.</summary>
internal sealed class HandlerRun : IHandlerRun
{
    /// <summary>How long to wait for the handler to end after its script block was stopped.</summary>
    public static readonly TimeSpan StopPatience = ProcessTree.Notice + TimeSpan.FromSeconds(3);

    /// <summary>How long to wait for the cluster to confirm the last commit.</summary>
    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(2);

    /// <summary>How long a signal that reached the programs may take to begin a shutdown.</summary>
    private static readonly TimeSpan SignalDelay = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _endGrace = new();
    private readonly MessageRate _rate = new();
    private readonly ClusterTarget _cluster;
    private readonly WiberClient _client;
    private readonly GroupConsumer _consumer;
    private readonly HandlerScript _script;
    private readonly HandlerFailures _failures;
    private readonly HandlerSettings _settings;
    private readonly Task _handling;
    private volatile CommandException? _fatal;
    private volatile bool _isInterrupted;

    /// <summary>Begins to handle messages.</summary>
    /// <param name="id">Its number.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="client">Its client; it is this one's now, as the others.</param>
    /// <param name="consumer">The member.</param>
    /// <param name="script">What to run.</param>
    /// <param name="failures">The failures that the consumer reports.</param>
    /// <param name="settings">How it passes messages to the script block.</param>
    public HandlerRun(
        int id,
        string topic,
        ClusterTarget cluster,
        WiberClient client,
        GroupConsumer consumer,
        HandlerScript script,
        HandlerFailures failures,
        HandlerSettings settings)
    {
        Id = id;
        Topic = topic;
        _cluster = cluster;
        _client = client;
        _consumer = consumer;
        _script = script;
        _failures = failures;
        _settings = settings;
        _handling = Task.Run(HandleAsync);
    }

    public int Id { get; }

    public string Topic { get; }

    /// <summary>The name in the registration. A queue that got its policy later can have a topic of another name.</summary>
    public required string Name { get; init; }

    public string Source => _settings.IsQueue ? $"queue {Group}" : $"topic {Topic} ({Group})";

    public string[] Names => [Name, Topic];

    public string? JoinWarning => _consumer.Warning;

    public TimeSpan ShutdownGrace => _settings.ShutdownGrace;

    public Task Completion => _handling;

    /// <summary>The warning that the handler has no partition.</summary>
    public required PendingWarning Idle { get; init; }

    /// <summary>Whether a stop warns on the console, unless the script has watched the handler finish its messages.</summary>
    public bool WarnsIfUnfinished { get; set; }

    /// <summary>Whether the session has polled the handler or waited for its group, as a batch script does.</summary>
    public bool IsWatched { get; set; }

    public string Group => _consumer.Group;

    /// <summary>Why the running handler's consumer is stalled, or null.</summary>
    public string? Stall => _handling.IsCompleted ? null : _failures.Stall;

    public static string DescribeSessionEnd(string topic) =>
        $"The end of the session stopped the handler of {topic}. Add -Wait to the last Register-WiberHandler to keep it running, "
        + "or call Unregister-WiberHandler.";

    public void Inspect(WiberCommand cmdlet)
    {
        IsWatched = true;
        Idle.WriteOnce(cmdlet);
        if (Stall is { } stall)
        {
            cmdlet.WriteWarning($"handler {Id} of {Source}: {stall}");
        }
    }

    /// <summary>Whether the handler is running for a topic of a cluster, or with null for any of its topics.</summary>
    public bool Consumes(ClusterTarget cluster, string? topic) =>
        !Completion.IsCompleted && (topic ?? Topic) == Topic && cluster.ToString() == _cluster.ToString();

    /// <summary>What it did so far.</summary>
    /// <param name="cancellationToken">Gives up asking for the lag.</param>
    public async Task<WiberHandler> DescribeAsync(CancellationToken cancellationToken)
    {
        long? lag;
        try
        {
            lag = (await _client.GetGroupAsync(_consumer.Group, cancellationToken).ConfigureAwait(false)).Partitions
                .Where(each => each.Topic == Topic).Sum(each => each.Lag);
        }
        catch (WiberApiException)
        {
            // The cluster does not answer now, which the handler survives.
            lag = null;
        }

        return new WiberHandler
        {
            Id = Id,
            Source = Source,
            Topic = Topic,
            Group = _consumer.Group,
            Member = _consumer.Member,
            State = !_handling.IsCompleted ? HandlerState.Running : _handling.IsFaulted ? HandlerState.Failed : HandlerState.Stopped,
            Handled = _rate.Total,
            Rate = _rate.PerSecond,
            Failures = _failures.Count,
            DeadLetters = _failures.DeadLetters,
            Lag = lag,
            LastError = _handling.Exception?.InnerException?.Message ?? Stall ?? _failures.LastReason,
            Warnings = _script.Warnings.ToArray(),
            Output = _script.Output.ToArray(),
            Parallel = _settings.Parallel,
            Config = _cluster.ToString(),
        };
    }

    /// <summary>Starts no more messages, and stops counting failures, because the block's programs may have received the signal.</summary>
    public void Interrupt()
    {
        _isInterrupted = true;
        _ = _ending.CancelAsync();
        WorkerSession.Log($"wiber: stopping the handler of {Topic} after its running messages");
    }

    public void EndGraceOn(CancellationToken token) => token.Register(() => _endGrace.CancelAfter(TimeSpan.Zero));

    /// <summary>
    /// Lets the script block finish within the shutdown grace, and commits the finished messages. Call it once.
    /// </summary>
    public async Task StopAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await _handling.WaitAsync(_settings.ShutdownGrace, _endGrace.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.CancelAfter(TimeSpan.Zero);
        await Task.WhenAny(_handling, Task.Delay(StopPatience, CancellationToken.None)).ConfigureAwait(false);
        await _consumer.CloseAsync(ClosePatience).ConfigureAwait(false);
        if (WarnsIfUnfinished && !(IsWatched && await HasFinishedBatchAsync().ConfigureAwait(false)))
        {
            WorkerSession.Warn(DescribeSessionEnd(Topic));
        }

        _client.Dispose();
        if (_handling.IsCompleted)
        {
            await _script.CloseAsync().ConfigureAwait(false);
            _stopping.Dispose();
        }
    }

    private async Task<bool> HasFinishedBatchAsync()
    {
        using var timeout = new CancellationTokenSource(ClosePatience);
        try
        {
            return _rate.Total + _failures.DeadLetters > 0 && (await DescribeAsync(timeout.Token).ConfigureAwait(false)).Lag == 0;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task HandleAsync()
    {
        try
        {
            await _consumer.HandleUntilAsync(RunScriptAsync, _ending.Token, _stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_ending.IsCancellationRequested)
        {
            // What was not done comes again, to whoever is in the group then.
        }

        if (_fatal is { } error)
        {
            // Leaving releases the messages to other workers.
            await _consumer.CloseAsync(ClosePatience).ConfigureAwait(false);
            throw error;
        }
    }

    private async Task RunScriptAsync(Message message, CancellationToken cancellationToken)
    {
        var given = new WiberGroupMessage(message, _settings.AsJson, _cluster.ToString(), _consumer.Group, _consumer.Member, commit: null);
        try
        {
            if (!await _script.RunAsync(given, _ending.Token, cancellationToken).ConfigureAwait(false))
            {
                _script.Warnings.Add(given, "A signal such as Ctrl+C may have interrupted a program, so the message will run again.");
                await RepeatAsync(message, cancellationToken).ConfigureAwait(false);
                return;
            }
        }
        catch (Exception error) when (error is CommandException || (error is MessageFailedException && _isInterrupted))
        {
            _fatal ??= error as CommandException;
            if (!_ending.IsCancellationRequested)
            {
                // No stop is in progress, so a hung message would keep the handler from ending.
                _stopping.CancelAfter(ShutdownGrace);
            }

            await _ending.CancelAsync().ConfigureAwait(false);
            throw new AttemptInterruptedException();
        }

        if (message.Job is null or { Postponement: null, PermanentError: null })
        {
            _rate.Count();
        }
    }

    /// <summary>Has a message run again without counting an attempt. A background handler outlives Ctrl+C.</summary>
    private async Task RepeatAsync(Message message, CancellationToken cancellationToken)
    {
        await Task.Delay(SignalDelay, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_ending.IsCancellationRequested)
        {
            throw new AttemptInterruptedException();
        }

        if (message.Job is { } job)
        {
            job.Postpone(SignalDelay);
        }
        else
        {
            await RunScriptAsync(message, cancellationToken).ConfigureAwait(false);
        }
    }
}

/// <summary>The values of the parameters.</summary>
internal sealed record HandlerSettings(bool IsQueue, int Parallel, TimeSpan ShutdownGrace, bool AsJson);

/// <summary>A warning that is raised in the background, and written by the next cmdlet that shows the handler.</summary>
internal sealed class PendingWarning(string text)
{
    private int _isRaised;

    public void Raise() => Volatile.Write(ref _isRaised, 1);

    public void WriteOnce(WiberCommand cmdlet)
    {
        if (Interlocked.Exchange(ref _isRaised, 0) == 1)
        {
            cmdlet.WriteWarning(text);
        }
    }
}

/// <summary>Counts the failed attempts of a handler. Thread-safe.</summary>
internal sealed class HandlerFailures
{
    private long _count;
    private long _deadLetters;
    private volatile string? _lastReason;

    /// <summary>Why the consumer is stalled, or null.</summary>
    public string? Stall { get; set; }

    public long Count => Interlocked.Read(ref _count);

    public long DeadLetters => Interlocked.Read(ref _deadLetters);

    public string? LastReason => _lastReason;

    public void Add(MessageFailure failure)
    {
        WorkerSession.Log($"failed: {failure.Reason}", failure.Message);
        _lastReason = failure.Reason;
        Interlocked.Increment(ref _count);
        Interlocked.Add(ref _deadLetters, failure.DeadLetter is null ? 0 : 1);
    }
}

/// <summary>Counts messages, and knows how many there were lately.</summary>
/// <param name="now">The time in milliseconds; null for the system's.</param>
internal sealed class MessageRate(Func<long>? now = null)
{
    private const int Seconds = 10;

    private readonly Func<long> _now = now ?? (() => Environment.TickCount64);
    private readonly object _gate = new();
    private readonly long[] _counts = new long[Seconds];
    private readonly long[] _times = new long[Seconds];

    /// <summary>All that were counted.</summary>
    public long Total { get; private set; }

    /// <summary>How many there were in a second, over the last ten full ones.</summary>
    public double PerSecond
    {
        get
        {
            long second = _now() / 1_000;
            lock (_gate)
            {
                return Enumerable.Range(0, Seconds).Where(i => _times[i] > second - Seconds).Sum(i => _counts[i]) / (double)Seconds;
            }
        }
    }

    public void Count()
    {
        long second = _now() / 1_000;
        long place = second % Seconds;
        lock (_gate)
        {
            _counts[place] = _times[place] == second ? _counts[place] + 1 : 1;
            _times[place] = second;
            Total++;
        }
    }
}
