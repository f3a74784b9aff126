using System.Runtime.Versioning;
using System.ServiceProcess;
using Wiber.Admin.Services;

namespace Wiber.Tui.Workers;

/// <summary>Connects a <see cref="WorkerHost"/> to the Windows service control manager.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsWorkerService : ServiceBase
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = new();
    private readonly WorkerFiles _files;
    private Task _hosting = Task.CompletedTask;

    private WindowsWorkerService(WorkerFiles files)
    {
        _files = files;
        ServiceName = files.Service;
        CanShutdown = true;
        AutoLog = false;
    }

    public static int Run(WorkerFiles files)
    {
        using var service = new WindowsWorkerService(files);
        Run(service);
        return service.ExitCode;
    }

    /// <summary>Does not wait for the worker, because the manager does not retry a failed start, and the cluster may be booting too.</summary>
    protected override void OnStart(string[] args) => _hosting = Task.Run(HostAsync);

    protected override void OnStop()
    {
        _stop.Cancel();
        while (!_hosting.Wait(ProgressInterval))
        {
            RequestAdditionalTime((int)WorkerHost.StopMargin.TotalMilliseconds);
        }
    }

    protected override void OnShutdown()
    {
        _stop.Cancel();
        _hosting.Wait(CancellationToken.None);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stop.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task HostAsync()
    {
        var log = new WorkerLog(_files.Log);
        try
        {
            File.Delete(_files.ReadyMarker);
            var host = new WorkerHost(_files, log.Write) { OnReady = () => File.WriteAllText(_files.ReadyMarker, "") };
            if (await host.RunAsync(_stop.Token) == ServiceLink.NoRestartExitCode)
            {
                // Stop waits for this task.
                ExitCode = ServiceLink.NoRestartExitCode;
                _ = Task.Run(Stop);
                return;
            }
        }
        catch (Exception error)
        {
            log.Write($"wiber: {error.Message}");
        }

        // The manager restarts only a service that exits without reporting a stop.
        if (!_stop.IsCancellationRequested)
        {
            Environment.Exit(CommandLine.ExitCode.Failed);
        }
    }
}
