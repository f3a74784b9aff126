using System.Management.Automation;
using Wiber.Admin.Processes;
using Wiber.Admin.Text;
using Wiber.PowerShell.Jobs;
using Wiber.PowerShell.Messages;
using Shell = System.Management.Automation.PowerShell;

namespace Wiber.PowerShell.Handlers;

/// <summary>One run of a handler's script block, or of its initialization script. It has failed unless success was observed.</summary>
/// <param name="input">The message or the alert, or null for the initialization script.</param>
/// <param name="cancellationToken">Canceled before <see cref="Stop"/> is called.</param>
internal sealed class ScriptAttempt(object? input, CancellationToken cancellationToken)
{
    public const string Stopped = "the script block was stopped before it finished";

    /// <summary>How many frames to keep at each end of a call stack.</summary>
    private const int EndFrames = 4;

    private readonly object _gate = new();
    private readonly LastText? _initializationOutput = input is null ? new() : null;
    private string? _location;
    private string? _detail;
    private (Shell Shell, ChildProcesses Children)? _running;
    private Task? _stopping;

    public object? Input => input;

    public WiberMessage? Message => input as WiberMessage;

    /// <summary>The output for -KeepOutput, or null.</summary>
    public KeptOutput? Kept { get; init; }

    /// <summary>
    /// In an isolated process, finds even the programs whose parent has exited. One that holds the output of its command would keep the
    /// stopped script from reaching its finally blocks.
    /// </summary>
    public Func<int[]>? FindPrograms { get; init; }

    /// <summary>Whether the attempt runs the script of -FilePath.</summary>
    public bool IsFile { get; set; }

    /// <summary>Null until the attempt starts.</summary>
    public AttemptOutput? Output { get; set; }

    /// <summary>The error that ended the script, or null.</summary>
    public ErrorRecord? Error { get; private set; }

    /// <summary>The call stack of the error, and the end of an initialization's output.</summary>
    public string Detail
    {
        get => _detail ?? $"{_location}\n{_initializationOutput}".Trim();
        set => _detail = value;
    }

    /// <summary>A command that skipped its work because of -WhatIf, or null.</summary>
    public string? SkippedCommand { get; set; }

    /// <summary>Whether the script may have started a program.</summary>
    public bool UsesPrograms { get; set; }

    /// <summary>Completes with null if the attempt succeeded, otherwise with the reason. Continuations run inline.</summary>
    public TaskCompletionSource<string?> Outcome { get; } = new();

    /// <summary>Runs the command on the calling thread.</summary>
    /// <returns>Null if the pipeline completed, otherwise the reason.</returns>
    public string? Invoke(Shell shell, IList<PSObject> output, ChildProcesses children)
    {
        children.KeepExisting();

        // PowerShell ignores a stop before the start, so the attempt becomes stoppable only then.
        shell.InvocationStateChanged += (_, change) =>
        {
            if (change.InvocationStateInfo.State == PSInvocationState.Running)
            {
                lock (_gate)
                {
                    _running = (shell, children);
                }

                _ = cancellationToken.IsCancellationRequested ? Stop() : null;
            }
        };
        try
        {
            if (!cancellationToken.IsCancellationRequested)
            {
                shell.Invoke(null, output);
            }

            // A command that was interrupted can return as if it had finished.
            return shell.InvocationStateInfo.State == PSInvocationState.Completed && !cancellationToken.IsCancellationRequested
                ? null
                : Stopped;
        }
        catch (RuntimeException error)
        {
            Error = error is PipelineStoppedException ? null : error.ErrorRecord;
            return Error is null ? Stopped : Describe($"{Error}", Error.ScriptStackTrace);
        }
        finally
        {
            lock (_gate)
            {
                _running = null;
            }

            _stopping?.Wait(CancellationToken.None);
            children.Release();
        }
    }

    /// <summary>Records where the attempt failed, and returns the reason.</summary>
    public string Describe(string reason, string? stackTrace)
    {
        string[] frames = stackTrace?.Split('\n', StringSplitOptions.TrimEntries) ?? [];
        _location = string.Join('\n', frames.Length > 2 * EndFrames ? [.. frames[..EndFrames], "...", .. frames[^EndFrames..]] : frames);
        return reason;
    }

    /// <summary>Returns the reason if the attempt is a script file that has written an error, or else null.</summary>
    public string? FindWrittenError() =>
        IsFile && Output?.FirstError is { } error ? Describe($"{error}", error.ScriptStackTrace) : null;

    /// <summary>Stops a canceled attempt's programs and then its pipeline, on a new thread, because programs take time to exit.</summary>
    public Task Stop()
    {
        lock (_gate)
        {
            return _running is not var (shell, children) ? Task.CompletedTask : _stopping ??= OwnThread.Run(() =>
            {
                try
                {
                    children.StopNew(() => Message?.Stored.Job?.StopNotice ?? ProcessTree.Notice, FindPrograms);
                }
                finally
                {
                    // BeginStop would wait on a foreground thread, which keeps the process alive while a .NET call is stuck.
                    _ = OwnThread.Run(shell.Stop);
                }
            });
        }
    }

    /// <summary>Adds text to the output whose end explains a failure.</summary>
    public void Print(string text)
    {
        Message?.Stored.Job?.Print(text);
        _initializationOutput?.Add(text);
    }
}
