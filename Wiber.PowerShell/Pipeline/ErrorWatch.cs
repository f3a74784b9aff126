using System.Collections;
using System.Management.Automation;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Finds the first failure of the calling thread's script. A cmdlet cannot read the error stream, so this observes <c>$Error</c>, without
/// the errors that a script has caught. Exit codes count through the same two variables as in a handler.
/// </summary>
internal sealed class ErrorWatch : IDisposable
{
    private const string ExitCode = "LASTEXITCODE";

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly IDictionary _globals = EngineInternals.Globals;
    private readonly Dictionary<PSVariable, object?> _preferences = [];
    private readonly PSVariableIntrinsics _variables;
    private readonly ErrorList _errors;
    private readonly ExitCodeVariable _exitCode;
    private readonly bool _ownsExitCode;
    private object? _first;
    private object? _latest;

    public ErrorWatch(PSCmdlet cmdlet)
    {
        _variables = cmdlet.SessionState.PSVariable;
        _errors = _variables.GetValue("global:Error") as ErrorList ?? new ErrorList((ICollection)_variables.GetValue("global:Error"));
        _errors.Watch(NoteError);
        _globals["Error"] = new PSVariable("Error", _errors, ScopedItemOptions.Constant);

        // An enclosing handler or consumer has installed the variable already.
        _ownsExitCode = _globals[ExitCode] is not ExitCodeVariable;
        _exitCode = _globals[ExitCode] as ExitCodeVariable ?? new(_variables.GetValue($"global:{ExitCode}"));
        _globals[ExitCode] = _exitCode;
        Enable(_globals[ExitCodeVariable.ProgramErrors] as PSVariable);
        EnableProgramErrors();
        AppDomain.CurrentDomain.FirstChanceException += ExcludeRethrown;
    }

    public bool IsExiting => _exitCode.IsExiting;

    /// <summary>Makes a program's exit code an error again. A block that turns this off does so in its caller's scope.</summary>
    public void EnableProgramErrors() => Enable(_variables.Get(ExitCodeVariable.ProgramErrors));

    /// <summary>Describes the failure, or returns null.</summary>
    public string? FindFirst()
    {
        if ((_first ?? _latest) is { } error)
        {
            return $"the pipeline wrote an error: {error} (if that is expected, catch it, or give its command -ErrorAction Ignore; "
                + $"for a program, set ${ExitCodeVariable.ProgramErrors} to $false in the block)";
        }

        return _exitCode.Failure is { } exit ? $"a script or program exited with {exit.Code} (if that is expected, follow its call with ||)" : null;
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= ExcludeRethrown;
        _errors.Recorded -= NoteError;
        foreach ((PSVariable preference, object? value) in _preferences)
        {
            preference.Value = value;
        }

        if (_ownsExitCode)
        {
            _exitCode.Dispose();
            _globals[ExitCode] = new PSVariable(ExitCode, _exitCode.Value);
        }
    }

    private static Exception? ExceptionOf(object? entry) =>
        (Argument.Base(entry) as ErrorRecord)?.Exception ?? Argument.Base(entry) as Exception;

    private void Enable(PSVariable? preference)
    {
        if (preference is { Value: not true })
        {
            _preferences.TryAdd(preference, preference.Value);
            preference.Value = true;
        }
    }

    private void NoteError(object? error)
    {
        _first ??= ExceptionOf(_latest) == ExceptionOf(error) ? null : _latest;
        _latest = error;
    }

    /// <summary>PowerShell records a terminating error, and then either writes it or rethrows it, to a catch block or out of the pipeline.</summary>
    private void ExcludeRethrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId == _thread && thrown.Exception is RuntimeException error
            && ExceptionOf(_latest) is { } recorded && (recorded == error || recorded == error.ErrorRecord.Exception))
        {
            _latest = null;
        }
    }

    /// <summary>
    /// Replaces <c>$Error</c> for the rest of the session. PowerShell does not record an error that repeats the newest entry, unless
    /// that is a PSObject, so entries are wrapped while a consumer watches. Scripts do not notice that.
    /// </summary>
    private sealed class ErrorList(ICollection errors) : ArrayList(errors)
    {
        public event Action<object?>? Recorded;

        public void Watch(Action<object?> onRecorded)
        {
            Recorded += onRecorded;
            SetRange(0, ToArray().Take(1).Select(PSObject.AsPSObject).ToArray());
        }

        public override void Insert(int index, object? value)
        {
            Recorded?.Invoke(value);
            RemoveRange(0, Count > 0 && ExceptionOf(this[0]) == ExceptionOf(value) ? 1 : 0);
            base.Insert(index, Recorded is null ? value : PSObject.AsPSObject(value));
        }
    }
}
