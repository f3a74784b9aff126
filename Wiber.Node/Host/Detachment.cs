using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Processes;

namespace Wiber.Node.Host;

/// <summary>
/// Leaves the terminal: a session of its own, so that Ctrl+C there does not reach the node, and standard streams that nobody
/// waits for. In between, when nothing can fail any more, it tells whoever started the node that it is up.
/// </summary>
internal static partial class Detachment
{
    private const int StandardInput = -10;
    private const int StandardOutput = -11;
    private const int StandardError = -12;

    /// <summary>The file of the standard error stream on Unix, once the process has left its terminal.</summary>
    private static volatile string? _errorPath;

    /// <param name="errorPath">Where the runtime's own last words go if the process crashes.</param>
    public static void Leave(string errorPath)
    {
        if (OperatingSystem.IsWindows())
        {
            LeaveOnWindows(errorPath);
            return;
        }

        // Fails only for the leader of a process group, which a started child is not; then the terminal stays its own.
        _ = SetSession();
        using SafeFileHandle nothing = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        using SafeFileHandle errors = File.OpenHandle(errorPath, FileMode.Create, FileAccess.Write, FileShare.ReadWrite);
        SayUp(() => new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0));
        Replace(nothing, 0);
        Replace(nothing, 1);
        Replace(errors, 2);
        _errorPath = errorPath;
    }

    /// <summary>Redirects the standard error stream to a new file, if a rotation has removed or emptied its file.</summary>
    public static void ReopenErrors()
    {
        if (_errorPath is { } path && new FileInfo(path) is { Exists: false } or { Length: 0 })
        {
            using SafeFileHandle errors = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
            Replace(errors, 2);
        }
    }

    /// <summary>
    /// The same for a process that has nothing more to say: what ends the group of its starter, as Ctrl+C does, does not reach it.
    /// </summary>
    public static void LeaveGroup()
    {
        if (!OperatingSystem.IsWindows())
        {
            _ = SetSession();
        }

        SayUp(Console.OpenStandardOutput);
    }

    /// <summary>Nobody may be there to hear it, and the stream may be anything; the node is up all the same.</summary>
    private static void SayUp(Func<Stream> open)
    {
        try
        {
            using Stream output = open();
            output.Write(Encoding.ASCII.GetBytes($"{DetachedNode.UpLine}\n"));
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            // Whoever started it asks it after a while.
        }
    }

    private static void Replace(SafeFileHandle source, int target)
    {
        if (Duplicate((int)source.DangerousGetHandle(), target) < 0)
        {
            throw new IOException(
                $"cannot run the node in the background: redirecting file descriptor {target} "
                + $"failed with errno {Marshal.GetLastPInvokeError()}");
        }
    }

    private static void LeaveOnWindows(string errorPath)
    {
        SafeFileHandle errors = File.OpenHandle(
            errorPath, FileMode.Create, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        SayUp(Console.OpenStandardOutput);
        foreach (int stream in (int[])[StandardInput, StandardOutput, StandardError])
        {
            nint handle = GetStandardHandle(stream);
            SetStandardHandle(stream, stream == StandardError ? errors.DangerousGetHandle() : 0);
            CloseHandle(handle);
        }

        // From here on it is the process's, and open as long as that runs.
        errors.SetHandleAsInvalid();
        Console.SetIn(TextReader.Null);
        Console.SetOut(TextWriter.Null);

        // The framework goes on to take it for a console if it was one.
        Console.SetError(
            Console.IsErrorRedirected ? new StreamWriter(Console.OpenStandardError()) { AutoFlush = true } : TextWriter.Null);
    }

    [LibraryImport("libc", EntryPoint = "setsid", SetLastError = true)]
    private static partial int SetSession();

    [LibraryImport("libc", EntryPoint = "dup2", SetLastError = true)]
    private static partial int Duplicate(int source, int target);

    [LibraryImport("kernel32", EntryPoint = "GetStdHandle")]
    private static partial nint GetStandardHandle(int stream);

    [LibraryImport("kernel32", EntryPoint = "SetStdHandle")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetStandardHandle(int stream, nint handle);

    [LibraryImport("kernel32", EntryPoint = "CloseHandle")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool CloseHandle(nint handle);
}
