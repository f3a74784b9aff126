using System.Globalization;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Wiber.Admin.Configuration;
using Wiber.Admin.Logs;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Files;

namespace Wiber.Admin.Diagnostics;

/// <summary>
/// Collects the status, topics, settings and node logs of a cluster in a zip file. The file contains no messages and no secrets.
/// </summary>
/// <param name="client">A client of the cluster.</param>
/// <param name="config">The cluster configuration, or null to omit the settings and logs.</param>
/// <param name="logLines">The number of lines to include from the end of each log.</param>
/// <param name="program">The name and version of the calling program.</param>
internal sealed class DiagnosticArchive(WiberClient client, ClusterConfig? config, long logLines, string program)
{
    /// <summary>Returns a file name that contains the current time.</summary>
    public static string CreateFileName() =>
        string.Create(CultureInfo.InvariantCulture, $"wiber-diagnostic-{DateTime.UtcNow:yyyyMMdd-HHmmss}.zip");

    /// <summary>Writes the file completely or not at all.</summary>
    /// <param name="path">The file to create.</param>
    /// <param name="overwrite">Whether to replace an existing file.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The parts that could not be collected, with the reasons. They are also listed in about.txt.</returns>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public async Task<IReadOnlyList<string>> WriteAsync(
        string path, bool overwrite, CancellationToken cancellationToken = default)
    {
        string unfinished = $"{path}.{Guid.NewGuid():N}.part";
        var missing = new List<string>();
        try
        {
            using (var file = new FileStream(unfinished, FileMode.CreateNew))
            {
                await CollectAsync(file, missing, cancellationToken).ConfigureAwait(false);
                await file.FlushAsync(cancellationToken).ConfigureAwait(false);
                DurableFile.Sync(file.SafeFileHandle);
            }

            DurableFile.Rename(unfinished, path, overwrite);
            return missing;
        }
        finally
        {
            File.Delete(unfinished);
        }
    }

    private static void Add(ZipArchive zip, string name, string text)
    {
        using Stream entry = zip.CreateEntry(name).Open();
        entry.Write(Encoding.UTF8.GetBytes(text));
    }

    private async Task CollectAsync(Stream file, List<string> missing, CancellationToken cancellationToken)
    {
        using var zip = new ZipArchive(file, ZipArchiveMode.Create, leaveOpen: true);
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        Add(zip, "cluster-status.json", JsonSerializer.Serialize(status, WiberJsonContext.Default.ClusterStatus));
        foreach (NodeStatus node in await NodeAnswers.AskAsync(client, status, cancellationToken).ConfigureAwait(false))
        {
            Add(zip, $"nodes/{node.Node}/status.json", JsonSerializer.Serialize(node.WithoutJobErrors(), WiberJsonContext.Default.NodeStatus));
        }

        try
        {
            var topics = new TopicList { Topics = await client.ListTopicsAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false) };
            Add(zip, "topics.json", JsonSerializer.Serialize(topics, WiberJsonContext.Default.TopicList));
        }
        catch (WiberApiException error)
        {
            missing.Add($"topics.json: {error.Message}");
        }

        if (config is { Addresses: null })
        {
            // The settings and not the file, whose comments may be private.
            Add(zip, "cluster.toml", config.ToToml());
        }

        foreach (NodeConfig node in config?.Nodes ?? [])
        {
            await AddLogAsync(zip, node, missing, cancellationToken).ConfigureAwait(false);
        }

        string[] about =
        [
            $"written {DateTimeOffset.UtcNow:u} by {program}",
            $"{RuntimeInformation.OSDescription}, {RuntimeInformation.FrameworkDescription}",
            $"last {logLines} lines of each log",
            .. missing.Select(part => $"missing: {part}"),
            "",
        ];
        Add(zip, "about.txt", string.Join('\n', about));
    }

    private async Task AddLogAsync(ZipArchive zip, NodeConfig node, List<string> missing, CancellationToken cancellationToken)
    {
        string name = $"nodes/{node.Id}/console.log";
        try
        {
            using var entry = new StreamWriter(zip.CreateEntry(name).Open()) { NewLine = "\n" };
            var log = new NodeLog(node, () => client);
            await foreach (string line in log.ReadTailAsync(logLines, cancellationToken).ConfigureAwait(false))
            {
                await entry.WriteLineAsync(line).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is WiberApiException or IOException or UnauthorizedAccessException)
        {
            missing.Add($"{name}: {error.Message}");
        }
    }
}
