using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>The handler of Register-WiberHandler -Problem: a watcher whose receiver is a script block.</summary>
internal sealed class ProblemHandlerRun : IHandlerRun
{
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly MessageRate _rate = new();
    private readonly ProblemReader _reader;
    private readonly HandlerScript _script;
    private readonly ProblemWatcher _watcher;
    private volatile string? _lastError;
    private WiberAlert? _lastAlert;
    private long _failures;

    /// <summary>Starts to watch. The handler owns the reader and the script.</summary>
    public ProblemHandlerRun(int id, ProblemReader reader, HandlerScript script, TimeSpan timeLimit)
    {
        (Id, _reader, _script) = (id, reader, script);
        _watcher = new ProblemWatcher(reader.ReadAsync, RunScriptAsync, TimeProvider.System)
        {
            TimeLimit = timeLimit,
            GetPause = () => _lastAlert!.Pause,
            OnAlert = alert => WorkerSession.Log(alert.Text),
            OnFailure = NoteFailure,
        };
        Completion = _watcher.RunAsync(_ending.Token, _stopping.Token);
    }

    public int Id { get; }

    /// <summary>No topic can have this name.</summary>
    public string Topic => "(problems)";

    public string Source => "problems";

    public string[] Names => [Topic];

    public required string Config { get; init; }

    public required TimeSpan ShutdownGrace { get; init; }

    public Task Completion { get; }

    public bool WarnsIfUnfinished { get; set; }

    /// <summary>Runs a script block once for a test alert. Returns null if it succeeded, otherwise the reason.</summary>
    public static Task<DeliveryException?> TestAsync(HandlerScript script, string cluster, TimeSpan timeLimit, CancellationToken stopping) =>
        ProblemWatcher.TrySendAsync(
            (alert, token) => SendAsync(script, new WiberAlert(alert, token), stopping, token),
            Alert.CreateTest(cluster), timeLimit, TimeProvider.System, stopping);

    public void Inspect(WiberCommand cmdlet)
    {
        if (_watcher.PendingCount > 0 && _lastError is { } error)
        {
            cmdlet.WriteWarning($"handler {Id} of {Topic}: {error}");
        }
    }

    public Task<WiberHandler> DescribeAsync(CancellationToken cancellationToken) => Task.FromResult(new WiberHandler
    {
        Id = Id,
        Source = Source,
        Topic = Topic,
        State =
            !Completion.IsCompleted ? HandlerState.Running : Completion.IsFaulted ? HandlerState.Failed : HandlerState.Stopped,
        Handled = _rate.Total,
        Rate = _rate.PerSecond,
        Failures = Interlocked.Read(ref _failures),
        Lag = _watcher.PendingCount,
        LastError = Completion.Exception?.InnerException?.Message ?? _lastError,
        Warnings = _script.Warnings.ToArray(),
        Output = _script.Output.ToArray(),
        Parallel = 1,
        Config = Config,
    });

    public void Interrupt() => _ = _ending.CancelAsync();

    public void EndGraceOn(CancellationToken token) => token.Register(() => _ = _stopping.CancelAsync());

    public async Task StopAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await Completion.WaitAsync(ShutdownGrace, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = _stopping.CancelAsync();
        await Task.WhenAny(Completion, Task.Delay(HandlerRun.StopPatience, CancellationToken.None)).ConfigureAwait(false);
        if (WarnsIfUnfinished)
        {
            WorkerSession.Warn(HandlerRun.DescribeSessionEnd(Topic));
        }

        if (_watcher.DescribeUndelivered() is { } notice)
        {
            WorkerSession.Warn(notice);
        }

        _reader.Dispose();
        if (Completion.IsCompleted)
        {
            await _script.CloseAsync().ConfigureAwait(false);
        }
    }

    private static async Task SendAsync(HandlerScript script, WiberAlert alert, CancellationToken ending, CancellationToken cancellationToken)
    {
        try
        {
            if (!await script.RunAsync(alert, ending, cancellationToken).ConfigureAwait(false))
            {
                throw new MessageFailedException("a signal such as Ctrl+C may have interrupted a program");
            }
        }
        catch (MessageFailedException error) when (alert.Failure is { } post)
        {
            throw new DeliveryException(error.Message) { RetryAfter = post.RetryAfter, AttemptsMax = post.AttemptsMax };
        }
        catch (CommandException error)
        {
            // A replacement runspace failed to initialize. A handler of messages then ends, but this one would lose its alerts.
            throw new MessageFailedException(error.Message);
        }
    }

    private void NoteFailure(string text)
    {
        WorkerSession.Log($"wiber: {text}");
        _lastError = text;
        Interlocked.Increment(ref _failures);
    }

    private async Task RunScriptAsync(Alert alert, CancellationToken cancellationToken)
    {
        _lastAlert = new WiberAlert(alert, cancellationToken);
        await SendAsync(_script, _lastAlert, _ending.Token, cancellationToken).ConfigureAwait(false);
        _rate.Count();
    }
}
