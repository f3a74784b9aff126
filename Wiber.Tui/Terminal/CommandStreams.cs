using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Processes;
using Wiber.Platform.Text;

namespace Wiber.Tui.Terminal;

/// <summary>What a verb reads from and writes to: the process's standard streams, or a test's.</summary>
internal sealed record CommandStreams
{
    private const int OutputBufferBytes = 32 * 1024;
    private const int DefaultWidth = 80;

    /// <summary>EPIPE.</summary>
    private const int BrokenPipeUnix = 32;

    /// <summary>ERROR_BROKEN_PIPE, and ERROR_NO_DATA while the reader is on its way out.</summary>
    private const int BrokenPipeWindows = 109;
    private const int NoDataWindows = 232;

    /// <summary>Standard input as bytes.</summary>
    public required Stream Input { get; init; }

    /// <summary>Results. Buffered: whoever may pause flushes. May be used by several threads.</summary>
    public required TextWriter Output { get; init; }

    /// <summary>The stream that <see cref="Output"/> writes to, for binary results. Flush <see cref="Output"/> first.</summary>
    public Stream BinaryOutput { get; init; } = Stream.Null;

    /// <summary>Returns the terminal's width. Call it only if <see cref="IsOutputTerminal"/>.</summary>
    public Func<int> MeasureWidth { get; init; } = () => DefaultWidth;

    /// <summary>Everything that is not a result.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>True if nothing is piped in.</summary>
    public bool IsInputTerminal { get; init; }

    /// <summary>True if results go to a terminal, which must not be steered by what a message holds.</summary>
    public bool IsOutputTerminal { get; init; }

    /// <summary>True if results go to the process's standard output, and that is a pipe or a socket.</summary>
    public bool IsOutputPipe { get; init; }

    /// <summary>True if results go nowhere, for the process was started without standard output.</summary>
    public bool IsOutputClosed { get; init; }

    /// <summary>True if what is not a result goes to a terminal, on which a line can be written over.</summary>
    public bool IsErrorTerminal { get; init; }

    /// <summary>True if results may be coloured: on a terminal and without NO_COLOR.</summary>
    public bool UsesColor { get; init; }

    /// <summary>The streams of this process.</summary>
    public static CommandStreams OfProcess()
    {
        StandardText.UseUnicode();
        bool isTerminal = !Console.IsOutputRedirected;
        if (!StandardDescriptor.IsGiven(StandardDescriptor.Error))
        {
            Console.SetError(TextWriter.Null);
        }

        Stream output = OpenOutput();
        return new CommandStreams
        {
            Input = StandardDescriptor.IsGiven(StandardDescriptor.Input) ? Console.OpenStandardInput() : new ClosedInput(),
            Output = TextWriter.Synchronized(
                new StreamWriter(output, FindEncoding(isTerminal), OutputBufferBytes) { NewLine = "\n" }),
            BinaryOutput = output,
            MeasureWidth = () => Console.WindowWidth is > 0 and var width ? width : DefaultWidth,
            Error = Console.Error,
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = isTerminal,
            IsOutputPipe = output is FileStream pipe && StandardPipe.IsPipe(pipe.SafeFileHandle),
            IsOutputClosed = !StandardDescriptor.IsGiven(StandardDescriptor.Output),
            IsErrorTerminal = !Console.IsErrorRedirected,
            UsesColor = isTerminal && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"))
                && (!OperatingSystem.IsWindows() || WindowsConsole.TryUseEscapes()),
        };
    }

    /// <summary>True if a write failed because nobody reads the output any more.</summary>
    public static bool IsBrokenPipe(IOException error) => OperatingSystem.IsWindows()
        ? (error.HResult & 0xFFFF) is BrokenPipeWindows or NoDataWindows
        : (error.HResult & 0xFFFF) == BrokenPipeUnix;

    /// <summary>Escapes the streams that are terminals. Redirected output stays exact.</summary>
    public CommandStreams ProtectTerminals() => this with
    {
        Output = IsOutputTerminal ? new TerminalWriter(Output) : Output,
        Error = IsErrorTerminal ? new TerminalWriter(Error) : Error,
    };

    /// <summary>Consoles of Windows get what <see cref="StandardText.UseUnicode"/> says, which has no mark at its beginning.</summary>
    private static Encoding FindEncoding(bool isTerminal) => isTerminal && OperatingSystem.IsWindows()
        ? new UnicodeEncoding(bigEndian: false, byteOrderMark: false)
        : new UTF8Encoding(false);

    /// <summary>
    /// The framework's console stream swallows writes to a pipe whose reader is gone, so <c>receive --follow | head</c> would
    /// never end. A plain stream reports it; but on a file it would ignore the position that other processes share.
    /// </summary>
    private static Stream OpenOutput()
    {
        if (!StandardDescriptor.IsGiven(StandardDescriptor.Output))
        {
            return Stream.Null;
        }

        if (!Console.IsOutputRedirected)
        {
            return Console.OpenStandardOutput();
        }

        SafeFileHandle output = OperatingSystem.IsWindows() ? WindowsConsole.Output : new SafeFileHandle(1, ownsHandle: false);
        if (output.IsInvalid)
        {
            return Stream.Null;
        }

        var pipe = new FileStream(output, FileAccess.Write, bufferSize: 0);
        return pipe.CanSeek ? Console.OpenStandardOutput() : pipe;
    }

    /// <summary>Standard input of a process that was started without one.</summary>
    private sealed class ClosedInput : MemoryStream
    {
        /// <summary>All other ways of reading lead here.</summary>
        public override int Read(byte[] buffer, int offset, int count) =>
            throw new IOException("standard input is closed; specify TEXT or --file, or pipe the messages to the command");
    }
}

/// <summary>
/// Turns Ctrl+C, and what else asks a process to end, into a cancelled token, so that a verb can stop what it started. The
/// process ends when its verb has ended; every verb bounds how long that takes.
/// </summary>
internal sealed class Interrupt : IDisposable
{
    private readonly CancellationTokenSource _source = new();
    private readonly PosixSignalRegistration[] _registrations;

    public Interrupt() => _registrations =
    [
        PosixSignalRegistration.Create(PosixSignal.SIGINT, Cancel),
        PosixSignalRegistration.Create(PosixSignal.SIGTERM, Cancel),
        PosixSignalRegistration.Create(PosixSignal.SIGHUP, Cancel),
    ];

    public CancellationToken Token => _source.Token;

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations)
        {
            registration.Dispose();
        }

        _source.Dispose();
    }

    private void Cancel(PosixSignalContext context)
    {
        context.Cancel = true;
        _source.Cancel();
    }
}
