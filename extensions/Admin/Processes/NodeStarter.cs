using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;

namespace Wiber.Client.Processes;

/// <summary>
/// Starts a daemon with <c>--detached</c> and waits until it stands on its own or dies. It stands on its own when it has written
/// its pid file and said so (<see cref="DetachedNode.UpLine"/>). One that does not say so does when it has let go of its standard
/// error, or when its pid file says where it listens: a runtime may keep a copy of the stream open for as long as it lives. What
/// the daemon wrote to its standard error is the reason of a failure.
/// </summary>
internal sealed class NodeStarter(ClusterConfig config, NodeConfig node, NodeProcessOptions options)
{
    private const long StateBytesPerSecond = 5_000_000;
    private const int ErrorTextCharsMax = 16 * 1024;
    private const int OutputCharsMax = 1024;

    /// <summary>The daemon's exit code for a port in use, and for what is wrong with its command line or cluster.toml.</summary>
    private const int PortInUse = 2;

    /// <summary>How often the daemon is looked at while nothing is heard of it.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A dying process closes its files a moment before it counts as ended.</summary>
    private static readonly TimeSpan LastBreath = TimeSpan.FromMilliseconds(20);

    /// <summary>How long the error text may take to arrive after the end, if a process it started still has the stream.</summary>
    private static readonly TimeSpan ErrorTextTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long whoever has the address of a node that did not start may take to say who it is.</summary>
    private static readonly TimeSpan QuestionPatience = TimeSpan.FromSeconds(1);

    /// <summary>Starts the daemon and answers its process id.</summary>
    /// <exception cref="NodeStartException">It did not come to run.</exception>
    public async Task<int> StartAsync(CancellationToken cancellationToken)
    {
        using ProgramCopy copy = ProgramCopy.TakeDaemon(options.ExecutablePath);
        using StartedDaemon started = Spawn(copy.Program);
        Process child = started.Process;
        using var reading = new CancellationTokenSource();
        var saidUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<string> errorText = ReadAsync(started.Error, ErrorTextCharsMax, null, reading.Token);
        Task<string> output = ReadAsync(
            started.Output,
            OutputCharsMax,
            text =>
            {
                if (DetachedNode.SaysUp(text))
                {
                    saidUp.TrySetResult();
                }
            },
            reading.Token);
        bool isInTime = await WaitUntilSettledAsync(child, saidUp.Task, errorText, cancellationToken).ConfigureAwait(false);
        if (child.HasExited)
        {
            reading.CancelAfter(ErrorTextTimeout);
        }
        else
        {
            await reading.CancelAsync().ConfigureAwait(false);
        }

        await output.ConfigureAwait(false);
        string said = await errorText.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        if (isInTime && !child.HasExited)
        {
            return child.Id;
        }

        // It may have been too slow to find its port in use.
        int? exitCode = isInTime ? child.ExitCode : null;
        throw new NodeStartException(
            node.Id,
            exitCode,
            said,
            exitCode is null
                ? $"did not finish starting within {StartTimeout.TotalSeconds:0.#} s"
                : $"did not start (exit code {exitCode})",
            exitCode is null or PortInUse ? await FindOtherClusterAsync(cancellationToken).ConfigureAwait(false) : null);
    }

    /// <summary>A port in use is worth more words if a node of another cluster has it.</summary>
    private async Task<WiberApiException?> FindOtherClusterAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var guard = new ClusterGuard(config, TrustedAuthority.ClientOptionsOf(config), QuestionPatience);
            return await guard.FindOtherAsync(node, token: null, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is IOException or SecurityFileException)
        {
            // The daemon's own words are told all the same.
            return null;
        }
    }

    private StartedDaemon Spawn(string executable)
    {
        ProcessStartInfo start = NodeExecutable.StartOf(executable);

        // A node that a job starts must survive the job's worker.
        start.Environment.Remove(KillSentinel.TagVariable);
        config.PassVariablesTo(start);
        start.WorkingDirectory = Path.GetDirectoryName(config.FilePath) ?? "";
        string[] arguments =
        [
            "--id", node.Id, "--config", config.FilePath, "--data-root", config.DataDirectory, "--detached",
            .. options.Arguments,
        ];
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        try
        {
            return StartedDaemon.Start(start);
        }
        catch (Win32Exception error)
        {
            throw new NodeStartException(node.Id, null, error.Message, $"did not start from {executable}", error);
        }
    }

    /// <summary>
    /// Reads to the end, or until there is no interest any more, and answers the beginning; tells each time what it has of it.
    /// </summary>
    private static async Task<string> ReadAsync(
        StreamReader reader, int charsMax, Action<string>? tell, CancellationToken cancellationToken)
    {
        var text = new StringBuilder();
        char[] buffer = new char[1024];
        try
        {
            int read;
            while ((read = await reader.ReadAsync(buffer, cancellationToken).ConfigureAwait(false)) > 0)
            {
                text.Append(buffer, 0, Math.Min(read, charsMax - text.Length));
                tell?.Invoke(text.ToString());
            }
        }
        catch (OperationCanceledException)
        {
            // What was read until now is the answer.
        }

        return text.ToString().Trim();
    }

    /// <summary>A node may check or convert its whole state store before it is up, and would start over after a kill.</summary>
    public TimeSpan StartTimeout =>
        options.StartTimeout > TimeSpan.Zero && new FileInfo(Path.Combine(node.DataDirectory, "broker.db")) is { Exists: true } state
            ? options.StartTimeout + TimeSpan.FromSeconds(state.Length / StateBytesPerSecond)
            : options.StartTimeout;

    /// <summary>Waits until the child runs or has ended; at the deadline it is ended and the answer is false.</summary>
    private async Task<bool> WaitUntilSettledAsync(
        Process child, Task saidUp, Task errorText, CancellationToken cancellationToken)
    {
        Task heard = Task.WhenAny(saidUp, errorText);
        using var timeout = new CancellationTokenSource(StartTimeout, options.Time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            while (!child.HasExited && !IsRunning(child, heard))
            {
                // What was heard may be the end, which the system has not told of yet.
                Task look = Task.Delay(heard.IsCompleted ? Poll.Interval : LookInterval, deadline.Token);
                Task first = heard.IsCompleted ? look : await Task.WhenAny(look, heard).ConfigureAwait(false);
                await first.ConfigureAwait(false);
            }

            if (!saidUp.IsCompleted)
            {
                await Poll.UntilAsync(() => child.HasExited, LastBreath, deadline.Token).ConfigureAwait(false);
            }

            return true;
        }
        catch (OperationCanceledException)
        {
            child.Kill();
            await child.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
            return false;
        }
    }

    private bool IsRunning(Process child, Task heard) =>
        NodePidFile.TryRead(node.DataDirectory) is { } file && file.Pid == child.Id && file.IsCurrent()
        && (heard.IsCompleted || file.Url is not null);
}

/// <summary>The exception that is thrown when a node fails to start. The message includes the node's error output.</summary>
public sealed class NodeStartException : Exception
{
    /// <summary>Initializes a new instance that describes a failed start.</summary>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="exitCode">The exit code, or null if the process did not exit by itself.</param>
    /// <param name="errorText">The node's standard error output.</param>
    /// <param name="detail">The description of the failure.</param>
    /// <param name="innerException">
    /// The exception that caused this one, or null. If it reports that another cluster uses the port, it replaces the node's
    /// output in the message.
    /// </param>
    public NodeStartException(
        string nodeId, int? exitCode, string errorText, string detail, Exception? innerException = null)
        : base(
            innerException is WiberApiException other ? $"node {nodeId} did not start: {other.Detail}"
            : errorText.Length == 0 ? $"node {nodeId} {detail}"
            : $"node {nodeId} {detail}: {errorText}",
            innerException)
    {
        NodeId = nodeId;
        ExitCode = exitCode;
        ErrorText = errorText;
    }

    /// <summary>Gets the node ID.</summary>
    public string NodeId { get; }

    /// <summary>
    /// Gets the message for local users. If another cluster uses the node's port, it identifies that cluster, so servers must
    /// not forward it.
    /// </summary>
    public string LocalMessage => InnerException is WiberApiException other
        ? $"node {NodeId} did not start: {other.LocalMessage}"
        : Message;

    /// <summary>
    /// Gets the exit code: 2 for a usage or configuration error, 1 for any other failure, or null if there is none.
    /// </summary>
    public int? ExitCode { get; }

    /// <summary>Gets the node's standard error output, trimmed.</summary>
    public string ErrorText { get; }
}
