using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;

namespace Wiber.PowerShell.Completion;

/// <summary>
/// Completes an argument with words that are always the same. Where none fits it completes nothing, and not names of files, which
/// PowerShell puts in where nobody else completes.
/// </summary>
/// <param name="choices">The words, each with what it means.</param>
public abstract class ChoiceCompleter(params (string Name, string Tip)[] choices) : IArgumentCompleter
{
    /// <summary>Completes an argument.</summary>
    public IEnumerable<CompletionResult> CompleteArgument(
        string commandName,
        string parameterName,
        string wordToComplete,
        CommandAst commandAst,
        IDictionary fakeBoundParameters) => choices
            .Where(each => each.Name.StartsWith(wordToComplete ?? "", StringComparison.OrdinalIgnoreCase))
            .Select(each => new CompletionResult(each.Name, each.Name, CompletionResultType.ParameterValue, each.Tip));
}

/// <summary>Completes what only the user knows: nothing.</summary>
public sealed class NoCompleter() : ChoiceCompleter;

/// <summary>Completes where to begin.</summary>
public sealed class StartCompleter() : ChoiceCompleter(
    ("Earliest", "Start with the earliest retained message"),
    ("Latest", "Start with new messages"));

/// <summary>Completes how long to wait.</summary>
public sealed class WaitCompleter() : ChoiceCompleter(
    ("500ms", "half a second"), ("5s", "5 seconds"), ("30s", "30 seconds"), ("2m", "2 minutes"));

/// <summary>Completes a time that is said as how long ago it was, or how long messages are kept.</summary>
public sealed class AgeCompleter() : ChoiceCompleter(
    ("10m", "10 minutes"), ("1h", "1 hour"), ("12h", "12 hours"), ("1d", "1 day"), ("7d", "7 days"), ("30d", "30 days"));

/// <summary>Completes the round-trip time of a link.</summary>
public sealed class LinkDelayCompleter() : ChoiceCompleter(
    ("2ms", "within a city"), ("30ms", "within a continent"), ("100ms", "between continents"));

/// <summary>Completes the rate of a link.</summary>
public sealed class LinkRateCompleter() : ChoiceCompleter(("1mbit", "1 Mbit/s"), ("10mbit", "10 Mbit/s"), ("100mbit", "100 Mbit/s"));

/// <summary>Completes media types of payloads.</summary>
public sealed class MediaTypeCompleter() : ChoiceCompleter(
    ("application/json", "A single JSON value"),
    ("application/octet-stream", "Binary data"),
    ("text/csv", "CSV"),
    ("text/html", "HTML"),
    ("text/markdown", "Markdown"),
    ("text/plain", "Plain text"),
    ("text/xml", "XML"));
