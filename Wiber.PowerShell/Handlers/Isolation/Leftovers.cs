using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Handles what outlives an isolated process on Unix.</summary>
internal static class Leftovers
{
    /// <summary>Lets <c>cat</c> discard an output too, so that SIGPIPE does not kill its writer after the worker has exited.</summary>
    public static void KeepReading(StreamReader output)
    {
        try
        {
            // Unlike the original, the copy is inherited. The redirections of sh accept only one digit.
            int descriptor = dup(((PipeStream)output.BaseStream).SafePipeHandle);
            using var copy = new SafePipeHandle(descriptor, ownsHandle: true);
            using var reader = Process.Start(
                new ProcessStartInfo("/bin/sh", ["-c", $"trap '' HUP INT TERM; exec /bin/cat /dev/fd/{descriptor} >/dev/null 2>&1"])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                    WorkingDirectory = "/",
                });
        }
        catch (Exception error) when (error is ObjectDisposedException or Win32Exception)
        {
            // The output has ended, or this is a minimal container without a shell, whose programs end with the worker.
        }
    }

    /// <summary>Deletes the sockets of .NET and PowerShell, which only an orderly exit removes.</summary>
    public static void DeleteSockets(int pid)
    {
        string[] patterns = [$"clr-debug-pipe-{pid}-*", $"dotnet-diagnostic-{pid}-*", $"CoreFxPipe_PSHost.*.{pid}.*"];
        try
        {
            Array.ForEach([.. patterns.SelectMany(pattern => Directory.GetFiles(Path.GetTempPath(), pattern))], File.Delete);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // An earlier process of another user had the same ID.
        }
    }

    [DllImport("libc")]
    private static extern int dup(SafeHandle descriptor);
}
