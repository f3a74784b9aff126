using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using Wiber.Client.Processes;
using Wiber.Client.Text;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// One run of a handler's script block. PowerShell returns normally from a pipeline that was stopped or left with <c>exit 1</c>, so the
/// block is invoked from within the pipeline, where each way to end is visible. The attempt has failed unless success was observed.
/// </summary>
internal sealed class ScriptAttempt(
    BlockInvoker block,
    WiberMessage message,
    ClusterTarget cluster,
    HandlerLog output,
    CancellationToken cancellationToken)
{
    private const string Stopped = "the script block was stopped before it finished";
    private const string LastExitCode = "LASTEXITCODE";
    private const string ExitLocation = "Wiber.Location";

    // PowerShell catches the exit of a called script itself, and leaves no trace that tells it from a native error that the block caught.
    [ThreadStatic]
    private static ExitException? _lastExit;

    private readonly TaskCompletionSource<string?> _outcome = new();
    private string? _failure = Stopped;
    private string? _location;
    private LastText? _standardError;
    private (System.Management.Automation.PowerShell Shell, ChildProcesses Children)? _running;
    private Task? _stopping;

    static ScriptAttempt() => AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
    {
        if (thrown.Exception is ExitException exit && LastReceived.IsInHandler)
        {
            // The exception has no script position, and the call stack is shorter each time it is rethrown.
            exit.Data[ExitLocation] ??= Runspace.DefaultRunspace.Debugger?.GetCallStack().FirstOrDefault()?.ToString();
            _lastExit = exit;
        }
    };

    public WiberMessage Message => message;

    /// <summary>The script and line of the error, and the end of its programs' standard error.</summary>
    public string Detail => $"{_location}\n{_standardError}".Trim();

    /// <summary>Completes with null if the attempt succeeded, otherwise with the reason.</summary>
    public Task<string?> Outcome => _outcome.Task;

    /// <summary>Runs the block on the pipeline's thread. Blocking pool threads would delay heartbeats.</summary>
    /// <returns>Whether it succeeded.</returns>
    public bool Invoke(System.Management.Automation.PowerShell shell, EngineIntrinsics engine, ChildProcesses children)
    {
        Session.Current = cluster;
        children.KeepExisting();
        lock (_outcome)
        {
            _running = (shell, children);
        }

        string? failure;
        try
        {
            failure = cancellationToken.IsCancellationRequested ? Stopped : InvokeBlock(engine.SessionState.PSVariable);
        }
        finally
        {
            lock (_outcome)
            {
                _running = null;
            }

            _stopping?.Wait(CancellationToken.None);
        }

        // A command that was interrupted can return as if it had finished.
        _failure = cancellationToken.IsCancellationRequested ? Stopped : failure;
        return _failure is null;
    }

    /// <summary>Stops a canceled attempt's programs and then its pipeline, on a new thread, because programs take time to exit.</summary>
    public Task Stop()
    {
        lock (_outcome)
        {
            return _stopping = _running is not var (shell, children) ? Task.CompletedTask : Task.Factory.StartNew(
                () =>
                {
                    try
                    {
                        children.StopNew(() => message.Stored.Job?.StopNotice ?? ProcessTree.Notice);
                    }
                    finally
                    {
                        shell.BeginStop(null, null);
                    }
                },
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        }
    }

    /// <summary>Keeps a record if it is a line that a program wrote to its standard error.</summary>
    public void KeepStandardError(object? record)
    {
        if (record is ErrorRecord { FullyQualifiedErrorId: "NativeCommandError" or "NativeCommandErrorMessage" } line)
        {
            (_standardError ??= new LastText()).Add($"{line.Exception.Message}\n");
        }
    }

    /// <summary>Reports the outcome, unless that has happened. Its continuations run on the calling thread.</summary>
    /// <param name="error">The exception that ended the pipeline, or null.</param>
    public void End(Exception? error) => _ = error switch
    {
        null or PipelineStoppedException => _outcome.TrySetResult(_failure),
        RuntimeException failure => _outcome.TrySetResult(Describe(failure)),
        _ => _outcome.TrySetException(error),
    };

    private string Describe(RuntimeException error)
    {
        _location = error.ErrorRecord?.ScriptStackTrace?.Split('\n')[0].Trim();
        return error.ErrorRecord is { } record ? $"{record}" : error.Message;
    }

    private string? DescribeExit(ExitException exit)
    {
        _location = exit.Data[ExitLocation] as string;
        return exit.Argument is 0 ? null : $"exit code {exit.Argument}";
    }

    private static bool IsExitStatus(Ast ast) => ast is VariableExpressionAst { VariablePath.UserPath: var name }
        && (name == "?" || name.EndsWith(LastExitCode, StringComparison.OrdinalIgnoreCase));

    private static bool MayCallScript(Ast ast) =>
        ast is CommandAst { CommandElements: [not ScriptBlockExpressionAst, ..] } command
        && (command.GetCommandName() is not { } name
            || name.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
            || name.AsSpan().ContainsAny('/', '\\'));

    /// <summary>Whether the last statement reads the exit status after its last call of a script.</summary>
    private bool ChecksLastStatus()
    {
        if (block.Ast is not ScriptBlockAst { EndBlock.Statements: [.., var last] })
        {
            return false;
        }

        int callsEnd = last.FindAll(MayCallScript, searchNestedScriptBlocks: true)
            .Select(call => call.Extent.EndOffset).DefaultIfEmpty().Max();
        return last.FindAll(IsExitStatus, searchNestedScriptBlocks: true).Any(read => read.Extent.StartOffset >= callsEnd);
    }

    private string? InvokeBlock(PSVariableIntrinsics variables)
    {
        bool lastSucceeded;
        _lastExit = null;
        try
        {
            lastSucceeded = block.Invoke(message, variables, value => output.Add(message, value));
        }
        catch (ExitException exit)
        {
            return DescribeExit(exit);
        }
        catch (LoopFlowException)
        {
            // Outside a loop, break and continue end a script successfully.
            return null;
        }
        catch (PipelineStoppedException)
        {
            return Stopped;
        }
        catch (RuntimeException error)
        {
            return Describe(error);
        }

        // As with pwsh -Command, a script that is called last decides the outcome, unless the block checks its status afterwards.
        bool endsWithFailedScript = _lastExit is not null
            && !lastSucceeded
            && Equals(variables.GetValue($"global:{LastExitCode}"), _lastExit.Argument)
            && !ChecksLastStatus();
        return endsWithFailedScript ? DescribeExit(_lastExit!) : null;
    }
}
