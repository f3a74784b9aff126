using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>Runs the phases of the <see cref="NodeLifecycle"/>, from the command line to the exit code.</summary>
internal sealed class NodeHost : IAsyncDisposable
{
    private static readonly TimeSpan SpaceInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly NodeLifecycle _lifecycle = new();
    private readonly Action? _onUp;
    private NodeSetup _setup;
    private volatile NodeSession? _session;
    private bool _hasAnnounced;
    private string? _reportedShortage;
    private volatile string? _stopOrigin;

    private NodeHost(NodeCommandLine commandLine, Action? onUp) => (_setup, _onUp) = (new NodeSetup(commandLine), onUp);

    private ILogger Logger => _session?.Logger ?? NullLogger.Instance;

    /// <summary>Runs a node until it is stopped or fails.</summary>
    /// <param name="commandLine">The node and its options.</param>
    /// <param name="onUp">Called when the node serves or waits, because Windows cannot stop a starting service.</param>
    /// <param name="stop">Stops the node gracefully, as a signal does.</param>
    /// <returns>One of <see cref="ExitCode"/>.</returns>
    public static async Task<int> RunAsync(NodeCommandLine commandLine, Action? onUp = null, CancellationToken stop = default)
    {
        using IDisposable? files = ProgramHold.TryHold(AppContext.BaseDirectory);
        try
        {
            if (commandLine.IsOffline)
            {
                return await OfflineWork.RunAsync(new NodeSetup(commandLine));
            }

            await using var host = new NodeHost(commandLine, onUp);
            using SignalWatch signals = SignalWatch.Start(host.Stop);
            using IDisposable? reloads = SignalWatch.StartReloads(commandLine.IsDetached, host.Reload);
            using CancellationTokenRegistration manager = stop.Register(() => host.Stop("service manager"));
            await host.RunAsync();
            host.RecordExit(new ExitReason(IsFailure: false, host._stopOrigin!));
            return ExitCode.Done;
        }
        catch (Exception exception) when (ExitCode.Of(exception) is { } exitCode)
        {
            // No launcher reads the standard error of a Windows service, which may have failed before it opened its folder.
            // If another node runs there, the record belongs to that node.
            string? folder = commandLine is { IsService: true, DataRoot: { } root } ? Path.Combine(root, commandLine.Id) : null;
            if (folder is not null && NodePidFile.TryReadCurrent(folder) is null)
            {
                ExitReason.Save(folder, new ExitReason(IsFailure: true, exception.Message));
            }

            await Console.Error.WriteOrDropAsync(exception.Message + Environment.NewLine);
            return exitCode;
        }
        catch (ServingFailedException)
        {
            return ExitCode.Failed;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await CloseSessionAsync();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(_lifecycle.DelayMs, _stop.Token);
                await RunPhaseAsync();
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                Exception failure = exception is ServingFailedException ? exception.InnerException! : exception;
                _lifecycle.Fail(failure, Environment.TickCount64);
                await ReportAsync(failure, wasServing: failure != exception);
                if (_lifecycle.Phase == NodePhase.Stopped)
                {
                    RecordExit(new ExitReason(IsFailure: true, failure.Message));
                    throw;
                }
            }
        }
    }

    private async Task RunPhaseAsync()
    {
        switch (_lifecycle.Phase)
        {
            case NodePhase.Starting:
                bool isFirst = _session is null;
                await CloseSessionAsync();
                _session = await NodeSession.OpenAsync(_setup);
                if (isFirst)
                {
                    // Later, the waiting command would take the deletion for its confirmation.
                    _session.DiscardAcceptances();
                    RecordExit(null);
                }

                await _session.WaitForAddressesAsync(_onUp, _stop.Token);
                break;
            case NodePhase.Serving:
                await new ServingPhase(_session!, Stop).RunAsync(_lifecycle.RebuildAllowedAtMs, Announce, _stop.Token);
                _setup = _stop.IsCancellationRequested ? _setup : new NodeSetup(_setup.CommandLine);
                break;
            case NodePhase.Recovering:
                _setup = _setup.Refresh();
                await new RecoveringPhase(_session!, _setup.Cluster, _lifecycle).RunAsync(Announce, _stop.Token);
                return;
            case NodePhase.WaitingForSpace when _session?.Disk.TryVerify() == false || !SpaceLedger.TryFreeForStart(_setup.Node.DataDirectory):
                await Task.Delay(SpaceInterval, _stop.Token);
                break;
        }

        _lifecycle.Complete();
    }

    private async Task ReportAsync(Exception failure, bool wasServing)
    {
        string node = _setup.Node.Id;
        switch (_lifecycle.Phase)
        {
            case NodePhase.Stopped when wasServing:
                Logger.LogCritical(failure, "[{Node}] STOPS: continuing after this error could lose or duplicate messages", node);
                break;
            case NodePhase.Stopped:
                Logger.LogCritical("[{Node}] ENDS: {Reason}", node, ExitCode.Of(failure) is null ? failure : failure.Message);
                break;
            case NodePhase.Starting:
                _setup = _setup.Refresh();
                Logger.LogError("[{Node}] restarting to rebuild its state: {Reason}", node, failure.Message);
                break;
            case NodePhase.Recovering when !wasServing:
                Logger.LogWarning("[{Node}] inspecting its files: {Reason}", node, failure.Message);
                break;
            case NodePhase.WaitingForSpace when _reportedShortage != failure.Message:
                _reportedShortage = failure.Message;
                await Console.Error.WriteOrDropAsync($"{failure.Message}; node {node} is waiting for free disk space{Environment.NewLine}");
                break;
        }
    }

    /// <summary>Writes only into a folder that this process still owns.</summary>
    private void RecordExit(ExitReason? reason)
    {
        if (_session is { } session && session.Disk.TryVerify())
        {
            ExitReason.Save(session.Node.DataDirectory, reason);
        }
    }

    private void Stop(string reason)
    {
        _stopOrigin ??= reason;
        Logger.LogInformation("[{Node}] stopping: {Signal}", _setup.Node.Id, reason);
        Notify(SystemdNotice.Stopping);
        _ = _stop.CancelAsync();
    }

    private void Reload()
    {
        try
        {
            Logger.LogInformation("[{Node}] RELOAD -> {Outcome}", _setup.Node.Id, _session?.Settings.Reload());
        }
        catch (ClusterConfigException exception)
        {
            Logger.LogError("[{Node}] RELOAD -> {Reason}; the previous settings remain in effect", _setup.Node.Id, exception.Message);
        }
    }

    /// <summary>Releases the launcher or the service manager, which would otherwise end a node that is waiting for its peers.</summary>
    private void Announce()
    {
        _session!.PublishAddress();
        if (!_hasAnnounced && _setup.CommandLine.IsDetached)
        {
            Detachment.Leave(NodeFiles.CrashLog(_setup.Node.DataDirectory));
        }

        Notify(SystemdNotice.Ready);
        if (!_hasAnnounced)
        {
            _onUp?.Invoke();
        }

        _hasAnnounced = true;
    }

    private void Notify(string state)
    {
        try
        {
            SystemdNotice.Send(state);
        }
        catch (SocketException exception)
        {
            Logger.LogWarning("[{Node}] cannot send {State} to systemd: {Reason}", _setup.Node.Id, state, exception.Message);
        }
    }

    private ValueTask CloseSessionAsync() => Interlocked.Exchange(ref _session, null)?.DisposeAsync() ?? ValueTask.CompletedTask;
}
