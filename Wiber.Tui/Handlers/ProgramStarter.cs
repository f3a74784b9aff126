using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Wiber.Admin.Processes;

namespace Wiber.Tui.Handlers;

/// <summary>
/// Starts a program whose standard input is complete before it runs. If the input were streamed and this process were killed halfway,
/// the program would see an ordinary end of file and process a truncated payload. <see cref="GatedInput"/> is the exception.
/// </summary>
internal static partial class ProgramStarter
{
    /// <summary>Every system's pipes hold this much.</summary>
    private const int PipeBytesMin = 4_096;

    /// <summary>On macOS, a new pipe is inheritable for a moment, and an inherited write end would keep it open.</summary>
    private static readonly Lock Gate = new();

    private static readonly bool HasTerminal = !OperatingSystem.IsWindows() && CanOpenTerminal();

    /// <summary>
    /// A terminal sends Ctrl+C to its whole foreground process group, in which a program would get no shutdown grace. Without a
    /// terminal, programs stay in the worker's group, so that a supervisor can kill them with it.
    /// </summary>
    public static bool SharesProcessGroup(bool usesTerminal) => !OperatingSystem.IsWindows() && (usesTerminal || !HasTerminal);

    /// <summary>Returns the encoding of a new console on Windows.</summary>
    public static Encoding GetConsoleEncoding() => CodePagesEncodingProvider.Instance.GetEncoding(GetOEMCP()) ?? Encoding.UTF8;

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
            // A detached process leads a new session, and inherits no standard stream by default.
            start.StartDetached = true;
            start.StandardOutputHandle = start.RedirectStandardOutput ? null : Console.OpenStandardOutputHandle();
        }

        lock (Gate)
        {
            using SafeHandle input = openInput();
            start.StandardInputHandle = new SafeFileHandle(input.DangerousGetHandle(), ownsHandle: false);
            return SupervisedProcess.Start(start);
        }
    }

    /// <summary>Returns a handle from which the whole input can be read. Call it from <see cref="Start"/>.</summary>
    public static SafeHandle Fill(byte[] input) => FillPipe(input) ?? FillFile(input);

    /// <summary>Returns the read end of a pipe that holds the whole input, or null if no pipe is large enough.</summary>
    private static SafeHandle? FillPipe(byte[] input)
    {
        if (input.Length > (OperatingSystem.IsLinux() ? UnixPipe.BytesMaxLinux : PipeBytesMin))
        {
            return null;
        }

        int capacity = Math.Max(input.Length, PipeBytesMin);
        using var pipe = new AnonymousPipeServerStream(PipeDirection.Out, HandleInheritability.None, capacity);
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
            return File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static bool CanOpenTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [LibraryImport("kernel32")]
    private static partial int GetOEMCP();
}
