using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Processes;
using Wiber.Client.Consuming;
using Wiber.Tui.Handlers;

namespace Wiber.Tui.Doctor;

/// <summary>Runs a program for each alert, with one line of text or JSON on its standard input.</summary>
internal sealed class ProgramReceiver(string[] command, bool takesJson, WorkerStreams streams)
{
    /// <exception cref="MessageFailedException">The program failed, or cannot be started.</exception>
    public async Task SendAsync(Alert alert, CancellationToken cancellationToken)
    {
        using SupervisedProcess program =
            Start(Encoding.UTF8.GetBytes($"{(takesJson ? WebhookBody.ToJsonLine(alert) : alert.Text)}\n"));
        using var output = new AttemptOutput(program, streams, job: null, captured: null, isShown: true);
        if (!await program.WaitOrStopAsync(() => ProcessTree.Notice, cancellationToken))
        {
            throw new OperationCanceledException(cancellationToken);
        }

        await output.DrainAsync(cancellationToken);
        if (await program.Exit is not 0 and var exitCode)
        {
            throw new MessageFailedException(JobError.OfProgram(exitCode, output.ErrorEnd));
        }
    }

    private SupervisedProcess Start(byte[] input)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1)) { RedirectStandardOutput = true };
        try
        {
            return ProgramStarter.Start(start, () => ProgramStarter.Fill(input), usesTerminal: false);
        }
        catch (Exception error) when (error is Win32Exception or IOException or UnauthorizedAccessException)
        {
            throw new MessageFailedException($"cannot start {command[0]}: {error.Message}");
        }
    }
}
