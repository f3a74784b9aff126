using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Consuming;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Handlers;

/// <summary>
/// A program that handles messages: it is started for each, with the payload on its standard input and the rest in its environment
/// (<see cref="MessageEnvironment"/>). Exit code 0 says that the message is done.
/// </summary>
/// <param name="command">The program and its arguments.</param>
/// <param name="group">The group that it works for.</param>
/// <param name="takesJson">Whether it gets the whole message, as a line of JSON.</param>
/// <param name="streams">Receives its output.</param>
/// <param name="answers">Whether what it writes to its standard output is kept, and not shown.</param>
/// <param name="interrupt">Signals the start of a shutdown, during which a failure is not counted.</param>
internal sealed class MessageProgram(
    IReadOnlyList<string> command, string group, bool takesJson, WorkerStreams streams, bool answers, CancellationToken interrupt)
{
    /// <summary>How long a signal that ended the program may take to reach this process too.</summary>
    private static readonly TimeSpan SignalDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether the program stays on the worker's terminal, where it can prompt but also receives Ctrl+C.</summary>
    public bool UsesTerminal { get; init; }

    /// <summary>Whether the payload is in a private file, and standard input is empty.</summary>
    public bool UsesPayloadFile { get; init; }

    /// <summary>Detects a signal to the worker's process group; null if the programs are not in that group.</summary>
    public SignalSentinel? Signals { get; init; }

    /// <summary>Handles a message; gives what the program wrote to its standard output, if that is kept.</summary>
    /// <exception cref="MessageFailedException">It failed.</exception>
    /// <exception cref="CommandException">The program cannot be started, which is no fault of the message.</exception>
    /// <exception cref="OperationCanceledException">It was ended before it was done.</exception>
    public async Task<ReadOnlyMemory<byte>> RunAsync(Message message, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var files = new AttemptFiles();
        int mark = Signals?.Mark() ?? 0;
        byte[] payload = takesJson ? Encoding.UTF8.GetBytes(JsonLine.Of(message) + "\n") : message.GetBytes();
        List<int> gates = UsesPayloadFile ? [] : SuspendLines.Find(payload);
        using GatedInput? gated = gates.Count > 0 ? new GatedInput(payload, gates) : null;
        DateTime started = DateTime.UtcNow;
        using SupervisedProcess program = Start(message, payload, files, gated);
        var captured = new CapturedOutput();
        bool isShown = !answers && (streams.RelaysOutput(message) || !CapturesOutput(message));
        using var output = new AttemptOutput(program, streams, message.Job, CapturesOutput(message) ? captured : null, isShown);
        if (gated is not null
            && !await gated.FeedAsync(program.Exit, () => !PowerShellPrompts.ArePossibleUnder(program.Id, started), cancellationToken))
        {
            await program.StopAsync(() => TimeSpan.Zero);
            throw new MessageFailedException(PowerShellPrompts.Reason);
        }

        bool isStopped = !await program.WaitOrStopAsync(() => message.Job?.StopNotice ?? ProcessTree.Notice, cancellationToken);
        int exitCode = await program.Exit;
        await output.DrainAsync(cancellationToken);
        if (captured.IsLarge && message.Job is { KeepsOutput: true } job)
        {
            captured.Keep(job, output.IsComplete);
        }

        // After SIGINT or SIGTERM, many programs exit with 0 without having finished their work, or blame the job for the failure.
        bool isSignaled = Signals?.WasSignaledSince(mark) == true;
        if (!isStopped && !isSignaled)
        {
            if (files.ReadFailure() is { } written)
            {
                string reason = written.Length == 0 && exitCode != 0 ? JobError.OfProgram(exitCode, output.ErrorEnd) : written;
                message.FailPermanently(reason);
                throw new MessageFailedException(reason);
            }

            if (exitCode == 0 && output.RelayError is null)
            {
                return Succeed(message, files, captured, output.IsComplete);
            }
        }

        if ((isSignaled || IsInterrupted(exitCode)) && !isStopped)
        {
            // A service manager may signal both processes. A shutdown must not count as a failed attempt.
            await Task.Delay(SignalDelay, interrupt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // The empty detail keeps this source line out of the job's last error.
        throw cancellationToken.IsCancellationRequested ? AttemptError.WithDetail(new OperationCanceledException(cancellationToken), "")
            : interrupt.IsCancellationRequested ? new AttemptInterruptedException()
            : new MessageFailedException(
                exitCode != 0 ? JobError.OfProgram(exitCode, output.ErrorEnd)
                : isSignaled ? "a signal may have interrupted the program"
                : $"cannot write the program's output to the worker's standard output: {output.RelayError}");
    }

    /// <summary>SIGHUP, SIGINT, SIGTERM, or STATUS_CONTROL_C_EXIT.</summary>
    private static bool IsInterrupted(int exitCode) => exitCode is 129 or 130 or 143 or unchecked((int)0xC000013A);

    private bool CapturesOutput(Message message) => answers || message.Job?.KeepsOutput == true;

    private byte[] Succeed(Message message, AttemptFiles files, CapturedOutput captured, bool isComplete)
    {
        if (files.ReadPostponement() is { } delay)
        {
            message.Postpone(delay);
        }

        byte[] reply = answers ? captured.ToReply(isComplete) : [];
        if (message.Job is { KeepsOutput: true, Postponement: null } job)
        {
            captured.Keep(job, isComplete);
        }

        return reply;
    }

    private SupervisedProcess Start(Message message, byte[] payload, AttemptFiles files, GatedInput? gated)
    {
        var start = new ProcessStartInfo(command[0], UsesPayloadFile ? command.Skip(1) : PowerShellPrompts.Disable(command))
        {
            RedirectStandardOutput = CapturesOutput(message) || streams.RelaysOutput(message),
        };
        MessageEnvironment.Set(start.Environment, message, group);
        try
        {
            files.Prepare(start.Environment, UsesPayloadFile ? payload : null);
            return ProgramStarter.Start(start, () => gated?.Open() ?? ProgramStarter.Fill(UsesPayloadFile ? [] : payload), UsesTerminal);
        }
        catch (Exception fault) when (fault is Win32Exception or IOException or UnauthorizedAccessException)
        {
            string hint = fault is Win32Exception && command[0].EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
                ? $"; specify its interpreter first, as in: pwsh -NonInteractive -File {command[0]}"
                : "";
            throw new CommandException(ExitCode.Usage, $"cannot start {command[0]}: {fault.Message}{hint}");
        }
    }
}
