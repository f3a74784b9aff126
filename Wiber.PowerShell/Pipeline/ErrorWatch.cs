using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Runtime.ExceptionServices;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Finds the first error that the calling thread's script writes. A cmdlet cannot read the error stream, so this reads <c>$Error</c>,
/// without the errors that a script has caught or silenced.
/// </summary>
internal sealed class ErrorWatch : IDisposable
{
    private const int ErrorsKept = 256;

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly IList _errors;
    private readonly IScriptExtent?[] _pipeline;
    private HashSet<object?> _seen;
    private object? _newest;
    private string? _first;

    /// <param name="cmdlet">Provides the session.</param>
    /// <param name="pipeline">The commands whose errors count even if they are silenced.</param>
    public ErrorWatch(PSCmdlet cmdlet, IEnumerable<PSCmdlet> pipeline)
    {
        _errors = (IList)cmdlet.GetVariableValue("global:Error");
        _pipeline = [.. pipeline.Select(each => EngineInternals.PositionOf(each.MyInvocation))];
        _seen = Snapshot();
        AppDomain.CurrentDomain.FirstChanceException += ExcludeRethrown;
    }

    /// <summary>Returns the text of the error, or null.</summary>
    public string? FindFirst()
    {
        if (_first is null && _errors.Count > 0 && !ReferenceEquals(_errors[0], _newest))
        {
            object[] added = [.. _errors.Cast<object>().Where(each => each is not PSObject && !_seen.Contains(each))];
            _first = added.Length >= ErrorsKept ? "more errors than $Error keeps" : added.LastOrDefault(IsWritten)?.ToString();
            _seen = Snapshot();
            _newest = _errors[0];
        }

        return _first;
    }

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= ExcludeRethrown;

    private static Exception? ExceptionOf(object? entry) => (entry as ErrorRecord)?.Exception ?? entry as Exception;

    private HashSet<object?> Snapshot() => new(_errors.Cast<object?>(), ReferenceEqualityComparer.Instance);

    /// <summary>
    /// PowerShell records a terminating error, and then either writes it or rethrows it, to a catch block or out of the pipeline. A
    /// rethrown error is wrapped in a PSObject, which scripts do not notice, so that PowerShell records it again if it is written later.
    /// </summary>
    private void ExcludeRethrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId != _thread || thrown.Exception is not RuntimeException error || _errors.Count == 0
            || _seen.Contains(_errors[0]) || ExceptionOf(_errors[0]) is not { } recorded
            || (recorded != error && recorded != error.ErrorRecord.Exception))
        {
            return;
        }

        _errors[0] = PSObject.AsPSObject(_errors[0]);
        if (_errors.Count > 1 && _errors[1] is PSObject earlier && ExceptionOf(earlier.BaseObject) == recorded)
        {
            _errors.RemoveAt(1);
        }

        // Many caught errors would otherwise push a written one out of the list.
        FindFirst();
    }

    private bool IsWritten(object entry)
    {
        if ((entry as ErrorRecord)?.InvocationInfo is not { } call || EngineInternals.PositionOf(call) is not { } position
            || _pipeline.Contains(position))
        {
            return true;
        }

        // The record does not keep the bound parameters.
        return CallSite.FindCalls(position).Where(each => each.Extent.StartOffset == position.StartOffset)
            .All(each => !IsSilenced(each));
    }

    private static bool IsSilenced(CommandAst call) => call.CommandElements.Zip(call.CommandElements.Skip(1).Append(null)).Any(pair =>
        pair.First is CommandParameterAst parameter && parameter.ParameterName.ToUpperInvariant() is "ERRORACTION" or "EA"
        && (parameter.Argument ?? pair.Second) is ConstantExpressionAst constant
        && LanguagePrimitives.TryConvertTo(constant.Value, out ActionPreference action) && action == ActionPreference.SilentlyContinue);
}
