using System.Collections.Concurrent;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The <c>$LASTEXITCODE</c> of a handler or a consumer. It finds a nonzero exit code that neither stops the script nor is read. Create it
/// on the runspace's thread.
/// </summary>
/// <remarks>
/// PowerShell catches a script's exit itself, and sets the variable as it does for a program, whose error the block may have caught.
/// Only the first-chance exception distinguishes the two, and has the call stack.
/// </remarks>
internal sealed class ExitCodeVariable : PSVariable, IDisposable
{
    public const string ProgramErrors = "PSNativeCommandUseErrorActionPreference";

    private readonly int _thread = Environment.CurrentManagedThreadId;

    /// <summary>Exits that have not set the variable yet. A <c>finally</c> block can run other scripts meanwhile.</summary>
    private readonly ConcurrentStack<ScriptExit> _unwinding = new();

    /// <summary>The variables of the attempt's parallel blocks, whose threads inherit its execution context.</summary>
    private readonly AsyncLocal<ConcurrentStack<ExitCodeVariable>> _parallel = new();

    private ScriptExit? _unread;
    private ScriptExit? _overwritten;
    private object? _writer;

    public ExitCodeVariable(object? value = null)
        : this("LASTEXITCODE", value) => AppDomain.CurrentDomain.FirstChanceException += OnException;

    private ExitCodeVariable(string name, object? value)
        : base(name, value)
    {
    }

    /// <summary>The exit that fails the attempt, or null. The block's own exit never sets the variable, and takes precedence.</summary>
    public ScriptExit? Failure => _unwinding.FirstOrDefault(exit => exit.Code is not 0) ?? _overwritten ?? _unread
        ?? _parallel.Value?.Select(each => each.Failure).LastOrDefault(exit => exit is not null);

    /// <summary>The last exit of the outermost script file, or null. Only its code would be that of <c>pwsh -File</c>.</summary>
    public ScriptExit? OutermostExit { get; private set; }

    public bool IsExiting => !_unwinding.IsEmpty;

    /// <summary>Whether anything but a script's exit has set the variable.</summary>
    public bool WasSetByProgram { get; private set; }

    public override object? Value
    {
        get
        {
            // In Constrained Language Mode, PowerShell itself reads each value that it assigns.
            if (_unread is not null && EngineInternals.CurrentCommand != _writer)
            {
                _unread = null;
            }

            return base.Value;
        }

        set
        {
            (_overwritten, _unread) = (_overwritten ?? _unread, null);
            if (_unwinding.TryPeek(out ScriptExit? exit) && exit.Code.Equals(value) && exit.HasLeftScript)
            {
                _unwinding.TryPop(out _);
                _unread = exit.Code is 0 || CallSite.IsStatusTested(exit.Call!) ? null : exit;
            }
            else
            {
                WasSetByProgram = true;
                _unread = value is int and not 0 && IsUnhandledProgramError() ? new ScriptExit(value) : null;
            }

            _writer = EngineInternals.CurrentCommand;
            base.Value = value;
        }
    }

    /// <summary>Clears the variable, and installs it if it is new or a script has replaced it.</summary>
    public void Reset(PSVariableIntrinsics globals)
    {
        _unwinding.Clear();
        WasSetByProgram = false;
        OutermostExit = null;
        _parallel.Value = new();
        (_unread, _overwritten, _writer, base.Value) = (null, null, null, null);
        if (globals.Get(Name) != this)
        {
            globals.Remove(Name);
            globals.Set(this);
        }
    }

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnException;

    /// <summary>With any preference but Stop, the script continues after the program's error, and may hide it.</summary>
    private static bool IsUnhandledProgramError()
    {
        PSVariableIntrinsics variables = EngineInternals.CurrentSession.PSVariable;
        LanguagePrimitives.TryConvertTo(variables.GetValue("ErrorActionPreference"), out ActionPreference preference);
        return LanguagePrimitives.IsTrue(variables.GetValue(ProgramErrors)) && preference != ActionPreference.Stop
            && EngineInternals.CurrentProgram is { } program && !CallSite.IsStatusTested(program);
    }

    private void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (thrown.Exception is not ExitException exception)
        {
            return;
        }

        if (Environment.CurrentManagedThreadId == _thread)
        {
            OnExit(exception);
        }
        else if (_parallel.Value is { } parallel && EngineInternals.ParallelGlobals is { } globals)
        {
            // ForEach-Object resets the variables of a runspace for each input.
            if (globals[Name] is not ExitCodeVariable variable)
            {
                globals[Name] = variable = new ExitCodeVariable(Name, (globals[Name] as PSVariable)?.Value);
                parallel.Push(variable);
            }

            variable.OnExit(exception);
        }
    }

    private void OnExit(ExitException exception)
    {
        // The exception is rethrown at each level, with a shorter call stack.
        if (!_unwinding.Any(each => each.Exception == exception))
        {
            var exit = new ScriptExit(exception.Argument, exception);

            // A script can exit again in its finally block, which replaces the code.
            if (_unwinding.TryPeek(out ScriptExit? earlier) && earlier.Call == exit.Call)
            {
                _unwinding.TryPop(out _);
            }

            _unwinding.Push(exit);
            OutermostExit = exit.IsOutermost ? exit : OutermostExit;
        }
    }
}

/// <summary>An <c>exit</c> statement that is running on the calling thread, or the end of a program.</summary>
internal sealed class ScriptExit(object code, ExitException? exception = null)
{
    private readonly CallStackFrame[] _frames = [.. CallStack];

    public ExitException? Exception => exception;

    public object Code => code;

    /// <summary>The call of the script file that exits, or null for the handler's own block.</summary>
    public InvocationInfo? Call =>
        _frames.Select(frame => frame.InvocationInfo).FirstOrDefault(call => call?.MyCommand is ExternalScriptInfo);

    public bool IsOutermost => _frames is [.., var outermost] && outermost.InvocationInfo == Call;

    public bool HasLeftScript => Call is { } call && CallStack.All(frame => frame.InvocationInfo != call);

    public string StackTrace => string.Join('\n', _frames.AsEnumerable());

    private static IEnumerable<CallStackFrame> CallStack => Runspace.DefaultRunspace.Debugger.GetCallStack();
}
