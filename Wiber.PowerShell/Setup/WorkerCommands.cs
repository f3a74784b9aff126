using System.Management.Automation;
using System.Management.Automation.Language;
using System.Text.Json;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Diagnostics;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Setup;

/// <summary>Installs a script of handlers as a system service, and starts it.</summary>
/// <remarks>
/// The script calls Register-WiberHandler one or more times, and returns. The service, wiber-worker-NAME, runs it in the current
/// directory after every boot and failure, with the cluster and the token of this command. When the service stops, running jobs may
/// finish within the -ShutdownGrace of their handler.
///
/// An existing worker of that name is replaced, which also loads an edited script and upgrades the worker's copy of the module. Requires
/// the wiber CLI, and root or an elevated session unless you specify -User.
/// </remarks>
/// <example>
/// <code>Install-WiberWorker nightly ./workers.ps1 -WhatIf</code>
/// Shows the service that would run the handlers of workers.ps1.
/// </example>
/// <example>
/// <code>Install-WiberWorker nightly ./workers.ps1 -Account reports -WhatIf</code>
/// Shows the installation for the account reports.
/// </example>
[Cmdlet(VerbsLifecycle.Install, "WiberWorker", SupportsShouldProcess = true)]
[OutputType(typeof(WiberWorker))]
public sealed class InstallWiberWorkerCommand : ClusterCommand
{
    /// <summary>Specifies the name of the worker on this machine.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public string Name { get; set; } = "";

    /// <summary>Specifies the script. The service reads it in place at each start.</summary>
    [Parameter(Mandatory = true, Position = 1)]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public string Path { get; set; } = "";

    /// <summary>
    /// Specifies the account that runs the worker. Default: its current one, or else the user who ran sudo; on Windows, the virtual
    /// account of the service.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Account { get; set; }

    /// <summary>Uses a per-user systemd unit, which does not require root.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        string script = ResolvePath(Path);
        if (!ShouldProcess($"worker {Name} for {script}, cluster of {connection.ConfigOrAddresses}", "Install"))
        {
            return;
        }

        // A typo must not replace a running worker.
        Parser.ParseFile(script, out _, out ParseError[] errors);
        if (errors.Length > 0 || !script.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase))
        {
            throw CommandException.InvalidArgument(
                $"{script} is not a valid .ps1 script. {errors.FirstOrDefault()}", "Specify a script that calls Register-WiberHandler.");
        }

        string host = FindPowerShell();
        string manifest = System.IO.Path.Combine(System.IO.Path.GetDirectoryName(GetType().Assembly.Location)!, "Wiber.psd1");
        var cli = new CliProcess(connection, "worker") { WorkingDirectory = CurrentFolder };
        cli.AddIf(true, "install-script", "--json");
        cli.AddIf(User, "--user");
        cli.AddIf(Account is not null, $"--account={Account}");
        cli.AddIf(true, "--", Name, script, manifest, host);

        // PowerShell as a .NET tool.
        cli.AddIf(System.IO.Path.GetFileNameWithoutExtension(host) == "dotnet", Environment.GetCommandLineArgs()[0]);
        foreach (string line in Enumerate(token => cli.ReadAsync(WiberWorker.Failure, Warn, token)))
        {
            WriteObject(new WiberWorker(line, User));
        }
    }

    /// <summary>Another host, such as wsmprovhost.exe in a remote session, cannot run a script.</summary>
    private static string FindPowerShell()
    {
        string process = Environment.ProcessPath!;
        if (System.IO.Path.GetFileNameWithoutExtension(process).ToLowerInvariant() is "pwsh" or "dotnet")
        {
            return process;
        }

        string home = System.IO.Path.GetDirectoryName(typeof(PSObject).Assembly.Location)!;
        string pwsh = System.IO.Path.Combine(home, OperatingSystem.IsWindows() ? "pwsh.exe" : "pwsh");
        return File.Exists(pwsh)
            ? pwsh
            : throw CommandException.InvalidArgument(
                $"{process} cannot run a worker, and {pwsh} does not exist.", "Run Install-WiberWorker in pwsh.");
    }
}

/// <summary>Gets the worker services of this machine.</summary>
/// <remarks>A failed worker also causes a warning. For the workers of a queue on all machines, use Get-WiberConsumerGroup.</remarks>
/// <example>
/// <code>Get-WiberWorker</code>
/// Shows all worker services.
/// </example>
/// <example>
/// <code>(Get-WiberWorker night*).Log</code>
/// Shows where the output of the matching workers is.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberWorker")]
[OutputType(typeof(WiberWorker))]
public sealed class GetWiberWorkerCommand : WiberCommand
{
    /// <summary>Specifies the names of the workers. Wildcards are allowed. Default: all workers.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Name { get; set; }

    /// <summary>Gets per-user systemd units.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    internal override void ProcessInput()
    {
        var cli = new CliProcess("worker", "status", "--json");
        cli.AddIf(User, "--user");
        var pattern = new NamePattern(Name);
        var workers = new List<WiberWorker>();
        try
        {
            foreach (string line in Enumerate(token => cli.ReadAsync(WiberWorker.Failure, Warn, token)))
            {
                workers.Add(new WiberWorker(line, User));
            }
        }
        catch (CommandException failed) when (workers.Count > 0)
        {
            WriteWarning(failed.Message);
        }

        WriteObject(workers.FindAll(worker => pattern.IsMatch(worker.Name)), enumerateCollection: true);
        int handlers = HandlerList.Find(Session.Id).Count;
        if (Name is null && (handlers > 0 || workers.Count == 0))
        {
            Say($"Get-WiberWorker lists worker services, of which this machine has {workers.Count}. "
                + $"Get-WiberHandler lists the handlers of this session ({handlers}), and Get-WiberQueue the workers on all machines.");
        }
    }
}

/// <summary>Stops and removes a worker service.</summary>
/// <remarks>Running jobs may finish within the shutdown grace. The script, the queue and its jobs are kept.</remarks>
/// <example>
/// <code>Uninstall-WiberWorker nightly -WhatIf</code>
/// Shows the worker that would be removed.
/// </example>
/// <example>
/// <code>Uninstall-WiberWorker render -User -WhatIf</code>
/// Shows the removal of a per-user worker.
/// </example>
[Cmdlet(VerbsLifecycle.Uninstall, "WiberWorker", SupportsShouldProcess = true)]
public sealed class UninstallWiberWorkerCommand : WiberCommand
{
    /// <summary>Specifies the name of the worker.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public string Name { get; set; } = "";

    /// <summary>Removes a per-user systemd unit.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    public SwitchParameter User { get; set; }

    internal override void ProcessInput() => Guard(Name, () =>
    {
        if (ShouldProcess($"worker {Name}", "Uninstall"))
        {
            var cli = new CliProcess("worker", "uninstall");
            cli.AddIf(User, "--user");
            cli.AddIf(true, "--", Name);
            foreach (string line in Enumerate(token => cli.ReadAsync(WiberWorker.Failure, Warn, token)))
            {
                WriteVerbose(line);
            }
        }
    });
}

/// <summary>Represents a worker service.</summary>
public sealed class WiberWorker
{
    internal static readonly Failure Failure = new(
        "WorkerFailed", ErrorCategory.InvalidOperation, "Run Get-WiberWorker, whose Log property locates the worker's output.");

    private readonly WorkerDocument _status;

    internal WiberWorker(string json, bool isForUser) =>
        (_status, User) = (JsonSerializer.Deserialize(json, CliJsonContext.Default.WorkerDocument)!, isForUser);

    /// <summary>Gets the name of the worker.</summary>
    public string Name => _status.Name;

    /// <summary>Gets the name of the service.</summary>
    public string Service => _status.Service;

    /// <summary>Gets the state: running, starting, stopping, stopped or failed.</summary>
    public string State => _status.State;

    /// <summary>Gets the account that runs the worker, or null for a per-user service.</summary>
    public string? Account => _status.Account;

    /// <summary>Gets whether the service is a per-user systemd unit.</summary>
    public bool User { get; }

    /// <summary>Gets the script, or the wiber run command.</summary>
    public string Command => _status.Command;

    /// <summary>Gets the working directory.</summary>
    public string Directory => _status.Directory;

    /// <summary>Gets the version of Wiber that installed the worker.</summary>
    public string? Version => _status.Version;

    /// <summary>Gets the log file, or the command that shows the log.</summary>
    public string Log => _status.Log;

    /// <summary>Gets the addresses of the cluster.</summary>
    public string Config => _status.Config;
}
