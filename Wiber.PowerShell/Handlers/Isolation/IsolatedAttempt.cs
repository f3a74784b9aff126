using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.IO.Pipes;
using System.Management.Automation;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Runs an attempt in a new process, and applies the reports of its <see cref="IsolatedSession"/>.</summary>
internal sealed class IsolatedAttempt(IsolatedLauncher launcher, ScriptAttempt attempt, HandlerLog output, HandlerLog warnings)
{
    /// <summary>On Windows, a synchronous handle cannot read and write at once.</summary>
    public const PipeOptions DuplexOptions = PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly;

    private const int ErrorStartCharsMax = 400;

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

    /// <summary>.NET writes the cause of a crash before a stack trace, which displaces it from the end of the output.</summary>
    private volatile string _errorStart = "";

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

        // Until it has its own session, the process receives the terminal's signals as a program does.
        attempt.UsesPrograms = true;
        (_pausedTimer = attempt.Message?.Stored.Timer)?.Pause();
        try
        {
            using var pipe = new NamedPipeServerStream(name, PipeDirection.InOut, 1, PipeTransmissionMode.Byte, DuplexOptions);
            using SupervisedProcess process = Start(launcher.CreateStart(name));
            attempt.Outcome.SetResult(await SuperviseAsync(process, pipe, cancellationToken).ConfigureAwait(false));
        }
        finally
        {
            lock (_gate)
            {
                _hasEnded = true;
            }

            ResumeTimer();
        }
    }

    private static SupervisedProcess Start(ProcessStartInfo start)
    {
        try
        {
            return SupervisedProcess.Start(start);
        }
        catch (Win32Exception error)
        {
            throw new CommandException(NotStarted, $"the handler cannot start PowerShell: {error.Message}", start.FileName, error);
        }
    }

    /// <summary>Deletes the Unix sockets of .NET and PowerShell, which only a graceful exit removes.</summary>
    private static void DeleteSockets(int pid)
    {
        string[] patterns = [$"clr-debug-pipe-{pid}-*", $"dotnet-diagnostic-{pid}-*", $"CoreFxPipe_PSHost.*.{pid}.*"];
        try
        {
            Array.ForEach([.. patterns.SelectMany(pattern => Directory.GetFiles(Path.GetTempPath(), pattern))], File.Delete);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // An earlier process of another user had the same ID.
        }
    }

    /// <returns>Whether the task has completed.</returns>
    private static async Task<bool> WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        await task.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    /// <returns>Null if the attempt succeeded, otherwise the reason.</returns>
    private async Task<string?> SuperviseAsync(SupervisedProcess process, NamedPipeServerStream pipe, CancellationToken cancellationToken)
    {
        OutputPipe[] streams = [Copy(process.Output!, isError: false), Copy(process.Error, isError: true)];
        Task exited = process.Exit;
        using var unconnected = new CancellationTokenSource();
        Task reports = ExchangeAsync(pipe, unconnected.Token);
        Task responded = Task.WhenAny(_started.Task, reports, exited);
        bool isResponding = await WaitAsync(responded, StartTimeout, cancellationToken).ConfigureAwait(false);

        // A process that has connected and exited may have left reports in the pipe, so this ends only the wait for a connection.
        await unconnected.CancelAsync().ConfigureAwait(false);
        if (isResponding && !await WaitAsync(reports, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))
        {
            byte[] request = BitConverter.GetBytes(FindNotice().Ticks);
            _ = OwnThread.Run(() => pipe.Write(request));
            await WaitAsync(reports, FindNotice() + ScriptRunner.StopTimeout, CancellationToken.None).ConfigureAwait(false);
        }

        bool hasExited = isResponding && await WaitAsync(exited, ExitTimeout, cancellationToken).ConfigureAwait(false);
        int? exitCode = hasExited ? await process.Exit.ConfigureAwait(false) : null;
        bool hasResult = _result is { Kind: ReportKind.Ended }
            || (_result is not null && exitCode == 0 && !cancellationToken.IsCancellationRequested);
        if (!hasResult || !hasExited)
        {
            await process.StopAsync(FindNotice).ConfigureAwait(false);
            await process.KillOrphansAsync().ConfigureAwait(false);
            if (await WaitAsync(exited, ExitTimeout, CancellationToken.None).ConfigureAwait(false) && !OperatingSystem.IsWindows())
            {
                DeleteSockets(process.Id);
            }
        }

        await WaitAsync(Task.WhenAll(streams.Select(stream => stream.Reading)), DrainTimeout, CancellationToken.None).ConfigureAwait(false);
        Array.ForEach(streams, stream => stream.HandOver(isShown: false));
        if (hasResult)
        {
            return _result!.Value.Reason;
        }

        if (exitCode is not { } code)
        {
            return cancellationToken.IsCancellationRequested ? ScriptAttempt.Stopped : "the PowerShell process of the attempt does not respond";
        }

        string error = _errorStart.Trim();
        return error.Length > 0 ? JobError.OfProgram(code, error) : $"the PowerShell process of the attempt ended with exit code {code}";
    }

    private TimeSpan FindNotice() => Job?.StopNotice ?? ProcessTree.Notice;

    private void ResumeTimer() => Interlocked.Exchange(ref _pausedTimer, null)?.Resume();

    /// <summary>Completes after the last report, and fails if the pipe ends before it.</summary>
    private async Task ExchangeAsync(NamedPipeServerStream pipe, CancellationToken unconnected)
    {
        await pipe.WaitForConnectionAsync(unconnected).ConfigureAwait(false);
        await OwnThread.Run(() =>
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
    private OutputPipe Copy(StreamReader stream, bool isError)
    {
        var console = new AttemptOutput(attempt, new HandlerHost((_, _) => { }), output, warnings);
        return new OutputPipe(stream, (_, chunk) =>
        {
            string text = chunk.ToString().Replace("\r\n", "\n", StringComparison.Ordinal);
            if (isError && _errorStart.Length < ErrorStartCharsMax)
            {
                _errorStart = JobError.TakeStart(_errorStart + text, ErrorStartCharsMax);
            }

            lock (_gate)
            {
                string[] lines = _hasEnded ? [""] : text.Split('\n');
                for (int index = 0; index < lines.Length - (lines[^1].Length == 0 ? 1 : 0); index++)
                {
                    console.WriteHost(lines[index], endsLine: index < lines.Length - 1);
                }
            }
        });
    }
}
