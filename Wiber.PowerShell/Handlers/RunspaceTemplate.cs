using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Host;
using System.Management.Automation.Runspaces;
using System.Security;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>The settings that a handler's runspaces inherit from the registering session.</summary>
internal sealed class RunspaceTemplate
{
    private readonly Drive[] _drives;
    private readonly bool _isConstrained;
    private readonly (CultureInfo Formats, CultureInfo Messages) _cultures;
    private readonly Encoding _outputEncoding;
    private readonly bool _isVerbose;
    private readonly SecureString? _token;

    /// <summary>It includes the token, because default parameter values do not reach modules or parallel blocks.</summary>
    private readonly ClusterTarget _cluster;

    public RunspaceTemplate(ClusterCommand cmdlet)
    {
        Folder = cmdlet.CurrentFolder;
        _drives =
        [
            .. cmdlet.SessionState.Drive.GetAllForProvider("FileSystem")
                .Select(each => new Drive(each.Name, each.Root, each.Description ?? "")),
        ];
        _isConstrained = cmdlet.SessionState.LanguageMode != PSLanguageMode.FullLanguage;
        _cultures = (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture);
        _outputEncoding = Argument.Base(cmdlet.GetVariableValue("OutputEncoding")) as Encoding ?? Encoding.Default;
        _isVerbose = ScriptSwitches.ReadOwn(cmdlet, "Verbose") is true;
        _cluster = cmdlet.Target with { Token = cmdlet.Token ?? cmdlet.Target.Token };
        _token = cmdlet.Token;
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public RunspaceTemplate(BinaryReader reader)
    {
        Folder = reader.ReadString();
        _drives = reader.ReadList(() => new Drive(reader.ReadString(), reader.ReadString(), reader.ReadString()));
        _isConstrained = reader.ReadBoolean();
        _cultures = (reader.ReadCulture(), reader.ReadCulture());
        _outputEncoding = reader.ReadEncoding();
        _isVerbose = reader.ReadBoolean();
        _cluster = TargetFrame.Read(reader);
        _token = reader.ReadBoolean() ? _cluster.Token : null;
    }

    public string Folder { get; }

    /// <summary>Makes every error, including that of a program, end the script, or restores PowerShell's defaults.</summary>
    public static void StopOnErrors(PSVariableIntrinsics variables, bool stops = true)
    {
        variables.Set("ErrorActionPreference", stops ? ActionPreference.Stop : ActionPreference.Continue);
        variables.Set("PSNativeCommandUseErrorActionPreference", stops);
    }

    /// <summary>Opens a runspace with this module, and dedicates the calling thread to it.</summary>
    public Runspace Open(PSHost host)
    {
        (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = _cultures;
        var initial = InitialSessionState.CreateDefault2();
        initial.ImportPSModule([Path.Combine(Path.GetDirectoryName(typeof(RunspaceTemplate).Assembly.Location)!, "Wiber.psd1")]);
        PipeSignal.RestoreForPrograms();
        Runspace runspace = RunspaceFactory.CreateRunspace(host, initial);
        runspace.ThreadOptions = PSThreadOptions.UseCurrentThread;
        runspace.Open();
        Runspace.DefaultRunspace = runspace;
        Session.Current = _cluster;
        if (!ChildProcesses.AreListed)
        {
            StartProcessProxy.Define(runspace);
        }

        SessionStateProxy session = runspace.SessionStateProxy;
        AddDrives(session);
        session.Path.SetLocation(WildcardPattern.Escape(Folder));
        StopOnErrors(session.PSVariable);
        session.SetVariable("VerbosePreference", _isVerbose ? ActionPreference.Continue : ActionPreference.SilentlyContinue);
        session.SetVariable("OutputEncoding", _outputEncoding);
        if (_token is not null)
        {
            session.SetVariable("PSDefaultParameterValues", new DefaultParameterDictionary { [ClusterCommand.TokenDefault] = _token });
        }

        if (_isConstrained)
        {
            session.LanguageMode = PSLanguageMode.ConstrainedLanguage;
        }

        return runspace;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Folder);
        writer.WriteList(_drives, drive => Array.ForEach([drive.Name, drive.Root, drive.Description], writer.Write));
        writer.Write(_isConstrained);
        writer.WriteCulture(_cultures.Formats);
        writer.WriteCulture(_cultures.Messages);
        writer.WriteEncoding(_outputEncoding);
        writer.Write(_isVerbose);
        TargetFrame.Write(writer, _cluster);
        writer.Write(_token is not null);
    }

    private void AddDrives(SessionStateProxy session)
    {
        string[] existing = [.. session.Drive.GetAll().Select(drive => drive.Name)];
        foreach (Drive drive in _drives.ExceptBy(existing, each => each.Name, StringComparer.OrdinalIgnoreCase)
            .Where(each => Directory.Exists(each.Root)))
        {
            ProviderInfo provider = session.Provider.GetOne("FileSystem");
            session.Drive.New(new PSDriveInfo(drive.Name, provider, drive.Root, drive.Description, credential: null), "global");
        }
    }

    private sealed record Drive(string Name, string Root, string Description);
}
