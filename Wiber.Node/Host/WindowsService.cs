using System.Runtime.Versioning;
using System.ServiceProcess;
using Wiber.Node.Storage;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>
/// Connects the node to the Windows service control manager, which restarts it after a failure but not after a usage error.
/// </summary>
/// <remarks>
/// WindowsServiceLifetime of Microsoft.Extensions.Hosting.WindowsServices would lose three behaviors. It reports "running"
/// before the node has opened its data, so a failed start looks successful. It requests no additional time for a slow stop. It
/// reports a stop whenever its host ends, so the manager does not restart a failed node. A subclass would need all of this code.
/// </remarks>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService : ServiceBase
{
    /// <summary>How often the service requests more time; the manager times out after <see cref="SilenceMax"/>.</summary>
    private static readonly TimeSpan SignOfLife = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(20);

    private readonly NodeCommandLine _commandLine;
    private readonly TaskCompletionSource _up = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private Task<int> _node = Task.FromResult(Host.ExitCode.Done);

    private WindowsService(NodeCommandLine commandLine)
    {
        _commandLine = commandLine;
        ServiceName = $"wiber@{commandLine.Id}";
        CanShutdown = true;
        AutoLog = false;
    }

    /// <summary>Runs the node until the manager of services stops it, or it fails.</summary>
    public static int Run(NodeCommandLine commandLine)
    {
        // A service has no standard error. `wiber service install` reads startup errors from this file.
        using StreamWriter? errors = commandLine.DataRoot is { } root ? OpenErrors(Path.Combine(root, commandLine.Id)) : null;
        if (errors is not null)
        {
            Console.SetError(errors);
        }

        using var service = new WindowsService(commandLine);
        try
        {
            Run(service);
            return service.ExitCode;
        }
        catch (NotStartedException)
        {
            return Host.ExitCode.Usage;
        }
    }

    protected override void OnStart(string[] args)
    {
        _node = Task.Run(RunNodeAsync);
        WaitFor(Task.WhenAny(_up.Task, _node));
        if (!_up.Task.IsCompleted)
        {
            EndIfFailed(_node.Result);
            throw new NotStartedException();
        }

        _node.ContinueWith(ended => End(ended.Result), TaskScheduler.Default);
    }

    protected override void OnStop()
    {
        _stop.Cancel();
        WaitFor(_node);
    }

    protected override void OnShutdown()
    {
        // The system waits for a while, and cannot be asked for more.
        _stop.Cancel();
        _node.Wait(SilenceMax);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stop.Dispose();
        }

        base.Dispose(disposing);
    }

    private static StreamWriter OpenErrors(string dataDirectory)
    {
        // A new data folder must get its ACL.
        _ = new PhysicalDisk(dataDirectory);
        string path = NodeFiles.CrashLog(dataDirectory);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        return new StreamWriter(new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            AutoFlush = true,
        };
    }

    private void WaitFor(Task task)
    {
        while (!task.Wait(SignOfLife))
        {
            RequestAdditionalTime((int)SilenceMax.TotalMilliseconds);
        }
    }

    private async Task<int> RunNodeAsync()
    {
        try
        {
            return await NodeHost.RunAsync(_commandLine, () => _up.TrySetResult(), _stop.Token);
        }
        catch (Exception error)
        {
            // The manager would not record an unhandled exception.
            await Console.Error.WriteLineAsync(error.ToString());
            return Host.ExitCode.Failed;
        }
    }

    private void End(int exitCode)
    {
        if (!_stop.IsCancellationRequested)
        {
            EndIfFailed(exitCode);
            ExitCode = exitCode;
            Stop();
        }
    }

    /// <summary>The manager restarts only a service that exits without reporting a stop.</summary>
    private static void EndIfFailed(int exitCode)
    {
        if (exitCode == Host.ExitCode.Failed)
        {
            Environment.Exit(exitCode);
        }
    }

    /// <summary>Tells the manager of services that the node cannot start; standard error has the reason.</summary>
    private sealed class NotStartedException : Exception;
}
