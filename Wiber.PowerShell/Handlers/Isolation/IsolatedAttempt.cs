using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.IO.Pipes;
using System.Management.Automation;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>
/// Runs an attempt in a new process, and applies the reports of its <see cref="IsolatedSession"/>. Blocking calls get threads of their
/// own, because blocked pool threads would delay heartbeats.
/// </summary>
internal sealed class IsolatedAttempt(IsolatedLauncher launcher, ScriptAttempt attempt, HandlerLog output, HandlerLog warnings)
{
    /// <summary>On Windows, a synchronous handle cannot read and write at once.</summary>
    public const PipeOptions DuplexOptions = PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly;

    private const int ConsoleChunkChars = 4096;

    /// <summary>The path of a socket has at most 103 bytes on macOS, and 107 on Linux.</summary>
    private const int SocketFolderBytesMax = 80;

    public static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    /// <summary>How long a process may take to close its runspace after the script has ended.</summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long to wait for the end of the standard streams, which a program that was left running keeps open.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private static readonly Failure NotStarted = new(
        "ProcessNotStarted", ErrorCategory.ResourceUnavailable, "Use pwsh, add -InProcess, or omit -Isolated.", EndsPipeline: true);

    private readonly object _gate = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CrashText _crash = new();
    private AttemptTimer? _pausedTimer;
    private (ReportKind Kind, string? Reason)? _result;
    private bool _hasEnded;

    /// <summary>Whether the process has opened its runspace. Until then, a failure is not that of the message.</summary>
    public bool HasStarted => _started.Task.IsCompleted;

    private IRunningJob? Job => attempt.Message?.Stored.Job;

    /// <summary>Returns when the attempt has an outcome, and its process has ended.</summary>
    /// <exception cref="CommandException">PowerShell cannot be started.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // The script may inherit another TMPDIR, so the name of a socket is absolute.
        string folder = Encoding.UTF8.GetByteCount(Path.GetTempPath()) <= SocketFolderBytesMax ? Path.GetTempPath() : "/tmp/";
        string name = (OperatingSystem.IsWindows() ? "" : folder) + $"wiber-{Path.GetRandomFileName()}";
        ProcessStartInfo start = launcher.CreateStart(name);
        string tag = KillSentinel.Add(start);

        // Until it has its own session, the process receives the terminal's signals as a program does.
        attempt.UsesPrograms = true;
        (_pausedTimer = attempt.Message?.Stored.Timer)?.Pause();
        try
        {
            using var pipe = new NamedPipeServerStream(name, PipeDirection.InOut, 1, PipeTransmissionMode.Byte, DuplexOptions);
            using Process process = Start(start);
            attempt.Outcome.SetResult(await SuperviseAsync(process, tag, pipe, cancellationToken).ConfigureAwait(false));
        }
        finally
        {
            lock (_gate)
            {
                _hasEnded = true;
            }

            ResumeTimer();
            KillSentinel.Remove(tag);
        }
    }

    private static Process Start(ProcessStartInfo start)
    {
        try
        {
            Process process = Process.Start(start)!;
            process.StandardInput.Close();
            return process;
        }
        catch (Win32Exception error)
        {
            throw new CommandException(NotStarted, $"the handler cannot start PowerShell: {error.Message}", start.FileName, error);
        }
    }

    private static Task RunOnThread(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <returns>Whether the task has completed.</returns>
    private static async Task<bool> WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        await task.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    /// <returns>Null if the attempt succeeded, otherwise the reason.</returns>
    private async Task<string?> SuperviseAsync(Process process, string tag, NamedPipeServerStream pipe, CancellationToken cancellationToken)
    {
        using var tree = new ProcessTree();
        tree.Add(process.Id);
        (StreamReader standardOutput, StreamReader standardError) = (process.StandardOutput, process.StandardError);
        Task console = Task.WhenAll(RunOnThread(() => Copy(standardOutput, crash: null)), RunOnThread(() => Copy(standardError, _crash)));
        Task exited = process.WaitForExitAsync(CancellationToken.None);
        using var unconnected = new CancellationTokenSource();
        Task reports = ExchangeAsync(pipe, unconnected.Token);
        Task responded = Task.WhenAny(_started.Task, reports, exited);
        bool isResponding = await WaitAsync(responded, StartTimeout, cancellationToken).ConfigureAwait(false);

        // A process that has connected and exited may have left reports in the pipe, so this ends only the wait for a connection.
        await unconnected.CancelAsync().ConfigureAwait(false);
        if (isResponding && !await WaitAsync(reports, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))
        {
            byte[] request = BitConverter.GetBytes(FindNotice().Ticks);
            _ = RunOnThread(() => pipe.Write(request));
            await WaitAsync(reports, FindNotice() + ScriptRunner.StopTimeout, CancellationToken.None).ConfigureAwait(false);
        }

        bool hasExited = isResponding && await WaitAsync(exited, ExitTimeout, cancellationToken).ConfigureAwait(false);
        bool hasResult = _result is { Kind: ReportKind.Ended }
            || (_result is not null && hasExited && process.ExitCode == 0 && !cancellationToken.IsCancellationRequested);
        if (!hasResult || !hasExited)
        {
            await RunOnThread(() => tree.Stop(FindNotice)).ConfigureAwait(false);
            ProcessGroup.Kill(process.Id);

            // A program such as timeout leaves the process group.
            await RunOnThread(() => KillSentinel.Kill(tag, ExitTimeout)).ConfigureAwait(false);
            if (await WaitAsync(exited, ExitTimeout, CancellationToken.None).ConfigureAwait(false) && !OperatingSystem.IsWindows())
            {
                Leftovers.DeleteSockets(process.Id);
            }
        }

        if (!await WaitAsync(console, DrainTimeout, CancellationToken.None).ConfigureAwait(false) && !OperatingSystem.IsWindows())
        {
            Array.ForEach([standardOutput, standardError], Leftovers.KeepReading);
        }

        return hasResult ? _result!.Value.Reason
            : hasExited ? $"the PowerShell process of the attempt ended with exit code {process.ExitCode}"
                + (_crash.Cause is { } cause ? $": {cause}" : "")
            : cancellationToken.IsCancellationRequested ? ScriptAttempt.Stopped
            : "the PowerShell process of the attempt does not respond";
    }

    private TimeSpan FindNotice() => Job?.StopNotice ?? ProcessTree.Notice;

    private void ResumeTimer() => Interlocked.Exchange(ref _pausedTimer, null)?.Resume();

    /// <summary>Completes after the last report, and fails if the pipe ends before it.</summary>
    private async Task ExchangeAsync(NamedPipeServerStream pipe, CancellationToken unconnected)
    {
        await pipe.WaitForConnectionAsync(unconnected).ConfigureAwait(false);
        await RunOnThread(() =>
        {
            pipe.Write(launcher.CreateRequest(attempt.Message));
            var reader = new BinaryReader(new BufferedStream(pipe));
            while (_result is not { Kind: ReportKind.Ended })
            {
                Apply((ReportKind)reader.ReadByte(), reader.ReadOptional(), reader.ReadOptional());
            }
        }).ConfigureAwait(false);
    }

    private void Apply(ReportKind kind, string? text, string? detail)
    {
        lock (_gate)
        {
            switch (kind)
            {
                case var _ when _hasEnded:
                    throw new OperationCanceledException();
                case ReportKind.Started:
                    attempt.UsesPrograms = false;
                    ResumeTimer();
                    _started.SetResult();
                    break;
                case ReportKind.Output or ReportKind.Warning:
                    (kind == ReportKind.Output ? output : warnings).Add(attempt.Message, text!, detail!);
                    break;
                case ReportKind.Print:
                    Job!.Print(text);
                    break;
                case ReportKind.Progress:
                    Job!.SetProgress(text);
                    break;
                case ReportKind.KeptText:
                    attempt.Kept!.AddText(text!);
                    break;
                case ReportKind.KeptRecord:
                    attempt.Kept!.AddRecord(text!);
                    break;
                case ReportKind.Postponement:
                    Job!.Postpone(TimeSpan.Parse(text!, CultureInfo.InvariantCulture));
                    break;
                case ReportKind.PermanentError:
                    Job!.FailPermanently(text!);
                    break;
                case ReportKind.SkippedCommand:
                    attempt.SkippedCommand = text;
                    break;
                default:
                    (_result, attempt.Detail) = ((kind, text), detail!);
                    break;
            }
        }
    }

    /// <summary>
    /// Adds what bypasses PowerShell's streams to the output, such as the cause of a crash. After the attempt it discards the text, so
    /// that a program that was left running does not block.
    /// </summary>
    private void Copy(StreamReader stream, CrashText? crash)
    {
        using StreamReader owned = stream;
        var console = new AttemptOutput(attempt, new HandlerHost((_, _) => { }), output, warnings);
        char[] chunk = new char[ConsoleChunkChars];
        for (int count; (count = stream.Read(chunk)) > 0;)
        {
            crash?.Add(chunk.AsSpan(0, count));
            lock (_gate)
            {
                string[] lines =
                    _hasEnded ? [""] : new string(chunk, 0, count).Replace("\r\n", "\n", StringComparison.Ordinal).Split('\n');
                for (int index = 0; index < lines.Length - (lines[^1].Length == 0 ? 1 : 0); index++)
                {
                    console.WriteHost(lines[index], endsLine: index < lines.Length - 1);
                }
            }
        }
    }
}
