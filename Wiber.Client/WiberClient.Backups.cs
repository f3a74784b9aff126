using System.Diagnostics;
using Wiber.Client.Api;
using Wiber.Client.Backups;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private const int BackupBufferBytes = 256 * 1024;

    /// <summary>A node copies its lookups before it answers.</summary>
    private static readonly TimeSpan BackupStartPatience = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan BackupIdlePatience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan BackupRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Backs up the cluster as of one log entry: topics, messages, consumer groups and deduplication state. The nodes keep
    /// running. The backup is taken from a follower if possible. If there is no leader, the call waits for one until
    /// <see cref="WiberClientOptions.CallTimeout"/>.
    /// </summary>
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
    public async Task<BackupSummary> BackupAsync(
        BackupFile target,
        string? node = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        long start = Stopwatch.GetTimestamp();
        List<string?> rejected = [];
        while (true)
        {
            ClusterNodeStatus chosen = await ChooseBackupSourceAsync(node, rejected, cancellationToken).ConfigureAwait(false);
            try
            {
                return await BackUpFromAsync(chosen, target, consistency, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error)
                when (error.Code == WiberErrorCodes.NoLeader && Stopwatch.GetElapsedTime(start) < _options.CallTimeout)
            {
                // Other nodes may still reach the leader, so the attempts take turns among them.
                rejected.Add(chosen.Id);
                await Task.Delay(BackupRetryDelay, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task<BackupSummary> BackUpFromAsync(
        ClusterNodeStatus chosen, BackupFile target, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        var source = new Uri(chosen.Url);
        void Report(long bytes) =>
            target.Progress?.Invoke(ProgressReport.OfBytes("copying", bytes, chosen.Storage?.DiskBytes, true));
        return await target.WriteAsync(
            async (file, token) =>
            {
                using HttpResponseMessage response = await OpenBackupAsync(source, consistency, token).ConfigureAwait(false);
                await CopyAsync(response, file, source, Report, token).ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
    }

    private async Task<ClusterNodeStatus> ChooseBackupSourceAsync(
        string? node, List<string?> rejected, CancellationToken cancellationToken)
    {
        ClusterStatus status = await GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        ClusterNodeStatus? chosen = node is not null
            ? status.Nodes.FirstOrDefault(each => each.Id == node)
                ?? throw new WiberApiException(WiberErrorCodes.UnknownNode, null, $"the cluster has no node {node}; "
                    + "run `wiber node list` to see the members")
            : status.Nodes
                .Where(each => each.Role is "follower" or "learner" or "leader" or "candidate")
                .OrderBy(each => each.Storage is { IsComplete: false })
                .ThenBy(each => rejected.LastIndexOf(each.Id))
                .ThenBy(each => each.Health is not (null or "ok"))
                .ThenByDescending(each => each.AppliedIndex / 1_000)
                .ThenBy(each => each.Role == "leader")
                .FirstOrDefault();
        if (chosen is not { Role: not null })
        {
            // Asked alone it answers by now, or the reason why it does not is thrown.
            chosen ??= status.Nodes[0];
            await GetStatusAsync(new Uri(chosen.Url), cancellationToken).ConfigureAwait(false);
        }

        return chosen;
    }

    private async Task<HttpResponseMessage> OpenBackupAsync(
        Uri source, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        string name = consistency.ToString().ToLowerInvariant();
        ApiRequest request = Get($"/v1/backup?consistency={name}", TimeSpan.Zero) with
        {
            LeavesBody = true,
            Timeout = BackupStartPatience,
            AttemptTimeout = BackupStartPatience,
        };
        Attempt attempt = await _exchange.TryAsync(request, source, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return attempt.Response ?? throw attempt.Error ?? NotOfThisApi(null);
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
                $"the backup from {source.Authority} was interrupted (see that node's log): {error.Message}", error);
        }
    }
}
