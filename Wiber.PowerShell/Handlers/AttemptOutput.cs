using System.Management.Automation;
using Wiber.PowerShell.Jobs;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The one path of everything that an attempt writes to its streams or its host. The handler's log and the job's progress, last
/// error and kept text get a line for each object. Only transcripts and the output of Format-Table need PowerShell's formatter.
/// </summary>
internal sealed class AttemptOutput(ScriptAttempt attempt, HandlerHost host, HandlerLog log, HandlerLog warnings)
{
    private const string FormatNamespace = "Microsoft.PowerShell.Commands.Internal.Format";

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly KeptOutput? _kept = attempt.Kept;

    /// <summary>Writes objects to the transcripts, with their default views.</summary>
    private OutputFormatter? _transcribed;

    /// <summary>Converts the output of Format-Table and similar cmdlets to lines.</summary>
    private OutputFormatter? _views;

    /// <summary>The number of children in each queue. Their objects would displace all other output.</summary>
    private Dictionary<string, long>? _children;

    /// <summary>The last information record, which PowerShell may also write to the host.</summary>
    private string? _echo;

    /// <summary>The first record of the error stream, other than the standard error of a program, or null.</summary>
    public ErrorRecord? FirstError { get; private set; }

    public void WriteObject(PSObject? value)
    {
        if (value?.BaseObject is WiberJob { IsNewChild: true } child)
        {
            (_children ??= [])[child.Queue] = _children.GetValueOrDefault(child.Queue) + 1;
            return;
        }

        if (value?.BaseObject.GetType() is not { Namespace: FormatNamespace } type)
        {
            Write(OutputKind.Success, value, isTranscribed: false);
            return;
        }

        _transcribed?.Close();
        (_views ??= new OutputFormatter(host, line => Write(OutputKind.Success, PlainText.Of(line).TrimEnd('\n')))).Write(value);
        if (type.Name == "FormatEndData")
        {
            _views.Close();
        }
    }

    public void WriteRecord(object? record)
    {
        switch (record)
        {
            case ErrorRecord error:
                FirstError ??= IsOfProgram(error) ? null : error;
                Write(OutputKind.Error, error, PrefixOf(error));
                break;
            case WarningRecord warning:
                Write(OutputKind.Warning, warning.Message, "WARNING: ");
                break;
            case VerboseRecord verbose:
                Write(OutputKind.Verbose, verbose.Message, "VERBOSE: ");
                break;
            case DebugRecord debug:
                Write(OutputKind.Debug, debug.Message, "DEBUG: ");
                break;
            case InformationRecord { MessageData: HostInformationMessage shown }:
                Write(OutputKind.Host, shown.Message, endsLine: shown.NoNewLine is not true);
                _echo = shown.Message;
                break;
            case InformationRecord information:
                Write(OutputKind.Information, information.MessageData, tags: [.. information.Tags]);
                _echo = ObjectText.Of(information);
                break;
            case ProgressRecord progress:
                attempt.Message?.Stored.Job?.SetProgress(progress.RecordType == ProgressRecordType.Completed ? null : Describe(progress));
                break;
        }
    }

    /// <returns>False if the text only repeats an information record.</returns>
    public bool WriteHost(string text, bool endsLine)
    {
        bool isNew = Interlocked.Exchange(ref _echo, null) != text;
        if (isNew)
        {
            Write(OutputKind.Host, PlainText.Of(text), endsLine: endsLine);
        }

        return isNew;
    }

    /// <summary>Writes the rows that a table holds back, and the number of children.</summary>
    public void Flush()
    {
        if (Interlocked.Exchange(ref _children, null) is { } children)
        {
            Write(OutputKind.Host, $"child jobs: {string.Join(", ", children.Select(each => $"{each.Value} in {each.Key}"))}");
        }

        _views?.Close();
        _transcribed?.Close();
    }

    /// <summary>Keeps the error that ended the attempt. The log and the job's last error get it as the reason.</summary>
    public void KeepFailure(ErrorRecord error)
    {
        _kept?.AddRecord(new OutputRecord(OutputKind.TerminatingError, error).Serialize());
        _kept?.AddText($"{PrefixOf(error)}{error}\n");
    }

    private static bool IsOfProgram(ErrorRecord error) => error.FullyQualifiedErrorId is "NativeCommandError" or "NativeCommandErrorMessage";

    private static string PrefixOf(ErrorRecord error) =>
        IsOfProgram(error) ? ""
        : error.CategoryInfo.Activity is { Length: > 0 } command ? $"{command}: "
        : "ERROR: ";

    private static string Describe(ProgressRecord progress) =>
        $"{(progress.PercentComplete < 0 ? "" : $"{progress.PercentComplete}% ")}{progress.Activity}: {progress.StatusDescription}";

    /// <summary>PowerShell has already transcribed everything except objects.</summary>
    private void Write(
        OutputKind kind, object? value, string prefix = "", bool endsLine = true, bool isTranscribed = true,
        string[]? tags = null)
    {
        // The script block may change the object later.
        _kept?.AddRecord(new OutputRecord(kind, value, tags).Serialize());

        if (value is null)
        {
            return;
        }

        (string text, string end) = (ObjectText.Of(value), endsLine ? "\n" : "");
        (kind == OutputKind.Warning ? warnings : log).Add(attempt.Message, text, prefix);
        attempt.Print(prefix + text + end);
        _kept?.AddText(prefix + ObjectText.Expand(value, text) + end);

        // A thread job, or a script in a view, can write while the formatter is running.
        if (Environment.CurrentManagedThreadId != _thread || host.Redirect is not null)
        {
            return;
        }

        if (host.Transcripts > 0 && !isTranscribed)
        {
            (_transcribed ??= new OutputFormatter(host, _ => { })).Write(value);
        }
        else
        {
            _transcribed?.Close();
        }
    }
}
