using System.Collections;
using System.Management.Automation;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Handlers;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Finds the first failure of the calling thread's script. A cmdlet cannot read the error stream, so this reads <c>$Error</c>, without
/// the errors that a script has caught. Exit codes count through the same two variables as in a handler.
/// </summary>
internal sealed class ErrorWatch : IDisposable
{
    private const string ProgramErrors = ExitCodeVariable.ProgramErrors;
    private const string ExitCode = "LASTEXITCODE";

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly IDictionary _globals = EngineInternals.Globals;
    private readonly Dictionary<PSVariable, object?> _preferences = [];
    private readonly PSVariableIntrinsics _variables;
    private readonly PSVariable _errorVariable;
    private readonly ErrorList _errors;
    private readonly PSObject? _start;
    private readonly ExitCodeVariable _exitCode;
    private readonly bool _ownsExitCode;
    private string? _first;

    public ErrorWatch(PSCmdlet cmdlet)
    {
        _variables = cmdlet.SessionState.PSVariable;
        _errorVariable = (PSVariable)_globals["Error"]!;
        _errors = _errorVariable.Value as ErrorList ?? new ErrorList((ICollection)_errorVariable.Value);
        _errors.Removing += NoteFirstError;
        _globals["Error"] = new PSVariable("Error", _errors, ScopedItemOptions.Constant);

        // PowerShell does not record an error whose exception is that of the newest entry, unless the entry is a PSObject.
        if (_errors.Count > 0)
        {
            _start = PSObject.AsPSObject(_errors[0]);
            _errors.Insert(0, _start);
        }

        // An enclosing handler or consumer has installed the variable already.
        _ownsExitCode = _globals[ExitCode] is not ExitCodeVariable;
        _exitCode = _globals[ExitCode] as ExitCodeVariable ?? new(_variables.GetValue($"global:{ExitCode}"));
        _globals[ExitCode] = _exitCode;
        Enable(_globals[ProgramErrors] as PSVariable);
        EnableProgramErrors();
        AppDomain.CurrentDomain.FirstChanceException += ExcludeRethrown;
    }

    public bool IsExiting => _exitCode.IsExiting;

    /// <summary>Makes a program's exit code an error again. A block that turns this off does so in its caller's scope.</summary>
    public void EnableProgramErrors() => Enable(_variables.Get(ProgramErrors));

    /// <summary>Describes the failure, or returns null.</summary>
    public string? FindFirst()
    {
        NoteFirstError();
        if (_first is { } error)
        {
            return $"the pipeline wrote an error: {error} (if that is expected, catch it, or give its command -ErrorAction Ignore; "
                + $"for a program, set ${ProgramErrors} to $false in the block)";
        }

        return _exitCode.Failure is { } exit ? $"a script or program exited with {exit.Code} (if that is expected, follow its call with ||)" : null;
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= ExcludeRethrown;
        _errors.Removing -= NoteFirstError;
        _errors.Remove(_start);
        _globals["Error"] = _errorVariable;
        if (_errorVariable.Value is ArrayList original and not ErrorList)
        {
            original.Clear();
            original.AddRange(_errors);
        }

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

    private static Exception? ExceptionOf(object? entry) => (entry as ErrorRecord)?.Exception ?? entry as Exception;

    private void Enable(PSVariable? preference)
    {
        if (preference is { Value: not true })
        {
            _preferences.TryAdd(preference, preference.Value);
            preference.Value = true;
        }
    }

    private void NoteFirstError() => _first ??=
        _errors.Cast<object>().TakeWhile(each => each != _start).LastOrDefault(each => each is not PSObject)?.ToString();

    /// <summary>
    /// PowerShell records a terminating error, and then either writes it or rethrows it, to a catch block or out of the pipeline. A
    /// rethrown error is wrapped in a PSObject, which scripts do not notice, so that PowerShell records it again if it is written later.
    /// </summary>
    private void ExcludeRethrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId != _thread || thrown.Exception is not RuntimeException error || _errors.Count == 0
            || ExceptionOf(_errors[0]) is not { } recorded || (recorded != error && recorded != error.ErrorRecord.Exception))
        {
            return;
        }

        _errors[0] = PSObject.AsPSObject(_errors[0]);
        if (_errors.Count > 1 && _errors[1] is PSObject earlier && earlier != _start && ExceptionOf(earlier.BaseObject) == recorded)
        {
            _errors.RemoveAt(1);
        }
    }

    /// <summary>Replaces <c>$Error</c>, so that neither the script nor many caught errors remove a failure unseen.</summary>
    private sealed class ErrorList(ICollection errors) : ArrayList(errors)
    {
        public event Action? Removing;

        public override void Clear()
        {
            Removing?.Invoke();
            base.Clear();
        }

        public override void RemoveAt(int index) => RemoveRange(index, 1);

        public override void RemoveRange(int index, int count)
        {
            Removing?.Invoke();
            base.RemoveRange(index, count);
        }
    }
}
