using System.IO.Pipes;
using Wiber.Admin.Processes;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Jobs;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>
/// The inside of an isolated process. It runs the initialization and one attempt in an ordinary <see cref="HandlerRunspace"/>, so
/// both kinds of handlers have the same rules, and reports everything to its <see cref="IsolatedAttempt"/> at once.
/// </summary>
internal sealed class IsolatedSession : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly NamedPipeClientStream _pipe;
    private readonly BinaryReader _reader;
    private volatile ScriptAttempt? _running;

    private IsolatedSession(string pipeName)
    {
        _pipe = new NamedPipeClientStream(".", pipeName, PipeDirection.InOut, IsolatedAttempt.DuplexOptions);
        _pipe.Connect(IsolatedAttempt.StartTimeout);
        _reader = new BinaryReader(_pipe);
        if (!OperatingSystem.IsWindows())
        {
            // A killed worker would leave the socket's file.
            File.Delete(pipeName);
        }
    }

    /// <summary>Runs the attempt, and ends the process.</summary>
    public static void Run(string pipeName)
    {
        ProcessGroup.Create();
        ChildProcesses.IsGuarded = true;
        using var session = new IsolatedSession(pipeName);
        session.Serve();
    }

    public void Dispose()
    {
        _reader.Dispose();
        _pipe.Dispose();
        _stopping.Dispose();
    }

    private void Serve()
    {
        // PowerShell decodes the output of programs with the console's encoding, and on Windows this process has a new console.
        (Console.InputEncoding, Console.OutputEncoding) = (_reader.ReadEncoding(), _reader.ReadEncoding());
        byte[] encodedSource = _reader.ReadBytes();
        var template = new RunspaceTemplate(_reader);
        bool asJson = _reader.ReadBoolean();
        WiberMessage? message = _reader.ReadBoolean() ? IsolatedJob.ReadMessage(_reader, asJson, Report) : null;
        new Thread(() => WatchWorker(message?.Stored.Job as IsolatedJob)) { IsBackground = true }.Start();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => ReportExit();

        using var runner = new ScriptRunner(() =>
        {
            Environment.CurrentDirectory = template.Folder;
            var runspace = new HandlerRunspace(
                template,
                () => new HandlerSource(new BinaryReader(new MemoryStream(encodedSource))),
                new HandlerLog((text, prefix) => Report(ReportKind.Output, text, prefix)),
                new HandlerLog((text, prefix) => Report(ReportKind.Warning, text, prefix)));
            Report(ReportKind.Started);
            return runspace;
        });
        var attempt = new ScriptAttempt(input: null, _stopping.Token);
        string? reason = RunToEnd(runner, attempt);
        if (message is not null && reason is not null)
        {
            reason = runner.IsOpen ? HandlerScript.DescribeInitialization(reason) : reason;
        }
        else if (message is not null)
        {
            // A finally block may need a program of the initialization, such as a tunnel.
            int[] earlier = attempt.UsesPrograms ? ProcessGroup.FindPrograms() : [];
            _running = attempt = new ScriptAttempt(message, _stopping.Token)
            {
                FindPrograms = () => [.. ProcessGroup.FindPrograms().Except(earlier)],
                Kept = message.Stored.Job is { KeepsOutput: true }
                    ? new KeptOutput
                    {
                        OnText = text => Report(ReportKind.KeptText, text),
                        OnRecord = record => Report(ReportKind.KeptRecord, record),
                    }
                    : null,
            };
            reason = RunToEnd(runner, attempt);
            _running = null;
        }

        Report(ReportKind.SkippedCommand, attempt.SkippedCommand);
        Report(ReportKind.Ended, reason, attempt.Detail);
        if (_stopping.IsCancellationRequested)
        {
            // The worker finds the remaining programs as descendants of this process, and stops them with it.
            Thread.Sleep(Timeout.Infinite);
        }

        runner.Dispose();
        runner.Closed.Wait(CancellationToken.None);

        // The script may have left foreground threads.
        Environment.Exit(0);
    }

    private string? RunToEnd(ScriptRunner runner, ScriptAttempt attempt)
    {
        runner.RunOrStopAsync(attempt, _stopping.Token).GetAwaiter().GetResult();
        Task<string?> outcome = attempt.Outcome.Task;
        return !outcome.IsCompleted ? ScriptAttempt.Stopped
            : outcome.Exception?.InnerException is { } error ? MessageFailedException.ReasonOf(error)
            : outcome.GetAwaiter().GetResult();
    }

    /// <summary>Scripts for Task Scheduler often end with [Environment]::Exit. In a block, it skips the rest of the job.</summary>
    private void ReportExit()
    {
        if (_running is { } attempt)
        {
            string? reason = attempt.IsFile ? attempt.FindWrittenError() : "the PowerShell process exited before the script block ended";
            Report(ReportKind.Exiting, reason, attempt.Detail);
        }
    }

    /// <summary>The worker sends only a request to stop. It closes the pipe after this process has exited, unless it is killed.</summary>
    private void WatchWorker(IsolatedJob? job)
    {
        try
        {
            var notice = TimeSpan.FromTicks(_reader.ReadInt64());
            job?.StopNotice = notice;
            _ = _stopping.CancelAsync();
            _ = _pipe.ReadByte();
        }
        catch (IOException)
        {
            // The worker is gone.
        }

        ProcessGroup.KillOwn();
    }

    private void Report(ReportKind kind, string? text = null, string? detail = null)
    {
        byte[] frame = Frames.Encode(writer =>
        {
            writer.Write((byte)kind);
            writer.WriteOptional(text);
            writer.WriteOptional(detail);
        });
        try
        {
            lock (_reader)
            {
                _pipe.Write(frame);
            }
        }
        catch (IOException)
        {
            ProcessGroup.KillOwn();
        }
    }
}
