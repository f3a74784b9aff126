using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Processes;
using Wiber.Client.Text;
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
/// <param name="error">Gets what the program writes to its standard error.</param>
/// <param name="answers">Whether what it writes to its standard output is kept, and not shown.</param>
/// <param name="interrupt">Signals the start of a shutdown, during which a failure is not counted.</param>
internal sealed class MessageProgram(
    IReadOnlyList<string> command, string group, bool takesJson, TextWriter error, bool answers, CancellationToken interrupt)
{
    /// <summary>How long to wait for what it wrote last; what it started may hold its standard error open.</summary>
    private static readonly TimeSpan ErrorPatience = TimeSpan.FromSeconds(1);

    /// <summary>How long a signal that ended the program may take to reach this process too.</summary>
    private static readonly TimeSpan SignalDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether the program stays on the worker's terminal, where it can prompt but also receives Ctrl+C.</summary>
    public bool UsesTerminal { get; init; }

    /// <summary>Whether the standard output is stored as the job's output instead of being shown.</summary>
    public bool KeepsOutput { get; init; }

    /// <summary>Detects a signal to the worker's process group; null if the programs are not in that group.</summary>
    public SignalSentinel? Signals { get; init; }

    /// <summary>Handles a message; gives what the program wrote to its standard output, if that is kept.</summary>
    /// <exception cref="MessageFailedException">It failed.</exception>
    /// <exception cref="CommandException">The program cannot be started, which is no fault of the message.</exception>
    /// <exception cref="OperationCanceledException">It was ended before it was done.</exception>
    public async Task<ReadOnlyMemory<byte>> RunAsync(Message message, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var postponement = new PostponeFile();
        int mark = Signals?.Mark() ?? 0;
        byte[] input = takesJson ? Encoding.UTF8.GetBytes(JsonLine.Of(message) + "\n") : message.GetBytes();
        List<int> gates = PowerShellPrompts.MayStartPowerShell(command) ? SuspendLines.Find(input) : [];
        using GatedInput? gated = gates.Count > 0 && !PowerShellPrompts.IsPowerShell(command[0]) ? new GatedInput(input, gates) : null;
        DateTime started = DateTime.UtcNow;
        using RunningProgram program = Start(message, postponement, () => gated?.Open() ?? ProgramStarter.Fill(input), gates.Count > 0);
        var lastWords = new LastText();
        Task listening = ListenAsync(program.Error, lastWords);
        var output = new CapturedOutput(program.Output);
        if (gated is not null
            && !await gated.FeedAsync(program.Exit, () => !PowerShellPrompts.ArePossibleUnder(program.Id, started), cancellationToken))
        {
            await program.StopAsync(() => TimeSpan.Zero);
            throw new MessageFailedException(PowerShellPrompts.Reason);
        }

        await ((Task)program.Exit).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isStopped = !program.Exit.IsCompleted;
        if (isStopped)
        {
            await program.StopAsync(() => message.Job?.StopNotice ?? ProcessTree.Notice);
        }

        int exitCode = await program.Exit;
        await Task.WhenAny(Task.WhenAll(listening, output.Reading), Task.Delay(ErrorPatience, CancellationToken.None));

        // Many programs exit with 0 after SIGINT or SIGTERM, without having finished their work.
        bool isSignaled = Signals?.WasSignaledSince(mark) == true;
        if (exitCode == 0 && !isStopped && !isSignaled)
        {
            postponement.Apply(message);
            byte[] reply = answers ? output.ToReply() : [];
            if (KeepsOutput && message.Job is { Postponement: null } job)
            {
                output.Keep(job);
            }

            return reply;
        }

        if ((isSignaled || IsInterrupted(exitCode)) && !isStopped)
        {
            // A service manager may signal both processes. A shutdown must not count as a failed attempt.
            await Task.Delay(SignalDelay, interrupt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        string words = lastWords.ToString().Trim();
        throw cancellationToken.IsCancellationRequested
            ? AttemptError.WithDetail(new OperationCanceledException(cancellationToken), words)
            : interrupt.IsCancellationRequested ? new AttemptInterruptedException()
            : exitCode == 0 ? new MessageFailedException("a signal may have interrupted the program")
            : new MessageFailedException(words.Length > 0 ? $"exit code {exitCode}: {words}" : $"exit code {exitCode}");
    }

    /// <summary>SIGHUP, SIGINT, SIGTERM, or STATUS_CONTROL_C_EXIT.</summary>
    private static bool IsInterrupted(int exitCode) => exitCode is 129 or 130 or 143 or unchecked((int)0xC000013A);

    private RunningProgram Start(Message message, PostponeFile postponement, Func<SafeHandle> openInput, bool couldSuspend)
    {
        var start = new ProcessStartInfo(command[0], couldSuspend ? PowerShellPrompts.Disable(command) : command.Skip(1))
        {
            RedirectStandardError = true,
            RedirectStandardOutput = answers || KeepsOutput,
        };
        MessageEnvironment.Set(start.Environment, message, group);
        start.Environment[PostponeFile.Variable] = postponement.Location;
        try
        {
            return RunningProgram.Start(start, openInput, UsesTerminal);
        }
        catch (Exception fault) when (fault is Win32Exception or IOException or UnauthorizedAccessException)
        {
            string hint = fault is Win32Exception && command[0].EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
                ? $"; specify its interpreter first, as in: pwsh -NonInteractive -File {command[0]}"
                : "";
            throw new CommandException(ExitCode.Usage, $"cannot start {command[0]}: {fault.Message}{hint}");
        }
    }

    private async Task ListenAsync(StreamReader source, LastText lastWords)
    {
        using StreamReader owned = source;
        char[] buffer = new char[4_096];
        try
        {
            while (await source.ReadAsync(buffer) is > 0 and var count)
            {
                lastWords.Add(buffer.AsSpan(0, count));
                await error.WriteAsync(buffer.AsMemory(0, count));
                await error.FlushAsync();
            }
        }
        catch (Exception fault) when (fault is IOException or ObjectDisposedException)
        {
            // Nobody reads our own standard error any more, or the program is gone.
        }
    }
}
