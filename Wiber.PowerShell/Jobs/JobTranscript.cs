using System.Management.Automation;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.PowerShell.Handlers;

namespace Wiber.PowerShell.Jobs;

/// <summary>
/// Records what a job's script block writes to its streams, and replays it. Each record of <see cref="JobOutput.PowerShellType"/>
/// is the stream's redirection number, or H for Write-Host, followed by CLIXML.
/// </summary>
internal sealed class JobTranscript
{
    private const char Separator = '\0';

    private readonly StringBuilder _text = new();
    private readonly StringBuilder _records = new();
    private int _bytes;
    private bool _isTruncated;

    /// <summary>Writes stored output to the streams of a cmdlet. The output of a program becomes lines, or a byte array.</summary>
    /// <exception cref="System.Xml.XmlException">A record is not CLIXML.</exception>
    public static void Replay(JobOutput output, WiberJob job, PSCmdlet cmdlet)
    {
        if (!output.IsText)
        {
            cmdlet.WriteObject(output.Payload.ToArray());
        }
        else if (output.ContentType == JobOutput.PowerShellType)
        {
            foreach (string record in Encoding.UTF8.GetString(output.Payload.Span).Split(Separator).Skip(1).Where(each => each.Length > 0))
            {
                Write(record[0], PSSerializer.Deserialize(record[1..]), job, cmdlet);
            }
        }
        else
        {
            using var lines = new StringReader(output.GetText());
            while (lines.ReadLine() is { } line)
            {
                cmdlet.WriteObject(line);
            }
        }
    }

    /// <summary>Serializes an object at once, because the script block may still change it.</summary>
    public void AddOutput(PSObject? value) => Add('1', value);

    public void AddRecord(object? record)
    {
        (char stream, object? value) = record switch
        {
            ErrorRecord error => ('2', error.ToString()),
            WarningRecord warning => ('3', warning.Message),
            VerboseRecord verbose => ('4', verbose.Message),
            DebugRecord debug => ('5', debug.Message),
            InformationRecord { MessageData: HostInformationMessage host } => ('H', host.Message),
            InformationRecord information => ('6', information.MessageData),
            _ => (Separator, null),
        };
        if (stream != Separator)
        {
            Add(stream, value);
        }
    }

    public void Keep(IRunningJob job) => job.SetOutput(
        OutgoingMessage.Binary(Encoding.UTF8.GetBytes($"{_text}{_records}"), JobOutput.PowerShellType), _isTruncated);

    private static void Write(char stream, object? value, WiberJob job, PSCmdlet cmdlet)
    {
        string Text() => TerminalText.EscapeLines($"{value}");

        switch (stream)
        {
            case '1':
                cmdlet.WriteObject(value);
                break;
            case '2':
                cmdlet.WriteError(new ErrorRecord(new RemoteException(Text()), "JobError", ErrorCategory.NotSpecified, job));
                break;
            case '3':
                cmdlet.WriteWarning(Text());
                break;
            case '4':
                cmdlet.WriteVerbose(Text());
                break;
            case '5':
                cmdlet.WriteDebug(Text());
                break;
            case 'H':
                cmdlet.WriteInformation(new HostInformationMessage { Message = Text() }, ["PSHOST"]);
                break;
            default:
                cmdlet.WriteInformation(value is string or PSObject { BaseObject: string } ? Text() : value, []);
                break;
        }
    }

    /// <summary>An object that cannot be serialized is kept as text, because its job has not failed.</summary>
    private static string Serialize(object? value, string line)
    {
        try
        {
            return PSSerializer.Serialize(value);
        }
        catch (Exception error) when (error is not PipelineStoppedException)
        {
            return PSSerializer.Serialize(line.TrimEnd());
        }
    }

    private void Add(char stream, object? value)
    {
        if (_isTruncated)
        {
            return;
        }

        string line = value is null ? "" : HandlerLog.Describe(PSObject.AsPSObject(value)).Replace(Separator, ' ') + "\n";
        string record = $"{Separator}{stream}{Serialize(value, line)}";
        lock (_records)
        {
            _bytes += Encoding.UTF8.GetByteCount(line) + Encoding.UTF8.GetByteCount(record);
            _isTruncated = _bytes > JobOutput.BytesMax;
            if (!_isTruncated)
            {
                _text.Append(line);
                _records.Append(record);
            }
        }
    }
}
