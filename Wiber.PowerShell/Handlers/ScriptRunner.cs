using System.Management.Automation;
using System.Management.Automation.Runspaces;
using Wiber.PowerShell.Messages;
using Shell = System.Management.Automation.PowerShell;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Runs attempts in a runspace, one at a time. Starting a pipeline costs many times more than an empty script block, so successful
/// attempts in quick succession share one. Any other outcome ends the pipeline, because PowerShell may be stopping it.
/// </summary>
/// <param name="runspace">The runspace, which the runner owns.</param>
/// <param name="source">The script block and the values of its <c>$using:</c> expressions.</param>
/// <param name="output">Receives the information and error streams.</param>
/// <param name="warnings">Receives the warning stream.</param>
internal sealed class ScriptRunner(Runspace runspace, HandlerSource source, HandlerLog output, HandlerLog warnings) : IDisposable
{
    /// <summary>How long a pipeline waits for another attempt. PowerShell cannot stop it during the wait.</summary>
    private const int LingerMs = 20;

    private readonly object _gate = new();
    private ScriptAttempt? _next;
    private RunspaceBaseline? _baseline;
    private bool _isRunning;
    private bool _isDisposed;

    /// <summary>The attempt that was taken last. Its outcome may already be reported.</summary>
    private volatile ScriptAttempt? _current;

    public BlockInvoker Block { get; } = new(source.Block);

    public bool IsOpen => runspace.RunspaceStateInfo.State == RunspaceState.Opened;

    /// <summary>Starts an attempt on the runspace's thread. The previous attempt must have its outcome.</summary>
    public void Start(ScriptAttempt attempt)
    {
        lock (_gate)
        {
            _next = attempt;
            Monitor.Pulse(_gate);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        _ = RunPipelinesAsync();
    }

    /// <summary>Closes the runspace once its pipeline has ended. It does not wait, so the pipeline's thread may call it.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Monitor.Pulse(_gate);
            if (_isRunning)
            {
                return;
            }
        }

        runspace.Dispose();
    }

    private async Task RunPipelinesAsync()
    {
        bool isToClose;
        while (TryTakeFirst(out isToClose))
        {
            Task pipeline = RunPipelineAsync();
            await pipeline.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _current!.End(pipeline.Exception?.InnerException);
        }

        if (isToClose)
        {
            runspace.Dispose();
        }
    }

    private bool TryTakeFirst(out bool isToClose)
    {
        lock (_gate)
        {
            isToClose = _isDisposed;
            return _isRunning = TryTake();
        }
    }

    private bool TryTakeNext(Shell shell)
    {
        lock (_gate)
        {
            if (_next is null && !_isDisposed)
            {
                Monitor.Wait(_gate, LingerMs);
            }

            // A pipeline that is stopping would fail the attempt, which therefore waits for the next one.
            return shell.InvocationStateInfo.State == PSInvocationState.Running && TryTake();
        }
    }

    private bool TryTake()
    {
        if (_next is null)
        {
            return false;
        }

        (_current, _next) = (_next, null);
        return true;
    }

    private async Task RunPipelineAsync()
    {
        using var shell = Shell.Create();
        shell.Runspace = runspace;
        shell.AddScript("$args[0].Invoke($ExecutionContext)").AddArgument((Action<EngineIntrinsics>)(engine => RunAttempts(shell, engine)));
        shell.AddParameter(UsingValues.Parameter, source.Using);
        Forward(shell.Streams.Warning, warnings);
        Forward(shell.Streams.Information, output);
        Forward(shell.Streams.Error, output);
        Forward(shell.Streams.Verbose, null);
        Forward(shell.Streams.Debug, null);
        Forward(shell.Streams.Progress, null);
        await Task.Factory.FromAsync(shell.BeginInvoke(), shell.EndInvoke).ConfigureAwait(false);
    }

    /// <summary>Runs on the pipeline's thread.</summary>
    private void RunAttempts(Shell shell, EngineIntrinsics engine)
    {
        using var children = new ChildProcesses(runspace);
        _baseline ??= new RunspaceBaseline(engine.SessionState);
        do
        {
            _baseline.Restore();
            LastReceived.Note(_current!.Message, runspace);
            if (!_current.Invoke(shell, engine, children))
            {
                return;
            }

            // The consumer continues inline, so a message that is already fetched starts without a thread switch.
            _current.End(null);
        }
        while (TryTakeNext(shell));
    }

    /// <summary>Moves each record of a stream to a log as it is written, or discards it.</summary>
    private void Forward<T>(PSDataCollection<T> stream, HandlerLog? log) => stream.DataAdded += (_, _) =>
    {
        foreach (T record in stream.ReadAll())
        {
            _current!.KeepStandardError(record);
            log?.Add(_current!.Message, record);
        }
    };
}
