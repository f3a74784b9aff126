using System.Management.Automation;
using System.Text;
using System.Text.RegularExpressions;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Jobs;

/// <summary>The stream of an <see cref="OutputRecord"/>. The values are stored.</summary>
internal enum OutputKind
{
    Success = '1',
    Error = '2',
    Warning = '3',
    Verbose = '4',
    Debug = '5',
    Information = '6',
    Advice = 'A',
    Host = 'H',
    TerminatingError = 'T',
}

/// <summary>One value that a script block wrote. It is stored as the character of its stream, followed by CLIXML.</summary>
/// <remarks>The tags of an information record follow in base64, in an XML comment.</remarks>
internal readonly partial record struct OutputRecord(OutputKind Kind, object? Value, string[]? Tags = null)
{
    private const string TagsStart = "<!--";
    private const string TagsEnd = "-->";

    /// <exception cref="System.Xml.XmlException">The record is not CLIXML.</exception>
    /// <exception cref="FormatException">A tag is not base64.</exception>
    public static OutputRecord Parse(string stored)
    {
        int start = stored.EndsWith(TagsEnd, StringComparison.Ordinal)
            ? stored[..^TagsEnd.Length].LastIndexOf(TagsStart, StringComparison.Ordinal)
            : -1;
        string[] tags = start < 0 ? [] : stored[(start + TagsStart.Length)..^TagsEnd.Length].Split(',');
        return new OutputRecord(
            (OutputKind)stored[0],
            PSSerializer.Deserialize(stored[1..]),
            Array.ConvertAll(tags, tag => Encoding.UTF8.GetString(Convert.FromBase64String(tag))));
    }

    /// <summary>A value that cannot be serialized is kept as text, because its job has not failed.</summary>
    public string Serialize() => (char)Kind + (Kind != OutputKind.Success && Value is ErrorRecord error
        ? TrySerialize(Flatten(error, ErrorCaptures.KeepPlain(error.TargetObject))) ?? TrySerialize(Flatten(error, target: null))
        : TrySerialize(Value) ?? TrySerialize(ToXmlText(Value))) + SerializeTags();

    /// <summary>Rebuilds a parsed error. Workers of 0.5.0 stored only its message.</summary>
    public ErrorRecord ToError(WiberJob job)
    {
        PSMemberInfoCollection<PSPropertyInfo>? parts = (Value as PSObject)?.Properties;
        return new ErrorRecord(
            new RemoteException(Escape(Value)),
            Escape(parts?["Id"]?.Value ?? "JobError"),
            Enum.TryParse($"{parts?["Category"]?.Value}", out ErrorCategory category) ? category : ErrorCategory.NotSpecified,
            parts?["Target"] is { } target ? target.Value : job);
    }

    /// <summary>Writes a parsed record to its stream.</summary>
    public void Replay(WiberJob job, WiberCommand cmdlet)
    {
        switch (Kind)
        {
            case OutputKind.Success:
                cmdlet.WriteObject(Value);
                break;
            case OutputKind.Error:
                cmdlet.WriteError(ToError(job));
                break;
            case OutputKind.Warning:
                cmdlet.WriteWarning(Escape(Value));
                break;
            case OutputKind.Advice:
                cmdlet.AdviseOnce(Escape(Value));
                break;
            case OutputKind.Verbose:
                cmdlet.WriteVerbose(Escape(Value));
                break;
            case OutputKind.Debug:
                cmdlet.WriteDebug(Escape(Value));
                break;
            case OutputKind.Host:
                cmdlet.WriteInformation(new HostInformationMessage { Message = Escape(Value) }, ["PSHOST"]);
                break;
            default:
                cmdlet.WriteInformation(
                    Argument.Base(Value) is string ? Escape(Value) : Value, Array.ConvertAll(Tags ?? [], Escape));
                break;
        }
    }

    private static string Escape(object? value) => TerminalText.EscapeLines(PlainText.Of($"{value}"));

    /// <summary>The serializer escapes all other characters that XML forbids.</summary>
    private static string ToXmlText(object? value) =>
        ObjectText.Of(value).Replace('\ufffe', '\ufffd').Replace('\uffff', '\ufffd');

    /// <summary>An error is stored as its message with three properties, because its CLIXML includes the script's text and variables.</summary>
    private static PSObject Flatten(ErrorRecord error, object? target)
    {
        var flat = new PSObject(ToXmlText(error));
        flat.Properties.Add(new PSNoteProperty("Id", ToXmlText(error.FullyQualifiedErrorId)));
        flat.Properties.Add(new PSNoteProperty("Category", error.CategoryInfo.Category.ToString()));
        flat.Properties.Add(new PSNoteProperty("Target", target));
        return flat;
    }

    private string SerializeTags() => Tags is [_, ..]
        ? TagsStart + string.Join(',', Tags.Select(tag => Convert.ToBase64String(Encoding.UTF8.GetBytes($"{tag}")))) + TagsEnd
        : "";

    private static string? TrySerialize(object? value)
    {
        try
        {
            return Secret().Replace(ErrorCaptures.Clear(PSSerializer.Serialize(value)), "<S${name}>System.Security.SecureString</S>");
        }
        catch (Exception error) when (error is not PipelineStoppedException)
        {
            return null;
        }
    }

    /// <summary>A secure string in CLIXML, which only Windows encrypts, or its plain copy in a NetworkCredential.</summary>
    [GeneratedRegex("""<SS(?<name> N="[^"]*")?>[^<]*</SS>|<S(?<name> N="Password")>[^<]*</S>(?=\s*<SS N="SecurePassword")""")]
    private static partial Regex Secret();
}
