using System.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Platform;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;

namespace Wiber.Admin.Services;

/// <summary>
/// Replaces the program of a node's service, and confirms the result. A host has no token, so the health comes from /readyz and
/// the version from the pid file.
/// </summary>
/// <param name="services">The manager of the service.</param>
/// <param name="node">The node.</param>
/// <param name="report">Receives progress messages.</param>
internal sealed class ServiceUpgrade(ServiceManager services, NodeConfig node, Action<string> report)
{
    public static readonly TimeSpan TimeoutDefault = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A healthy node has no leader just after its start, which is not worth a report.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(5);

    private static readonly ApiRequest Readiness =
        new() { Method = HttpMethod.Get, PathAndQuery = "/readyz", Timeout = RequestTimeout, AttemptTimeout = RequestTimeout };

    private string Name => services.NameOf(node);

    /// <param name="timeout">How long the node may take to become ready after it has started.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The version that the node runs.</returns>
    /// <exception cref="SetupException">The node is not ready, or does not run the new program.</exception>
    public async Task<string> RunAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        InstalledService installed = services.FindRecord(node) ?? throw SetupException.InvalidInput(
            services.DescribeOtherService(node)
            ?? $"{node.Id} has no service on this machine; run the command on its host, or restart the node to load the new program");
        if (installed.IsManual)
        {
            throw SetupException.InvalidInput(
                $"{Name} was installed manually, and a new unit would drop its settings; replace {installed.Program} and "
                + $"restart the unit, or convert it with `wiber service install {node.Id}`");
        }

        services.RequireInstallable(node);
        if (Path.GetFullPath(installed.DataDirectoryOf(node)) != node.DataDirectory)
        {
            throw SetupException.InvalidInput(
                $"{Name} has its data in {installed.DataRoot}, but {services.Config.FilePath} specifies "
                + $"{services.Config.DataDirectory}; correct the setting, or move the data and install the service again");
        }

        string program = services.Program;
        string version = await ServiceTool.SucceedAsync(NodeExecutable.StartOf(program), ["--version"], cancellationToken)
            .ConfigureAwait(false);
        NodePidFile? before = installed.FindProcess(node);
        if (Version.TryParse(before?.Version, out Version? running) && Version.TryParse(version, out Version? next) && next < running)
        {
            throw SetupException.InvalidInput(
                $"{node.Id} runs {running}, but {program} is the older {next}; update Wiber on this machine, or install the "
                + "service again to downgrade it");
        }

        NodeStatus[] statuses = await ReadStatusesAsync(cancellationToken).ConfigureAwait(false);
        string? obstacle = statuses.Length == 0 && before is not null
            ? RollingUpgrade.FindObstacle(node.Id, before.Version)
            : RollingUpgrade.FindObstacle(statuses);
        if (obstacle is not null)
        {
            throw SetupException.InvalidInput($"{node.Id} was not upgraded: {obstacle}");
        }

        using var sender = new RequestSender(new WiberClientOptions(), new ConnectionOptions(TrustedAuthority.ClientOptionsOf(services.Config)));
        new BackupSchedule(services).UpdateProgram();
        report($"restarting {Name} with version {version}");
        await services.InstallAsync(node, cancellationToken).ConfigureAwait(false);
        await WaitUntilReadyAsync(sender, timeout, cancellationToken).ConfigureAwait(false);
        NodePidFile? after = installed.FindProcess(node);
        if (after is null || after.Version != version || after.StartToken == before?.StartToken)
        {
            throw new SetupException(
                $"{node.Id} was not upgraded to {version}: it still runs {after?.Version ?? "an earlier release"}; check that "
                + $"nothing overrides the program of {Name}, which is {services.FindRecord(node)?.Program}");
        }

        return version;
    }

    /// <summary>Returns the status of each running node, or none if the cluster requires a token that the caller lacks.</summary>
    private async Task<NodeStatus[]> ReadStatusesAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var client = new WiberClient(services.Config);
            return (await client.SurveyAsync(skipsDisconnected: false, cancellationToken).ConfigureAwait(false)).Responses;
        }
        catch (Exception error) when (error is WiberApiException or SecurityFileException)
        {
            return [];
        }
    }

    private async Task WaitUntilReadyAsync(RequestSender sender, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        string? reported = null;
        while ((await sender.TryAsync(Readiness, node.ClientUri, cancellationToken).ConfigureAwait(false)).Error is { } error)
        {
            string? failure = error.Code == WiberErrorCodes.Unreachable
                ? await services.FindFailureAsync(node, cancellationToken).ConfigureAwait(false)
                : null;
            if (failure is not null || Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new SetupException(
                    $"{node.Id} is not ready after {Stopwatch.GetElapsedTime(start).TotalSeconds:0} s, so do not upgrade another "
                    + $"node yet: {failure ?? error.Detail}");
            }

            if (error.Detail != reported && Stopwatch.GetElapsedTime(start) >= ReportDelay)
            {
                reported = error.Detail;
                report($"waiting for {node.Id}: {reported}");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
