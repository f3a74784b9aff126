using Wiber.Client.Configuration;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>POST /v1/reload</c>: this node reads its cluster.toml again, as on SIGHUP; with <c>settings=nodes</c> for nothing but where
/// nodes are. Answers with a <see cref="ReloadAnswer"/>. Errors: 400 invalid_argument; 409 invalid_config, and nothing was
/// changed.
/// </summary>
internal sealed class ReloadEndpoint(NodeId self, LiveSettings settings, ILogger logger)
{
    public Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "settings");
        bool isForNodes = Query.Choice(context.Request, "settings", "all", "nodes") == "nodes";
        try
        {
            ReloadAnswer answer = isForNodes ? settings.ReloadNodes() : settings.Reload();
            logger.LogInformation("[{Node}] RELOAD -> {Outcome}", self, answer);
            return context.Response.WriteAsJsonAsync(
                answer, WiberJsonContext.Default.ReloadAnswer, cancellationToken: context.RequestAborted);
        }
        catch (ClusterConfigException exception)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict, WiberErrorCodes.InvalidConfig, $"{exception.Message}; the previous settings remain in effect"));
        }
    }
}

/// <summary>
/// <c>GET /v1/backup</c>: all that the cluster holds, as of one entry of its log, from whichever node is asked; it goes on
/// meanwhile.
/// </summary>
/// <remarks>
/// Whatever was acknowledged before the request is in it, unless <c>consistency=local</c> asks for what this node happens to
/// have. One backup at a time is taken from a node. A backup that cannot be finished is cut off, and has no end. Errors: 400
/// invalid_argument, 503 no_leader, not_ready, overloaded.
/// </remarks>
internal sealed class BackupEndpoint(
    NodeId self, NodeConfig nodeConfig, ReplicaLoop loop, BackupSource backups, OwnedDisk dataFolder, ReadGate gate,
    ILogger logger, CancellationToken stopping)
{
    public async Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "consistency", "salvage");
        bool isSalvage = Query.Choice(context.Request, "salvage", "false", "true") == "true";
        string consistency = Query.Choice(context.Request, "consistency", ReadGate.Linearizable, ReadGate.Leader, ReadGate.Local);

        // First, because an unhealthy node would time out at the gate and blame the leader.
        RequireUsableCopy();
        await gate.PassReadAsync(context, consistency);
        RequireUsableCopy();
        HttpResponse response = context.Response;
        response.ContentType = BackupFile.MediaType;
        if (HeadRequests.IsHead(response))
        {
            return;
        }

        try
        {
            await SendAsync(context, isConfirmed: consistency == ReadGate.Linearizable, isSalvage);
        }
        catch (BackupException exception)
        {
            // It is too late for a status. The hold is already released, so the client can retry immediately.
            logger.LogWarning("[{Node}] BACKUP -> aborted: {Reason}", self, exception.Message);
            context.Abort();
        }
    }

    private async Task SendAsync(HttpContext context, bool isConfirmed, bool isSalvage)
    {
        using IDisposable held = backups.Hold.TryTake() ?? throw new ProblemException(
            Problem.Overloaded() with { Detail = "a backup of this node is already in progress; retry later, or back up another node" });
        using CancellationTokenSource ended =
            CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        string folder = nodeConfig.DataDirectory;
        using BackupContent taken =
            await PrepareAsync(() => backups.Take(isConfirmed, allowsCorruption: isSalvage, ended.Token), ended.Token);
        using Salvage? salvage =
            isSalvage ? await SalvageAsync(() => backups.StartSalvage(folder, ended.Token), ended.Token) : null;
        BackupContent content = salvage is null ? taken : await SalvageAsync(() => salvage.OfNode(folder, taken, isConfirmed), ended.Token);
        logger.LogInformation(
            "[{Node}] BACKUP -> entries {First} to {Last} to {Client}",
            self, taken.First, taken.Last, context.Connection.RemoteIpAddress);
        var writer = new BackupWriter((bytes, token) => PacedBody.WriteAsync(context.Response, bytes, token));
        await writer.WriteAsync(content, ended.Token);
        if (content.Manifest.Lost is null or [] && dataFolder.TryVerify())
        {
            LastBackup.Record(folder, logger);
        }
    }

    /// <summary>A salvage writes only temporary files, so its storage errors must not stop the node.</summary>
    private static async Task<T> SalvageAsync<T>(Func<T> step, CancellationToken cancellationToken)
    {
        try
        {
            return await PrepareAsync(step, cancellationToken);
        }
        catch (Exception exception) when (exception is StorageException or BrokerStoreException or ArchiveCorruptException
            or IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            throw new ProblemException(
                Problem.NotReady($"the salvage failed: {exception.Message}; retry, or stop the node and add --offline"));
        }
    }

    private static async Task<T> PrepareAsync<T>(Func<T> step, CancellationToken cancellationToken)
    {
        try
        {
            return await Task.Run(step, cancellationToken);
        }
        catch (BackupException exception)
        {
            throw new ProblemException(Problem.NotReady(exception.Message));
        }
        catch (BrokerStoreFullException)
        {
            throw new ProblemException(
                Problem.NotReady(
                    "this node does not have enough free disk space to copy its state store for the backup; back up another node"));
        }
    }

    private void RequireUsableCopy()
    {
        if (loop.Status.ReplicaHealth is var health && !health.ServesCopies())
        {
            throw new ProblemException(Problem.NotReady(
                $"{health.Describe()}; back up another node; if no node has an intact copy, stop this one and add --offline --salvage"));
        }
    }
}
