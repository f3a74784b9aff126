using System.Collections.ObjectModel;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// One run of a handler's script block. PowerShell returns normally from a pipeline that was stopped or left with <c>exit 1</c>, so the
/// block is invoked from within the pipeline, where each way to end is visible. The attempt has failed unless success was observed.
/// </summary>
internal sealed class ScriptAttempt(
    ScriptBlock block,
    WiberMessage message,
    ClusterTarget cluster,
    HandlerLog output,
    HandlerLog warnings,
    CancellationToken cancellationToken)
{
    private const string Stopped = "the script block was stopped before it finished";
    private const string LastExitCode = "LASTEXITCODE";

    // Streams the block's output, which is therefore kept if the block fails or hangs. Returns $? of the block's last statement.
    private static readonly ScriptBlock Caller = Parser.ParseInput(
        """
        param($wiberBlock, $wiberArguments, $wiberWrite)
        & $wiberBlock @wiberArguments | & { process { $wiberWrite.Invoke($_) } end { $? } }
        """,
        out _,
        out _).GetScriptBlock();

    // PowerShell catches the exit of a called script itself, and leaves no trace that tells it from a native error that the block caught.
    [ThreadStatic]
    private static int _lastExit;

    private string? _failure = Stopped;

    static ScriptAttempt() => AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
    {
        if (thrown.Exception is ExitException { Argument: int code })
        {
            _lastExit = code;
        }
    };

    /// <summary>Runs the block on the runspace's thread. Blocking pool threads would delay heartbeats.</summary>
    /// <returns>Null if it succeeded, otherwise the reason.</returns>
    public async Task<string?> RunAsync(Runspace runspace)
    {
        using var shell = System.Management.Automation.PowerShell.Create();
        shell.Runspace = runspace;
        shell.AddScript("$args[0].Invoke($ExecutionContext)").AddArgument((Action<EngineIntrinsics>)(engine => Invoke(shell, engine)));
        Forward(shell.Streams.Warning, warnings);
        Forward(shell.Streams.Information, output);
        Forward(shell.Streams.Error, output);
        LastReceived.Note(message, runspace);
        try
        {
            await Task.Factory.FromAsync(shell.BeginInvoke(), shell.EndInvoke).ConfigureAwait(false);
        }
        catch (PipelineStoppedException)
        {
            // The outcome is Stopped, unless the block had already finished.
        }
        catch (RuntimeException error)
        {
            return Describe(error);
        }

        return _failure;
    }

    private static string Describe(RuntimeException error) => error.ErrorRecord is { } record ? $"{record}" : error.Message;

    private static string? DescribeExit(object code) => code is 0 ? null : $"exit code {code}";

    private static bool IsExitStatus(Ast ast) => ast is VariableExpressionAst { VariablePath.UserPath: var name }
        && (name == "?" || name.EndsWith(LastExitCode, StringComparison.OrdinalIgnoreCase));

    private static bool MayCallScript(Ast ast) =>
        ast is CommandAst { CommandElements: [not ScriptBlockExpressionAst, ..] } command
        && (command.GetCommandName() is not { } name
            || name.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
            || name.AsSpan().ContainsAny('/', '\\'));

    /// <summary>Moves each record of a stream to a log as it is written.</summary>
    private void Forward<T>(PSDataCollection<T> stream, HandlerLog log) => stream.DataAdded += (_, _) =>
    {
        foreach (T record in stream.ReadAll())
        {
            log.Add(message, record);
        }
    };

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

    /// <summary>Runs on the pipeline's thread.</summary>
    private void Invoke(System.Management.Automation.PowerShell shell, EngineIntrinsics engine)
    {
        Session.Inherit(cluster);
        var children = ChildProcesses.OfCurrentThread();
        using CancellationTokenRegistration stopping = cancellationToken.Register(() =>
        {
            children?.KillNew();
            shell.BeginStop(null, null);
        });
        if (!cancellationToken.IsCancellationRequested)
        {
            string? failure = InvokeBlock(engine.SessionState.PSVariable);

            // A command that was interrupted can return as if it had finished.
            _failure = cancellationToken.IsCancellationRequested ? Stopped : failure;
        }
    }

    private string? InvokeBlock(PSVariableIntrinsics variables)
    {
        // [CmdletBinding()] param() rejects arguments.
        object[] arguments = block.Ast is ScriptBlockAst { ParamBlock: { Attributes.Count: > 0, Parameters.Count: 0 } } ? [] : [message];
        Action<object?> write = value => output.Add(message, value);
        Collection<PSObject> status;
        _lastExit = 0;
        try
        {
            status = Caller.InvokeWithContext(null, [new PSVariable("_", message)], block, arguments, write);
        }
        catch (ExitException exit)
        {
            return DescribeExit(exit.Argument);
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
        bool endsWithFailedScript = _lastExit != 0
            && status is [{ BaseObject: false }]
            && Equals(variables.GetValue($"global:{LastExitCode}"), _lastExit)
            && !ChecksLastStatus();
        return endsWithFailedScript ? DescribeExit(_lastExit) : null;
    }
}
