using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Runtime.ExceptionServices;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Finds a <c>break</c> or <c>continue</c> in called code that reaches no loop, and so silently ends the handler's block. Its exception
/// is rethrown at each level, at last with an empty call stack. Create it on the runspace's thread.
/// </summary>
internal sealed class StrayJumps : IDisposable
{
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly Runspace _runspace;
    private (Exception? Jump, CallStackFrame[] Frames) _origin = (null, []);

    public StrayJumps(Runspace runspace)
    {
        _runspace = runspace;
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    /// <summary>The call stack of the statement that ended the block, or null.</summary>
    public string? StackTrace { get; private set; }

    public void Clear() => (StackTrace, _origin) = (null, (null, []));

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnException;

    private void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (thrown.Exception is not LoopFlowException jump || Environment.CurrentManagedThreadId != _thread)
        {
            return;
        }

        CallStackFrame[] frames = [.. _runspace.Debugger.GetCallStack()];
        if (_origin.Jump != jump)
        {
            _origin = (jump, frames);
        }

        // In the block's own body, the statement means the same as return.
        if (frames.Length == 0 && _origin.Frames.Length > 1)
        {
            StackTrace = string.Join('\n', _origin.Frames.AsEnumerable());
        }
    }
}
