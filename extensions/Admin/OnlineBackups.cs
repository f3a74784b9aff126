using System.Diagnostics;
using Wiber.Client;
using Wiber.Platform.Backups;
using Wiber.Protocol.Transport;

namespace Wiber.Admin;

/// <summary>Backs up a running cluster.</summary>
internal static class OnlineBackups
{
    private const int BackupBufferBytes = 256 * 1024;

    private static readonly TimeSpan BackupIdlePatience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan BackupRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Backs up the cluster as of one log entry: topics, messages, consumer groups and deduplication state. The nodes keep
    /// running. The backup is taken from a follower if possible, and from another node if that one fails. If there is no leader,
    /// the call waits for one until <see cref="WiberClientOptions.CallTimeout"/>.
    /// </summary>
    /// <param name="client">The client of the cluster.</param>
    /// <param name="target">The file to create.</param>
    /// <param name="node">The ID of the node to back up from, or null to let the client choose.</param>
    /// <param name="consistency">
    /// <see cref="ReadConsistency.Linearizable"/> to include everything acknowledged before the call, or
    /// <see cref="ReadConsistency.Local"/> to take the node's whole log, which also works without a leader.
    /// </param>
    /// <param name="cancellationToken">The token to cancel the operation. No partial file is left.</param>
    /// <returns>A summary of the backup, which has been read back from disk and verified.</returns>
    /// <exception cref="WiberApiException">No node provided a backup.</exception>
    /// <exception cref="BackupException">The transfer was interrupted, or the backup is corrupt.</exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static Task<BackupSummary> BackupAsync(
        this WiberClient client,
        BackupFile target,
        string? node = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        BackUpAnyAsync(client, target, node, consistency, allowsLoss: false, cancellationToken);

    /// <summary>
    /// Backs up the cluster like <see cref="BackupAsync"/>. If no node provides a complete backup, saves everything that one node can
    /// read, and lists the rest in <see cref="BackupManifest.Lost"/>.
    /// </summary>
    /// <inheritdoc cref="BackupAsync"/>
    public static Task<BackupSummary> SalvageAsync(
        this WiberClient client,
        BackupFile target,
        string? node = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        BackUpAnyAsync(client, target, node, consistency, allowsLoss: true, cancellationToken);

    private static async Task<BackupSummary> BackUpAnyAsync(
        WiberClient client, BackupFile target, string? node, ReadConsistency consistency, bool allowsLoss, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        string path = $"/v1/backup?consistency={consistency.ToString().ToLowerInvariant()}";
        List<string?> rejected = [];
        List<string?> failed = [];
        string? unavailable = null;
        while (true)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            ClusterNodeStatus[] sources = await ListBackupSourcesAsync(client, status, node, rejected, cancellationToken).ConfigureAwait(false);
            ClusterNodeStatus chosen = sources.FirstOrDefault(IsUntried) ?? sources[0];
            try
            {
                return await BackUpFromAsync(client, chosen, target, path, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception error) when (error is BackupException
                or WiberApiException { Code: "not_ready" or WiberErrorCodes.Overloaded or WiberErrorCodes.Unreachable })
            {
                // Corruption can be found in the middle of the transfer, which the node then aborts.
                failed.Add(chosen.Id);
                unavailable ??= error is WiberApiException { Code: not "not_ready" } ? chosen.Url : null;
                if (sources.Any(IsUntried))
                {
                    continue;
                }

                if (!allowsLoss)
                {
                    throw;
                }

                unavailable ??= status.Nodes.FirstOrDefault(
                    each => each.Role is null || each.Health is "catching_up" or "disk_stalled")?.Url;
                if (node is null && unavailable is not null)
                {
                    throw new BackupException(
                        $"{unavailable} is unavailable, and may have an intact copy; retry later, or specify the node to salvage", error);
                }

                (path, allowsLoss, failed) = ($"{path}&salvage=true", false, []);
            }
            catch (WiberApiException error)
                when (error.Code == WiberErrorCodes.NoLeader && Stopwatch.GetElapsedTime(start) < client.CallTimeout)
            {
                // Other nodes may still reach the leader, so the attempts take turns among them.
                rejected.Add(chosen.Id);
                await Task.Delay(BackupRetryDelay, cancellationToken).ConfigureAwait(false);
            }
        }

        bool IsUntried(ClusterNodeStatus each) => !failed.Contains(each.Id);
    }

    private static async Task<BackupSummary> BackUpFromAsync(
        WiberClient client, ClusterNodeStatus chosen, BackupFile target, string path, CancellationToken cancellationToken)
    {
        var source = new Uri(chosen.Url);
        void Report(long bytes) =>
            target.Progress?.Invoke(ProgressReport.OfBytes("copying", bytes, chosen.Storage?.DiskBytes, true));
        return await target.WriteAsync(
            async (file, token) =>
            {
                using HttpResponseMessage response = await client.OpenBackupAsync(source, path, token).ConfigureAwait(false);
                await CopyAsync(response, file, source, Report, token).ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
    }

    private static async Task<ClusterNodeStatus[]> ListBackupSourcesAsync(
        WiberClient client, ClusterStatus status, string? node, List<string?> rejected, CancellationToken cancellationToken)
    {
        ClusterNodeStatus[] sources = node is not null
            ? [status.Nodes.FirstOrDefault(each => each.Id == node)
                ?? throw new WiberApiException(WiberErrorCodes.UnknownNode, null, $"the cluster has no node {node}; "
                    + "run `wiber node list` to see the members")]
            : [.. status.Nodes
                .Where(each => each.Role is "follower" or "learner" or "leader" or "candidate")
                .OrderBy(each => each.Storage is { IsComplete: false })
                .ThenBy(each => rejected.LastIndexOf(each.Id))
                .ThenBy(each => each.Health is not (null or "ok"))
                .ThenByDescending(each => each.AppliedIndex / 1_000)
                .ThenBy(each => each.Role == "leader")];
        if (sources is not [{ Role: not null }, ..])
        {
            // Asked alone it answers by now, or the reason why it does not is thrown.
            sources = [sources.FirstOrDefault() ?? status.Nodes[0]];
            await client.GetStatusAsync(new Uri(sources[0].Url), cancellationToken).ConfigureAwait(false);
        }

        return sources;
    }

    /// <summary>A node that sends nothing for long has stopped, whatever its connection says.</summary>
    private static async Task CopyAsync(
        HttpResponseMessage response, Stream target, Uri source, Action<long> report, CancellationToken cancellationToken)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        byte[] buffer = new byte[BackupBufferBytes];
        try
        {
            Stream body = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
            long copied = 0;
            int read;
            do
            {
                patience.CancelAfter(BackupIdlePatience);
                read = await ReadAsync(body, buffer, source, patience.Token).ConfigureAwait(false);

                // A slow target is not a silent node.
                patience.CancelAfter(Timeout.InfiniteTimeSpan);
                await target.WriteAsync(buffer.AsMemory(0, read), cancellationToken).ConfigureAwait(false);
                report(copied += read);
            }
            while (read > 0);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new BackupException(
                $"the backup timed out: {source.Authority} sent no data for {BackupIdlePatience.TotalSeconds:0} s; "
                + "retry, or back up another node");
        }
    }

    private static async Task<int> ReadAsync(Stream body, byte[] buffer, Uri source, CancellationToken cancellationToken)
    {
        try
        {
            return await body.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, cancellationToken))
        {
            throw new BackupException(
                $"the backup from {source.Authority} was interrupted ({error.Message}); see that node's log, and if it reports corruption, "
                    + "add --salvage (PowerShell: -Salvage) to save everything that is readable, and --offline if the node has stopped",
                error);
        }
    }
}
