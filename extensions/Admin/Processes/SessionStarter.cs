using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;

namespace Wiber.Client.Processes;

/// <summary>
/// Starts a program in a new Unix session with posix_spawn, which <see cref="Process"/> cannot do. A terminal sends Ctrl+C to its whole
/// foreground process group, so a program in the worker's group would get no shutdown grace.
/// </summary>
internal static partial class SessionStarter
{
    /// <summary>EINTR.</summary>
    public const int ErrorInterrupted = 4;

    /// <summary>
    /// Without a terminal, programs stay in the worker's group, so that a supervisor can kill them with it. They also stay if the
    /// worker is process 1, whose runtime reaps all children and would discard their exit codes.
    /// </summary>
    public static readonly bool IsNeeded = Environment.ProcessId != 1 && HasTerminal();

    /// <summary>Exceeds the size of posix_spawnattr_t and posix_spawn_file_actions_t in glibc, musl and macOS.</summary>
    private const int OpaqueBytes = 1_024;

    /// <summary>Returns the process ID for <see cref="Wait"/>, the standard error, and the standard output if redirected.</summary>
    /// <remarks>On macOS, a new pipe is inheritable for a moment, so start no other process meanwhile.</remarks>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static (int Pid, StreamReader Error, StreamReader? Output) Start(ProcessStartInfo start, SafeHandle input)
    {
        var error = new AnonymousPipeServerStream(PipeDirection.In);
        AnonymousPipeServerStream? output = null;
        try
        {
            using SafeHandle errorEnd = error.ClientSafePipeHandle;
            output = start.RedirectStandardOutput ? new AnonymousPipeServerStream(PipeDirection.In) : null;
            using SafeHandle? outputEnd = output?.ClientSafePipeHandle;
            int pid = Spawn(start, [input, outputEnd, errorEnd]);
            return (pid, new StreamReader(error), output is null ? null : new StreamReader(output));
        }
        catch
        {
            error.Dispose();
            output?.Dispose();
            throw;
        }
    }

    private static int Spawn(ProcessStartInfo start, SafeHandle?[] streams)
    {
        nint attributes = Marshal.AllocHGlobal(2 * OpaqueBytes);
        nint actions = attributes + OpaqueBytes;
        _ = InitAttributes(attributes);
        _ = InitActions(actions);
        try
        {
            // POSIX_SPAWN_SETSID.
            Require(SetFlags(attributes, (short)(OperatingSystem.IsLinux() ? 0x80 : 0x400)));
            for (int descriptor = 0; descriptor < streams.Length; descriptor++)
            {
                Require(streams[descriptor] is { } stream ? AddDup2(actions, (int)stream.DangerousGetHandle(), descriptor) : 0);
            }

            // Process.Start also searches these two folders before the PATH.
            string[] folders = [Path.GetDirectoryName(Environment.ProcessPath) ?? ".", "."];
            string file = folders.Select(folder => Path.Combine(folder, start.FileName)).FirstOrDefault(File.Exists) ?? start.FileName;
            string?[] environment = [.. start.Environment.Select(each => $"{each.Key}={each.Value}"), null];
            Require(PosixSpawn(out int pid, file, actions, attributes, [start.FileName, .. start.ArgumentList, null], environment));
            return pid;
        }
        finally
        {
            _ = DestroyActions(actions);
            _ = DestroyAttributes(attributes);
            Marshal.FreeHGlobal(attributes);
        }
    }

    /// <summary>Returns the exit code, or 128 plus the number of the signal that ended the process.</summary>
    public static int Wait(int pid)
    {
        int status;
        while (WaitPid(pid, out status, 0) < 0)
        {
            Require(Marshal.GetLastPInvokeError() is not ErrorInterrupted and var error ? error : 0);
        }

        return (status & 0x7F) is > 0 and var signal ? 128 + signal : (status >> 8) & 0xFF;
    }

    private static void Require(int error)
    {
        if (error != 0)
        {
            throw new Win32Exception(error);
        }
    }

    private static bool HasTerminal()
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

    [LibraryImport("libc", EntryPoint = "posix_spawnp", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int PosixSpawn(
        out int pid, string file, nint actions, nint attributes, string?[] arguments, string?[] environment);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial int InitAttributes(nint attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial int SetFlags(nint attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    private static partial int DestroyAttributes(nint attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static partial int InitActions(nint actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static partial int AddDup2(nint actions, int from, int to);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static partial int DestroyActions(nint actions);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static partial int WaitPid(int pid, out int status, int options);
}
