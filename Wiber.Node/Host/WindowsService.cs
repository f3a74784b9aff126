using System.Runtime.Versioning;
using System.ServiceProcess;
using Wiber.Client.Processes;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>
/// The node as a service of Windows, made by <c>wiber service install</c>. Its manager hears when the node is up, asks it to stop, and
/// starts it again when it failed; a wrong cluster.toml is for a person to mend.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService : ServiceBase
{
    /// <summary>How often the manager hears that it is to wait; it gives up after <see cref="SilenceMax"/>.</summary>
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
        // A service has no one to tell why it does not start; `wiber service install` reads it here.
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
            // What nobody expected ends other processes with a crash that tells of it.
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

    /// <summary>Only a service that ends without a word is started again.</summary>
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
