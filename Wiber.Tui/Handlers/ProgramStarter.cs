using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using System.Text;
using Wiber.Client.Processes;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Handlers;

/// <summary>
/// Starts a program whose standard input is complete before it runs. If the input were streamed and this process were killed halfway,
/// the program would see an ordinary end of file and process a truncated payload. <see cref="GatedInput"/> is the exception.
/// <para>
/// <see cref="Process"/> cannot redirect from a handle, so the program inherits one: this process replaces its own standard input for
/// the duration of the start.
/// </para>
/// </summary>
internal static partial class ProgramStarter
{
    private const int StandardInputWindows = -10;

    /// <summary>Every system's pipes hold this much.</summary>
    private const int PipeBytesMin = 4_096;

    public static readonly Lock Gate = new();

    /// <summary>The original standard input. Null if the process was started without one: descriptor 0 is then the runtime's.</summary>
    private static readonly nint? Original =
        OperatingSystem.IsWindows() ? GetStdHandle(StandardInputWindows)
        : StandardDescriptor.IsGiven(StandardDescriptor.Input) ? UnixPipe.Dup(StandardDescriptor.Input)
        : null;

    public static bool SharesProcessGroup(bool usesTerminal) => !OperatingSystem.IsWindows() && (usesTerminal || !SessionStarter.IsNeeded);

    /// <summary>Returns the encoding of a new console on Windows.</summary>
    public static Encoding GetConsoleEncoding() => CodePagesEncodingProvider.Instance.GetEncoding(GetOEMCP()) ?? Encoding.UTF8;

    /// <summary>
    /// For a Unix process without a standard input: executes the same command line again, with /dev/null as its input. Returns
    /// only if that fails.
    /// </summary>
    public static void RestartWithEmptyInput()
    {
        if (Environment.ProcessPath is not { } program)
        {
            return;
        }

        // The first argument is the assembly, which only the dotnet host needs.
        bool isHosted = Path.GetFileName(program) == "dotnet";
        string?[] arguments = [program, .. Environment.GetCommandLineArgs().Skip(isHosted ? 0 : 1), null];
        using SafeHandle empty = File.OpenHandle("/dev/null");
        SetStandardInput(empty.DangerousGetHandle());
        _ = Execute(program, arguments);
    }

    /// <param name="start">The program.</param>
    /// <param name="openInput">Opens its standard input.</param>
    /// <param name="usesTerminal">Whether the program may prompt on a Unix terminal, and therefore also receives its Ctrl+C.</param>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    /// <exception cref="IOException">The input cannot be stored.</exception>
    /// <exception cref="UnauthorizedAccessException">The input needs a temporary file, which cannot be created.</exception>
    public static SupervisedProcess Start(ProcessStartInfo start, Func<SafeHandle> openInput, bool usesTerminal)
    {
        if (OperatingSystem.IsWindows())
        {
            // A new console has the system's code page, whereas Process would decode with that of the worker's.
            start.StandardErrorEncoding = GetConsoleEncoding();
            start.StandardOutputEncoding = start.RedirectStandardOutput ? start.StandardErrorEncoding : null;
        }
        else if (!SharesProcessGroup(usesTerminal))
        {
            lock (Gate)
            {
                using SafeHandle input = openInput();
                return SupervisedProcess.StartInSession(start, input);
            }
        }

        return WithInput(openInput, () => SupervisedProcess.Start(start));
    }

    /// <summary>Starts a process while this one has another standard input, which the new process inherits.</summary>
    public static T WithInput<T>(Func<SafeHandle> openInput, Func<T> start)
    {
        if (Original is not { } original)
        {
            throw new IOException(
                "cannot pass the message to the program, because wiber was started with its standard input closed; "
                + "add < /dev/null to the wiber command");
        }

        lock (Gate)
        {
            using SafeHandle filled = openInput();
            SetStandardInput(filled.DangerousGetHandle());
            try
            {
                return start();
            }
            finally
            {
                SetStandardInput(original);
            }
        }
    }

    /// <summary>Returns a handle from which the whole input can be read. Hold <see cref="Gate"/>.</summary>
    public static SafeHandle Fill(byte[] input) => FillPipe(input) ?? FillFile(input);

    /// <summary>Returns the read end of a pipe that holds the whole input, or null if no pipe is large enough.</summary>
    private static SafeHandle? FillPipe(byte[] input)
    {
        if (input.Length > (OperatingSystem.IsLinux() ? UnixPipe.BytesMaxLinux : PipeBytesMin))
        {
            return null;
        }

        // On Unix, dup2 makes the descriptor inheritable.
        HandleInheritability inheritability = OperatingSystem.IsWindows() ? HandleInheritability.Inheritable : HandleInheritability.None;
        using var pipe = new AnonymousPipeServerStream(PipeDirection.Out, inheritability, Math.Max(input.Length, PipeBytesMin));
        if (OperatingSystem.IsLinux() && pipe.OutBufferSize < input.Length)
        {
            pipe.DisposeLocalCopyOfClientHandle();
            return null;
        }

        pipe.Write(input);
        return pipe.ClientSafePipeHandle;
    }

    /// <summary>Returns a temporary file that holds the input, and disappears when its last handle is closed.</summary>
    private static SafeHandle FillFile(byte[] input)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllBytes(path, input);
            FileShare share = FileShare.Read | FileShare.Delete | (OperatingSystem.IsWindows() ? FileShare.Inheritable : 0);
            return File.OpenHandle(path, FileMode.Open, FileAccess.Read, share);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static void SetStandardInput(nint handle)
    {
        if (OperatingSystem.IsWindows() ? !SetStdHandle(StandardInputWindows, handle) : Dup2((int)handle, StandardDescriptor.Input) < 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string program, string?[] arguments);

    [LibraryImport("kernel32")]
    private static partial int GetOEMCP();

    [LibraryImport("libc", EntryPoint = "dup2", SetLastError = true)]
    private static partial int Dup2(int from, int to);

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int stream);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetStdHandle(int stream, nint handle);
}
