using System.Globalization;
using System.IO.Compression;
using System.Management.Automation;
using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Files;
using Wiber.Client.Logs;
using Wiber.Client.Processes;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Exports diagnostic information about a cluster to a zip file.</summary>
/// <remarks>
/// The file contains the status of the cluster and of each node, the topics, the cluster configuration without comments, and the end of
/// each node's log. It contains no messages. Only the logs of nodes on this machine are included. Anything that could not be collected is
/// listed in about.txt.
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
        string name = string.Create(CultureInfo.InvariantCulture, $"wiber-diagnostic-{DateTime.UtcNow:yyyyMMdd-HHmmss}.zip");
        string path = ResolvePath(Path ?? name);
        if (File.Exists(path) && !Force)
        {
            throw new CommandException(
                new Failure("FileExists", ErrorCategory.ResourceExists, "Specify a different path, or add -Force to overwrite the file."),
                $"{path} already exists",
                path);
        }

        ClusterConnection connection = Connect();
        if (!ShouldProcess(path, "Write"))
        {
            return;
        }

        Version? moduleVersion = MyInvocation.MyCommand.Module?.Version;
        var archive = new DiagnosticArchive(connection.Client, connection.Config, LogLines, moduleVersion);
        Await(token => WriteAsync(archive, path, token));
        WriteObject(new FileInfo(path));
    }

    /// <summary>Writes all of the file or none: half an archive is of no use, and in the way of the next one.</summary>
    private async Task WriteAsync(DiagnosticArchive archive, string path, CancellationToken cancellationToken)
    {
        string unfinished = $"{path}.{Guid.NewGuid():N}.part";
        try
        {
            await using (var file = new FileStream(unfinished, FileMode.CreateNew))
            {
                await archive.WriteAsync(file, cancellationToken);
                await file.FlushAsync(cancellationToken);
                DurableFile.Sync(file.SafeFileHandle);
            }

            DurableFile.Rename(unfinished, path, overwrite: Force);
        }
        finally
        {
            // Not there if it has been moved.
            File.Delete(unfinished);
        }
    }
}

/// <summary>
/// Writes what is needed to find out what is wrong with a cluster into a zip file. No message is in it. Of cluster.toml it has
/// the settings, none of which is a secret, and nothing else that stands in the file.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="config">Its configuration; null if it is known by addresses.</param>
/// <param name="logLines">So many of the last lines of each log.</param>
/// <param name="moduleVersion">The version in the module manifest.</param>
internal sealed class DiagnosticArchive(WiberClient client, ClusterConfig? config, long logLines, Version? moduleVersion)
{
    private readonly List<string> _problems = [];

    /// <summary>Writes the file.</summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    public async Task WriteAsync(Stream file, CancellationToken cancellationToken)
    {
        using var zip = new ZipArchive(file, ZipArchiveMode.Create, leaveOpen: true);
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        Add(zip, "cluster-status.json", Json(status, WiberJsonContext.Default.ClusterStatus));
        foreach (NodeStatus node in await NodeAnswers.AskAsync(client, status, cancellationToken).ConfigureAwait(false))
        {
            Add(zip, $"nodes/{node.Node}/status.json", Json(node, WiberJsonContext.Default.NodeStatus));
        }

        await AddAnswerAsync(zip, "topics.json", async () => Json(
            new TopicList { Topics = await client.GetTopicsAsync(cancellationToken).ConfigureAwait(false) },
            WiberJsonContext.Default.TopicList)).ConfigureAwait(false);
        if (config is not null)
        {
            // The settings and not the file: what people write into comments is theirs.
            Add(zip, "cluster.toml", config.ToToml());
            foreach (NodeConfig node in config.Nodes)
            {
                cancellationToken.ThrowIfCancellationRequested();
                AddLog(zip, node);
            }
        }

        Add(zip, "about.txt", About());
    }

    private static void Add(ZipArchive zip, string name, string text)
    {
        using Stream entry = zip.CreateEntry(name).Open();
        entry.Write(Encoding.UTF8.GetBytes(text));
    }

    private static string Json<T>(T document, System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type) =>
        JsonSerializer.Serialize(document, type);

    private async Task AddAnswerAsync(ZipArchive zip, string name, Func<Task<string>> ask)
    {
        try
        {
            Add(zip, name, await ask().ConfigureAwait(false));
        }
        catch (WiberApiException error)
        {
            // A cluster that does not answer is why such a file is written.
            _problems.Add($"{name}: {error.Message}");
        }
    }

    private void AddLog(ZipArchive zip, NodeConfig node)
    {
        string path = NodeFiles.ConsoleLog(node.DataDirectory);
        try
        {
            using var entry = new StreamWriter(zip.CreateEntry($"nodes/{node.Id}/console.log").Open());
            foreach (string line in new LogFollower(path).ReadTail(logLines))
            {
                entry.Write(line);
                entry.Write('\n');
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _problems.Add($"{path}: {error.Message}");
        }
    }

    private string About() => string.Join('\n', ((string[])
    [
        $"written {DateTimeOffset.UtcNow:u} by module Wiber {moduleVersion}",
        $"{System.Runtime.InteropServices.RuntimeInformation.OSDescription}, "
            + System.Runtime.InteropServices.RuntimeInformation.FrameworkDescription,
        $"last {logLines} lines of each log",
        .. _problems.Select(problem => $"missing: {problem}"),
    ]).Append(""));
}
