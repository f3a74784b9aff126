using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Host;
using System.Management.Automation.Runspaces;
using System.Security;
using Wiber.Client.Processes;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>The settings that a handler's runspaces inherit from the registering session.</summary>
internal sealed class RunspaceTemplate(ClusterCommand cmdlet)
{
    private readonly string _folder = cmdlet.CurrentFolder;
    private readonly PSDriveInfo[] _drives = [.. cmdlet.SessionState.Drive.GetAllForProvider("FileSystem")];
    private readonly bool _isConstrained = cmdlet.SessionState.LanguageMode != PSLanguageMode.FullLanguage;
    private readonly (CultureInfo, CultureInfo) _cultures = (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture);
    private readonly bool _isVerbose = ScriptSwitches.ReadOwn(cmdlet, "Verbose") is true;
    private readonly SecureString? _token = cmdlet.Token;

    /// <summary>It includes the token, because default parameter values do not reach modules or parallel blocks.</summary>
    private readonly ClusterTarget _cluster = cmdlet.Target with { Token = cmdlet.Token ?? cmdlet.Target.Token };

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
        session.Path.SetLocation(WildcardPattern.Escape(_folder));
        StopOnErrors(session.PSVariable);
        session.SetVariable("VerbosePreference", _isVerbose ? ActionPreference.Continue : ActionPreference.SilentlyContinue);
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

    private void AddDrives(SessionStateProxy session)
    {
        string[] existing = [.. session.Drive.GetAll().Select(drive => drive.Name)];
        foreach (PSDriveInfo drive in _drives.ExceptBy(existing, each => each.Name, StringComparer.OrdinalIgnoreCase)
            .Where(each => Directory.Exists(each.Root)))
        {
            ProviderInfo provider = session.Provider.GetOne(drive.Provider.Name);
            session.Drive.New(new PSDriveInfo(drive.Name, provider, drive.Root, drive.Description, credential: null), "global");
        }
    }
}
