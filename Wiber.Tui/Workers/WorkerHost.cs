using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Workers;

/// <summary>
/// The main process of a worker's service. It runs <c>wiber run</c> or PowerShell as a child with a <see cref="ServiceLink"/>.
/// The child reports its shutdown grace at each start, so the stop timeout stays correct after a script is edited.
/// </summary>
internal sealed class WorkerHost(WorkerFiles files, Action<string> log)
{
    /// <summary>The time after the grace in which a worker ends its programs, acknowledges jobs and leaves its queue.</summary>
    public static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(30);

    public static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);

    /// <summary>A process that the worker left behind may hold the output pipes open.</summary>
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(2);

    public required Action OnReady { get; init; }

    /// <summary>Receives the time after which the worker will be killed.</summary>
    public Action<TimeSpan>? OnStopping { get; init; }

    /// <summary>Returns 0 only if the worker exited in time after a stop request.</summary>
    /// <exception cref="IOException">The worker cannot be started.</exception>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        using var readyPipe = new AnonymousPipeServerStream(PipeDirection.In, HandleInheritability.Inheritable);
        using var stopPipe = new AnonymousPipeServerStream(PipeDirection.Out, HandleInheritability.Inheritable);
        using SupervisedProcess worker = Start($"{readyPipe.GetClientHandleAsString()} {stopPipe.GetClientHandleAsString()}");
        readyPipe.DisposeLocalCopyOfClientHandle();
        stopPipe.DisposeLocalCopyOfClientHandle();
        Task output = Task.WhenAll(CopyAsync(worker.Output!), CopyAsync(worker.Error));
        Task exit = worker.Exit;

        Task<TimeSpan?> ready = ReadGraceAsync(readyPipe);
        await Task.WhenAny(ready, exit, Task.Delay(StartTimeout, stop));
        TimeSpan? grace = ready.IsCompleted ? await ready : null;
        if (grace is not null)
        {
            OnReady();
            await exit.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else if (!ready.IsCompleted && !exit.IsCompleted && !stop.IsCancellationRequested)
        {
            log($"wiber: the worker is not ready after {StartTimeout.TotalSeconds:0} s; a script must register its handlers and return");
        }

        TimeSpan timeout = (grace ?? TimeSpan.Zero) + StopMargin;
        if (stop.IsCancellationRequested)
        {
            OnStopping?.Invoke(timeout);
        }

        stopPipe.Close();
        using var deadline = new CancellationTokenSource(timeout);
        bool hasExited = await worker.WaitOrStopAsync(() => TimeSpan.Zero, deadline.Token);
        await output.WaitAsync(OutputTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!hasExited)
        {
            log($"wiber: killed the worker, because it did not stop within {timeout.TotalSeconds:0} s");
            return ExitCode.Failed;
        }

        if (stop.IsCancellationRequested)
        {
            return ExitCode.Done;
        }

        int exitCode = await worker.Exit;
        log($"wiber: the worker exited with code {exitCode}");
        return exitCode == ServiceLink.NoRestartExitCode ? exitCode : ExitCode.Failed;
    }

    private static async Task<TimeSpan?> ReadGraceAsync(Stream pipe)
    {
        byte[] ticks = new byte[sizeof(long)];
        return await pipe.ReadAtLeastAsync(ticks, ticks.Length, throwOnEndOfStream: false) == ticks.Length
            ? TimeSpan.FromTicks(BitConverter.ToInt64(ticks))
            : null;
    }

    private async Task CopyAsync(StreamReader output)
    {
        while (await output.ReadLineAsync() is { } line)
        {
            log(line);
        }
    }

    private SupervisedProcess Start(string link)
    {
        WorkerDefinition definition = files.Read();
        ProcessStartInfo start = WorkerCommand.Resolve(definition, log);
        start.WorkingDirectory = definition.Directory;
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        start.StandardOutputEncoding = start.StandardErrorEncoding = System.Text.Encoding.UTF8;
        start.Environment[ServiceLink.Variable] = link;
        start.Environment[ClusterConfig.PathVariable] = definition.Config;
        start.Environment["PATH"] = definition.Path;
        start.Environment["NO_COLOR"] = "1";
        start.Environment.Remove("NOTIFY_SOCKET");
        foreach (string line in File.Exists(files.Variables) ? File.ReadAllLines(files.Variables) : [])
        {
            if (line.Split('=', 2) is [var name, var value])
            {
                start.Environment[name] = value;
            }
        }

        if (File.Exists(files.Token))
        {
            start.Environment.Remove(ApiToken.Variable);
            start.Environment[ApiToken.FileVariable] = files.Token;
        }

        if (File.Exists(files.Authority))
        {
            start.Environment[WiberClient.AuthorityVariable] = files.Authority;
        }

        try
        {
            return SupervisedProcess.Start(start, endsWithParent: false);
        }
        catch (Win32Exception error)
        {
            throw new IOException($"cannot start the worker as {Environment.UserName}: {error.Message}", error);
        }
    }
}
