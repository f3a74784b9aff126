using System.Collections.Concurrent;
using System.Diagnostics;
using System.Management.Automation;
using Wiber.Admin.Processes;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Messages;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Handlers;

/// <summary>A handler's script block and the runspaces or processes that run it, one for each concurrent message.</summary>
/// <param name="source">The script blocks and their variables.</param>
/// <param name="template">Opens the runspaces.</param>
/// <param name="allowsWhatIf">Whether a message can succeed although a command ran with -WhatIf.</param>
/// <param name="timeLimit">How much longer than at registration an initialization may take, or null for no limit.</param>
internal sealed class HandlerScript(HandlerSource source, RunspaceTemplate template, bool allowsWhatIf, TimeSpan? timeLimit)
{
    /// <summary>How many runspaces may be stuck in a .NET call before the handler waits for one of them.</summary>
    private const int AbandonedMax = 16;

    /// <summary>A short time limit must not let one slow login end the handler.</summary>
    private static readonly TimeSpan ReplacementLimitMin = TimeSpan.FromSeconds(15);

    public static readonly Failure InitializationFailed = new(
        "InitializationFailed", ErrorCategory.InvalidOperation, "Correct the -InitializationScript.", EndsPipeline: true);

    private readonly List<Task> _abandoned = [];
    private readonly ConcurrentStack<ScriptRunner> _idle = new();
    private readonly SignalSentinel _signals = new();
    private TimeSpan? _replacementLimit;

    /// <summary>Starts a process for each attempt, or null if attempts share this process.</summary>
    public IsolatedLauncher? Launcher { get; init; }

    /// <summary>The block's recent output.</summary>
    public HandlerLog Output { get; } = new();

    /// <summary>The block's recent warnings.</summary>
    public HandlerLog Warnings { get; } = new();

    /// <summary>Returns the error for a block that would commit messages without doing their work.</summary>
    public static CommandException DryRunError(string command) => CommandException.InvalidArgument(
        $"the script block calls {command} with -WhatIf, but the handler would commit its messages; for a dry run, pipe "
        + "Receive-WiberMessage -WhatIf into ForEach-Object; to commit anyway, as after a rehearsal that the block does not repeat with "
        + "the same arguments and without pipeline input, add -WhatIf:$false to Register-WiberHandler",
        "Remove -WhatIf from the script block.");

    public static string DescribeInitialization(string? reason) => $"the handler's initialization failed: {reason}";

    /// <summary>
    /// Opens and initializes a runspace in advance, so that this does not count toward an attempt's time limit. An isolated handler only
    /// checks that this works, because a process that waits for its job would have stale modules and logins.
    /// </summary>
    /// <exception cref="CommandException">The initialization script failed.</exception>
    public async Task AddRunspaceAsync(CancellationToken cancellationToken)
    {
        if (Launcher is not null)
        {
            var trial = new ScriptAttempt(input: null, cancellationToken);
            await new IsolatedAttempt(Launcher, trial, Output, Warnings).RunAsync(cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            if (await trial.Outcome.Task.ConfigureAwait(false) is { } reason)
            {
                throw InitializationError(reason, trial);
            }

            return;
        }

        long start = Stopwatch.GetTimestamp();
        await AddRunspaceAsync(limit: null, cancellationToken).ConfigureAwait(false);
        _replacementLimit ??= (timeLimit < ReplacementLimitMin ? ReplacementLimitMin : timeLimit) + Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Runs the block for a message or an alert, which is <c>$_</c> and the first argument.</summary>
    /// <param name="input">The message or the alert.</param>
    /// <param name="shutdown">Canceled when the handler needs no more runspaces.</param>
    /// <param name="cancellationToken">Stops the block and the programs that it started.</param>
    /// <returns>True if it succeeded, or false if its outcome is unknown, because its programs may have received a signal.</returns>
    /// <exception cref="MessageFailedException">The block failed.</exception>
    /// <exception cref="OperationCanceledException">The block was stopped.</exception>
    /// <exception cref="CommandException">The handler cannot continue, for a reason other than this message.</exception>
    public async Task<bool> RunAsync(object input, CancellationToken shutdown, CancellationToken cancellationToken)
    {
        ScriptRunner? runner = null;
        while (Launcher is null && (!_idle.TryPop(out runner) || !runner.IsOpen))
        {
            runner?.Dispose();
            await AddRunspaceAsync(_replacementLimit, shutdown).ConfigureAwait(false);
        }

        var message = input as WiberMessage;
        var attempt =
            new ScriptAttempt(input, cancellationToken) { Kept = message?.Stored.Job is { KeepsOutput: true } ? new() : null };
        int signals = _signals.Mark();
        IsolatedAttempt? isolated = Launcher is null ? null : new(Launcher, attempt, Output, Warnings);
        await (isolated?.RunAsync(cancellationToken) ?? runner!.RunOrStopAsync(attempt, cancellationToken)).ConfigureAwait(false);
        attempt.Kept?.CopyTo(message!.Stored.Job!);
        Task<string?> outcome = attempt.Outcome.Task;
        if (!outcome.IsCompleted)
        {
            await AbandonAsync(runner!, outcome).ConfigureAwait(false);
            await AddRunspaceAsync(_replacementLimit, shutdown).ConfigureAwait(false);
            throw new OperationCanceledException(cancellationToken);
        }

        if (runner is not null)
        {
            _idle.Push(runner);
        }

        if (attempt.UsesPrograms && _signals.WasSignaledSince(signals))
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }

        if (isolated is { HasStarted: false } && !cancellationToken.IsCancellationRequested)
        {
            throw Launcher!.DescribeFailedStart(await outcome.ConfigureAwait(false));
        }

        if (await outcome.ConfigureAwait(false) is { } reason)
        {
            Exception error = cancellationToken.IsCancellationRequested
                ? new OperationCanceledException(cancellationToken)
                : new MessageFailedException(reason);
            throw AttemptError.WithDetail(error, attempt.Detail);
        }

        if (!allowsWhatIf && attempt.SkippedCommand is { } command)
        {
            throw DryRunError(command);
        }

        return true;
    }

    /// <summary>Closes the idle runspaces.</summary>
    public async Task CloseAsync()
    {
        _signals.Dispose();
        while (_idle.TryPop(out ScriptRunner? runner))
        {
            runner.Dispose();
            await runner.Closed.ConfigureAwait(false);
        }
    }

    private static CommandException InitializationError(string? reason, ScriptAttempt attempt) =>
        new(InitializationFailed, $"{DescribeInitialization(reason)}\n{attempt.Detail}".TrimEnd());

    private async Task AddRunspaceAsync(TimeSpan? limit, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var runner = new ScriptRunner(() =>
        {
            var runspace = new HandlerRunspace(template, () => source, Output, Warnings);
            opened.SetResult();
            return runspace;
        });
        var attempt = new ScriptAttempt(input: null, deadline.Token);
        Task running = runner.RunOrStopAsync(attempt, deadline.Token);

        // Only the script can hang. Opening a runspace is merely slow on a busy machine.
        await Task.WhenAny(opened.Task, running).ConfigureAwait(false);
        deadline.CancelAfter(limit ?? Timeout.InfiniteTimeSpan);
        await running.ConfigureAwait(false);
        Task<string?> outcome = attempt.Outcome.Task;
        if (outcome is { IsCompletedSuccessfully: true, Result: null })
        {
            _idle.Push(runner);
            return;
        }

        runner.Dispose();
        cancellationToken.ThrowIfCancellationRequested();
        string? reason = deadline.IsCancellationRequested
            ? $"it took longer than {Quantity.Time((long)limit!.Value.TotalMilliseconds)} in a replacement runspace; check what it waits "
                + "for, or increase -TimeLimit"
            : outcome.Exception?.InnerException?.Message ?? await outcome.ConfigureAwait(false);
        throw InitializationError(reason, attempt);
    }

    /// <summary>Abandons a stuck runspace. Its stop is pending, so the block ends as soon as the call returns.</summary>
    private Task AbandonAsync(ScriptRunner runner, Task running)
    {
        runner.Dispose();
        lock (_abandoned)
        {
            _abandoned.RemoveAll(each => each.IsCompleted);
            _abandoned.Add(running);
            return _abandoned.Count >= AbandonedMax ? Task.WhenAny(_abandoned) : Task.CompletedTask;
        }
    }
}
