using System.Management.Automation;
using Wiber.Admin.Diagnostics;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Exports diagnostic information about a cluster to a zip file.</summary>
/// <remarks>
/// The file contains the status of the cluster and of each node, the topics, the cluster configuration without comments, and the end of
/// each node's log. It contains no messages. The logs of nodes on other hosts require an admin token. Anything that could not be
/// collected is reported as a warning and listed in about.txt.
/// </remarks>
/// <example>
/// <code>Export-WiberDiagnostic</code>
/// Writes wiber-diagnostic-DATE.zip to the current directory.
/// </example>
/// <example>
/// <code>Export-WiberDiagnostic ./case-17.zip -LogLines 100 -Force</code>
/// Writes the specified file, with the last 100 lines of each log.
/// </example>
[Cmdlet(VerbsData.Export, "WiberDiagnostic", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(FileInfo))]
public sealed class ExportWiberDiagnosticCommand : ClusterCommand
{
    /// <summary>Specifies the file to create. Default: wiber-diagnostic-DATE.zip in the current directory.</summary>
    [Parameter(Position = 0)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Path { get; set; }

    /// <summary>Specifies the number of lines to include from the end of each log.</summary>
    [Parameter]
    [ValidateRange(0, 1_000_000)]
    public int LogLines { get; set; } = 10_000;

    /// <summary>Overwrites an existing file.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    internal override void ProcessInput()
    {
        string path = ResolvePath(Path ?? DiagnosticArchive.CreateFileName());
        if (File.Exists(path) && !Force)
        {
            throw new CommandException(
                new Failure(
                    "FileExists", ErrorCategory.ResourceExists, "Specify a different path, or add -Force to overwrite the file."),
                $"{path} already exists",
                path);
        }

        ClusterConnection connection = Connect();
        if (!ShouldProcess(path, "Write"))
        {
            return;
        }

        ClusterConfig? config = connection.Kafka is null ? Await(connection.DiscoverAsync) : null;
        var archive =
            new DiagnosticArchive(connection.Client, config, LogLines, $"module Wiber {MyInvocation.MyCommand.Module?.Version}");
        foreach (string missing in Await(token => archive.WriteAsync(path, Force, token)))
        {
            WriteWarning($"not included: {missing}");
        }

        WriteObject(new FileInfo(path));
    }
}
