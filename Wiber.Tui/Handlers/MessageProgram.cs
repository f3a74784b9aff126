using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;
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
/// <param name="interrupt">Signals Ctrl+C, which gives the program time to finish. Any other cancellation kills it at once.</param>
internal sealed class MessageProgram(
    IReadOnlyList<string> command, string group, bool takesJson, TextWriter error, bool answers, CancellationToken interrupt)
{
    /// <summary>How long it may go on with its message when it is to end. Ctrl+C reaches it too, by the terminal.</summary>
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(10);

    /// <summary>How long to wait for what it wrote last; what it started may hold its standard error open.</summary>
    private static readonly TimeSpan ErrorPatience = TimeSpan.FromSeconds(1);

    /// <summary>How long a signal that ended the program may take to reach this process too.</summary>
    private static readonly TimeSpan SignalDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Handles a message; gives what the program wrote to its standard output, if that is kept.</summary>
    /// <exception cref="MessageFailedException">It failed.</exception>
    /// <exception cref="CommandException">The program cannot be started, which is no fault of the message.</exception>
    /// <exception cref="OperationCanceledException">It was ended before it was done.</exception>
    public async Task<ReadOnlyMemory<byte>> RunAsync(Message message, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using Process process = Start(message);
        var lastWords = new LastText();
        Task listening = ListenAsync(process.StandardError, lastWords);
        Task<byte[]> answering = answers ? ReadAsync(process.StandardOutput.BaseStream) : Task.FromResult<byte[]>([]);
        try
        {
            await process.WaitForExitAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            await EndAsync(process);
        }

        await Task.WhenAny(Task.WhenAll(listening, answering), Task.Delay(ErrorPatience, CancellationToken.None));
        if (process.ExitCode == 0)
        {
            return !answering.IsCompletedSuccessfully
                ? throw new MessageFailedException(
                    "cannot read the reply: the program exited, but its standard output is still open, "
                    + "probably in a child process; redirect that process's output, or wait for it")
                : answering.Result.Length > MessageBatchLimits.PayloadBytesMax
                ? throw new MessageFailedException(
                    $"the program's standard output exceeds the maximum reply size of {MessageBatchLimits.PayloadBytesMax} bytes"
                    + "; write a smaller reply")
                : answering.Result;
        }

        if (IsInterrupted(process.ExitCode))
        {
            // Ctrl+C and service managers signal both processes. A shutdown must not count as a failed attempt.
            await Task.Delay(SignalDelay, cancellationToken);
        }

        cancellationToken.ThrowIfCancellationRequested();
        string words = lastWords.ToString().Trim();
        throw new MessageFailedException(words.Length > 0 ? $"exit code {process.ExitCode}: {words}" : $"exit code {process.ExitCode}");
    }

    /// <summary>SIGHUP, SIGINT, SIGTERM, or STATUS_CONTROL_C_EXIT.</summary>
    private static bool IsInterrupted(int exitCode) => exitCode is 129 or 130 or 143 or unchecked((int)0xC000013A);

    /// <summary>Reads to the end, and keeps a little more than a message may have.</summary>
    private static async Task<byte[]> ReadAsync(Stream output)
    {
        byte[] buffer = new byte[16 * 1024];
        using var kept = new MemoryStream();
        while (await output.ReadAsync(buffer) is > 0 and var count)
        {
            if (kept.Length <= MessageBatchLimits.PayloadBytesMax)
            {
                kept.Write(buffer, 0, count);
            }
        }

        return kept.ToArray();
    }

    private async Task EndAsync(Process process)
    {
        using var patience = new CancellationTokenSource(interrupt.IsCancellationRequested ? EndPatience : TimeSpan.Zero);
        try
        {
            await process.WaitForExitAsync(patience.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }

    private Process Start(Message message)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardError = true,
            RedirectStandardOutput = answers,
        };
        MessageEnvironment.Set(start.Environment, message, group);
        byte[] input = takesJson ? Encoding.UTF8.GetBytes(JsonLine.Of(message) + "\n") : message.GetBytes();
        try
        {
            return ProgramStarter.Start(start, input);
        }
        catch (Exception fault) when (fault is Win32Exception or IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.Usage, $"cannot start {command[0]}: {fault.Message}");
        }
    }

    private async Task ListenAsync(StreamReader source, LastText lastWords)
    {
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

/// <summary>Keeps the end of a text, for several threads.</summary>
internal sealed class LastText
{
    private const int CharsMax = 2_000;

    private readonly Lock _gate = new();
    private readonly StringBuilder _text = new();

    public void Add(ReadOnlySpan<char> more)
    {
        lock (_gate)
        {
            _text.Append(more);
            int excess = _text.Length - CharsMax;
            if (excess > 0)
            {
                // Not from the middle of a character.
                _text.Remove(0, char.IsLowSurrogate(_text[excess]) ? excess + 1 : excess);
            }
        }
    }

    public override string ToString()
    {
        lock (_gate)
        {
            return _text.ToString();
        }
    }
}
