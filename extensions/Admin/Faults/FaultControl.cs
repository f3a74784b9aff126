using System.Collections.Concurrent;
using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Protocol.Faults;

namespace Wiber.Admin.Faults;

/// <summary>Adds faults to a cluster, reads their record, and runs a test's code at held points.</summary>
internal sealed class FaultControl(ClusterConfig config, WiberClient client)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a held point waits to become known to every node. An isolated node never learns of it.</summary>
    private const long SpreadUsMax = TimeSpan.MicrosecondsPerSecond;

    private const int ErrorCharsMax = 1_000;

    /// <summary>The code that runs at held points in this process, with its cluster's file.</summary>
    private static readonly ConcurrentDictionary<Task, (string File, CancellationTokenSource Stop)> Running = new();

    /// <summary>The rules that this process has seen, by cluster file, because a restart of all nodes erases their copies.</summary>
    private static readonly ConcurrentDictionary<string, FaultRecord> Seen = new();

    public ClusterConfig Config => config;

    public WiberClient Client => client;

    public static long NowUs => FaultRecord.ToUs(DateTimeOffset.UtcNow);

    /// <summary>Adds a fault, and returns its rules. If it has code, call <see cref="RunHeldAsync"/> with them.</summary>
    /// <exception cref="WiberApiException">The fault was rejected, or no local node responded.</exception>
    public async Task<FaultRule[]> AddAsync(Fault fault, CancellationToken cancellationToken)
    {
        if (fault.Kind == FaultKind.LoseDisk)
        {
            await new NodeRecovery(this).LoseDiskAsync(fault, cancellationToken).ConfigureAwait(false);
            return [];
        }

        byte[] body = JsonSerializer.SerializeToUtf8Bytes(
            fault with { Hold = fault.Hold || fault.Run is not null }, FaultRecordJson.Default.Fault);
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        Uri[] nodes =
        [
            .. status.Nodes.OrderBy(node => (node.Role is null, node.Id != status.Leader)).Select(node => new Uri(node.Url)),
        ];
        for (int i = 0; ; i++)
        {
            try
            {
                return (await SendAsync(nodes[i], HttpMethod.Post, "", body, cancellationToken).ConfigureAwait(false)).Rules;
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.LocalOnly && i + 1 < nodes.Length)
            {
                // A node of this machine passes the fault on to the leader.
            }
        }
    }

    /// <summary>Runs code at each point that the rules hold, and ends when none of them can fire any more.</summary>
    /// <returns>The errors of the code, which are also in the record.</returns>
    public async Task<List<string>> RunHeldAsync(FaultRule[] rules, Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        List<string> errors = [];
        List<FaultRule> open = [.. rules.Where(rule => rule.Fault.Hold)];
        while (open.Count > 0 && (config.Addresses is not null || File.Exists(config.FilePath)))
        {
            FaultRecord[] copies = await SendToAllAsync(HttpMethod.Get, "", default, cancellationToken).ConfigureAwait(false);
            FaultRecord record = copies.Aggregate(FaultRecord.Empty with { Rules = [.. open] }, (all, copy) => all.Merge(copy));
            open = [.. record.Rules.IntersectBy(open.Select(rule => rule.Id), rule => rule.Id)
                .Where(rule => rule.IsWaiting(NowUs) || rule.IsHeld(NowUs))];

            // The code may kill the node that fired, so the others must know of the hold first.
            bool IsKnown(FaultRule rule) => copies.All(copy => copy.Rules.Any(each => each.Id == rule.Id && each.Hit is not null));
            if (open.Find(rule => rule.Hit is { } hit && (IsKnown(rule) || NowUs - hit.TimeUs > SpreadUsMax)) is not { } held)
            {
                await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
                continue;
            }

            open.Remove(held);
            var stop = new CancellationTokenSource();
            using CancellationTokenRegistration link = cancellationToken.Register(stop.Cancel);
            Task running = Task.Run(() => run(stop.Token), stop.Token);
            Running[running] = (config.FilePath, stop);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Running.TryRemove(running, out _);
            string? error = running.IsCanceled ? "it was canceled" : running.Exception?.InnerException?.Message;

            // Even after a cancellation, or the clients would wait for the limit of the hold.
            await ReleaseAsync(held, error?[..Math.Min(error.Length, ErrorCharsMax)], CancellationToken.None).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            errors.AddRange(error is null ? [] : [error]);
        }

        return errors;
    }

    /// <summary>Cancels the code that this process is running at the cluster's held points, and waits until it has returned.</summary>
    /// <exception cref="TimeoutException">The code ignores the cancellation.</exception>
    public async Task StopCodeAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        foreach ((Task running, (_, CancellationTokenSource stop)) in Running.Where(each => each.Value.File == config.FilePath))
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await running.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (!running.IsCompleted)
            {
                throw new TimeoutException($"the code of a held point is still running {timeout.TotalSeconds:0.#} s after it was canceled");
            }
        }
    }

    /// <summary>Merges the records of the nodes that respond.</summary>
    public async Task<FaultRecord> ReadAsync(bool withEvents, CancellationToken cancellationToken)
    {
        FaultRecord[] copies =
            await SendToAllAsync(HttpMethod.Get, withEvents ? "?events=true" : "", default, cancellationToken).ConfigureAwait(false);
        return copies.Length > 0
            ? copies.Aggregate(Seen[config.FilePath], (all, copy) => all.Merge(copy))
            : throw new WiberApiException(WiberErrorCodes.Unreachable, null, "no node responded with its faults");
    }

    /// <summary>Adds a record to the rules that this process has seen, and returns all of them.</summary>
    public FaultRecord Remember(FaultRecord record) => Seen.AddOrUpdate(config.FilePath, record, (_, seen) => seen.Merge(record));

    public Task ReleaseAsync(FaultRule rule, string? error, CancellationToken cancellationToken)
    {
        Remember(FaultRecord.Empty with { Rules = [rule with { ReleasedUs = NowUs, Error = error }] });
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new FaultRelease(error), FaultRecordJson.Default.FaultRelease);
        return SendToAllAsync(HttpMethod.Post, FormattableString.Invariant($"/{rule.Id}/release"), body, cancellationToken);
    }

    /// <summary>Sends a read to all nodes, or a change to those of this machine. Nodes that do not respond are left out.</summary>
    public async Task<FaultRecord[]> SendToAllAsync(HttpMethod method, string suffix, byte[]? body, CancellationToken cancellationToken)
    {
        IEnumerable<NodeConfig> nodes = config.Nodes.Where(node => method == HttpMethod.Get || LocalCluster.IsLocal(node));
        return [.. (await Task.WhenAll(nodes.Select(TrySendAsync)).ConfigureAwait(false)).OfType<FaultRecord>()];

        async Task<FaultRecord?> TrySendAsync(NodeConfig node)
        {
            try
            {
                // A suspended node accepts the connection, so only the timeout would reveal it.
                return new NodeProcess(config, node).GetVisibleState().State == NodeRunState.Suspended
                    ? null
                    : await SendAsync(node.ClientUri, method, suffix, body, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient || error.Code is WiberErrorCodes.OtherCluster or "not_ready")
            {
                return null;
            }
        }
    }

    private async Task<FaultRecord> SendAsync(Uri node, HttpMethod method, string suffix, byte[]? body, CancellationToken cancellationToken)
    {
        FaultRecord record = await client
            .InjectAsync(node, method, FaultRecord.Path + suffix, body, FaultRecordJson.Default.FaultRecord, cancellationToken).ConfigureAwait(false);
        Remember(record with { Events = [] });
        return record;
    }

}
