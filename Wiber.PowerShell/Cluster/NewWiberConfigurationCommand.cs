using System.Management.Automation;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Cluster;

/// <summary>Creates a cluster.toml for three nodes on this machine, without starting them.</summary>
/// <remarks>The file explains its settings in comments. The nodes get free ports. Run Start-WiberCluster to start them.</remarks>
/// <example>
/// <code>New-WiberConfiguration ./new/cluster.toml</code>
/// Creates the file, so that you can edit it before the first start.
/// </example>
/// <example>
/// <code>New-WiberConfiguration ./new/cluster.toml -Kafka -Force</code>
/// Creates or overwrites the file, with a port for Kafka clients on each node.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberConfiguration", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(FileInfo))]
public sealed class NewWiberConfigurationCommand : WiberCommand
{
    private const int NodeCount = 3;

    /// <summary>Specifies the file to create.</summary>
    [Parameter(Position = 0)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Path { get; set; } = ClusterConfig.DefaultFileName;

    /// <summary>Enables a port for Kafka clients on each node.</summary>
    [Parameter]
    public SwitchParameter Kafka { get; set; }

    /// <summary>Overwrites an existing file.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    internal override void ProcessInput()
    {
        string path = ResolvePath(Path);
        if (File.Exists(path) && !Force)
        {
            throw new CommandException(
                new Failure("FileExists", ErrorCategory.ResourceExists, "Specify a different path, or add -Force to overwrite the file."),
                $"{path} already exists",
                path);
        }

        if (!ShouldProcess(path, "Write"))
        {
            return;
        }

        Directory.CreateDirectory(System.IO.Path.GetDirectoryName(path)!);
        int firstPort = FreePorts.ChooseFirst(path, NodeCount);
        int? firstKafkaPort = Kafka ? FreePorts.ChooseFirstForKafka(path, NodeCount, firstPort) : null;
        byte[] content = Encoding.UTF8.GetBytes(ClusterConfigTemplate.Write(NodeCount, firstPort, firstKafkaPort));
        if (Force)
        {
            DurableFile.Replace(path, content);
        }
        else
        {
            DurableFile.Create(path, content);
        }

        WriteObject(new FileInfo(path));
    }
}
