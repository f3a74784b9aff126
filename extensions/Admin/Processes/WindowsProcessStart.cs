using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Wiber.Admin.Processes;

/// <summary>
/// Starts a process that outlives its starter. The framework gives a child every handle that can be inherited, and a node would
/// keep them: <c>wiber up | more</c> would wait for the node's end. This one gives it its three standard streams and no more, a
/// console and a process group of its own, so that Ctrl+C does not reach it, and takes it out of the starter's job if the job
/// allows that, as one that ends with a remote session does.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class WindowsProcessStart
{
    private const int CreateSuspended = 0x4;
    private const int CreateNewProcessGroup = 0x200;
    private const int CreateUnicodeEnvironment = 0x400;
    private const int ExtendedStartupInfoPresent = 0x80000;
    private const int CreateBreakawayFromJob = 0x1000000;
    private const int CreateNoWindow = 0x8000000;
    private const int Flags =
        CreateSuspended | CreateNewProcessGroup | CreateUnicodeEnvironment | ExtendedStartupInfoPresent | CreateNoWindow;

    private const int UseStandardHandles = 0x100;
    private const int HandleListAttribute = 0x20002;
    private const int AccessDenied = 5;

    /// <summary>Starts it. Of <paramref name="start"/> the program, its arguments, its folder and its environment count.</summary>
    /// <exception cref="Win32Exception">The system did not start it.</exception>
    public static StartedDaemon Run(ProcessStartInfo start)
    {
        using var input = new AnonymousPipeServerStream(PipeDirection.Out, HandleInheritability.Inheritable);
        var output = new AnonymousPipeServerStream(PipeDirection.In, HandleInheritability.Inheritable);
        var error = new AnonymousPipeServerStream(PipeDirection.In, HandleInheritability.Inheritable);
        AnonymousPipeServerStream[] streams = [input, output, error];
        try
        {
            Process process = Create(start, [.. streams.Select(each => each.ClientSafePipeHandle.DangerousGetHandle())]);
            return new StartedDaemon(process, new StreamReader(output), new StreamReader(error));
        }
        catch
        {
            output.Dispose();
            error.Dispose();
            throw;
        }
        finally
        {
            Array.ForEach(streams, each => each.DisposeLocalCopyOfClientHandle());
        }
    }

    private static Process Create(ProcessStartInfo start, nint[] streams)
    {
        string environment = string.Concat(start.Environment
            .Where(variable => variable.Value is not null)
            .OrderBy(variable => variable.Key, StringComparer.OrdinalIgnoreCase)
            .Select(variable => $"{variable.Key}={variable.Value}\0"));
        using var inherited = new HandleList(streams);
        var startup = new StartupInfo
        {
            Size = Marshal.SizeOf<StartupInfo>(),
            Flags = UseStandardHandles,
            Input = streams[0],
            Output = streams[1],
            Error = streams[2],
            Attributes = inherited.Attributes,
        };

        bool TryCreate(int flags, out ProcessInformation made) => CreateProcess(
            null,
            (WindowsCommandLine.Of(start.FileName, start.ArgumentList) + '\0').ToCharArray(),
            0,
            0,
            inheritHandles: true,
            flags,
            (environment + '\0').ToCharArray(),
            start.WorkingDirectory.Length == 0 ? null : start.WorkingDirectory,
            startup,
            out made);

        bool isMade = TryCreate(Flags | CreateBreakawayFromJob, out ProcessInformation made)
            || (Marshal.GetLastPInvokeError() == AccessDenied && TryCreate(Flags, out made));
        if (!isMade)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }

        try
        {
            // It cannot have ended yet, so it is found; and with its handle its exit code is known later.
            var process = Process.GetProcessById(made.ProcessId);
            _ = process.SafeHandle;
            return process;
        }
        finally
        {
            _ = ResumeThread(made.Thread);
            CloseHandle(made.Thread);
            CloseHandle(made.Process);
        }
    }

    [DllImport("kernel32", EntryPoint = "CreateProcessW", CharSet = CharSet.Unicode, ExactSpelling = true, SetLastError = true)]
    private static extern bool CreateProcess(
        string? program,
        char[] commandLine,
        nint processSecurity,
        nint threadSecurity,
        bool inheritHandles,
        int flags,
        char[] environment,
        string? folder,
        in StartupInfo startup,
        out ProcessInformation made);

    [DllImport("kernel32")]
    private static extern int ResumeThread(nint thread);

    [DllImport("kernel32")]
    private static extern bool CloseHandle(nint handle);

    /// <summary>The handles that a child is to inherit, as an attribute of its start.</summary>
    private sealed class HandleList : IDisposable
    {
        private readonly nint _handles;

        public HandleList(nint[] handles)
        {
            nint size = 0;
            InitializeProcThreadAttributeList(0, 1, 0, ref size);
            Attributes = Marshal.AllocHGlobal(size);
            _handles = Marshal.AllocHGlobal(handles.Length * nint.Size);
            Marshal.Copy(handles, 0, _handles, handles.Length);
            if (!InitializeProcThreadAttributeList(Attributes, 1, 0, ref size)
                || !UpdateProcThreadAttribute(
                    Attributes, 0, HandleListAttribute, _handles, handles.Length * nint.Size, 0, 0))
            {
                throw new Win32Exception(Marshal.GetLastPInvokeError());
            }
        }

        public nint Attributes { get; }

        public void Dispose()
        {
            DeleteProcThreadAttributeList(Attributes);
            Marshal.FreeHGlobal(Attributes);
            Marshal.FreeHGlobal(_handles);
        }

        [DllImport("kernel32", SetLastError = true)]
        private static extern bool InitializeProcThreadAttributeList(nint list, int count, int flags, ref nint size);

        [DllImport("kernel32", SetLastError = true)]
        private static extern bool UpdateProcThreadAttribute(
            nint list, int flags, nint attribute, nint value, nint size, nint previous, nint returnSize);

        [DllImport("kernel32")]
        private static extern void DeleteProcThreadAttributeList(nint list);
    }

    /// <summary>STARTUPINFOEXW.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct StartupInfo
    {
        public int Size;
        public nint Reserved;
        public nint Desktop;
        public nint Title;
        public int X;
        public int Y;
        public int Width;
        public int Height;
        public int Columns;
        public int Rows;
        public int Fill;
        public int Flags;
        public short ShowWindow;
        public short ReservedBytes;
        public nint ReservedData;
        public nint Input;
        public nint Output;
        public nint Error;
        public nint Attributes;
    }

    /// <summary>PROCESS_INFORMATION.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct ProcessInformation
    {
        public nint Process;
        public nint Thread;
        public int ProcessId;
        public int ThreadId;
    }
}

/// <summary>The arguments of a process, which on Windows are one text.</summary>
internal static class WindowsCommandLine
{
    /// <summary>One line that a program takes apart into the same arguments again, by the rules of Microsoft's C runtime.</summary>
    public static string Of(string program, IEnumerable<string> arguments)
    {
        var line = new StringBuilder().Append('"').Append(program).Append('"');
        foreach (string argument in arguments)
        {
            line.Append(" \"");
            int backslashes = 0;
            foreach (char each in argument)
            {
                if (each == '\\')
                {
                    backslashes++;
                    continue;
                }

                // Backslashes mean themselves, but not before a quotation mark.
                line.Append('\\', each == '"' ? (2 * backslashes) + 1 : backslashes).Append(each);
                backslashes = 0;
            }

            line.Append('\\', 2 * backslashes).Append('"');
        }

        return line.ToString();
    }
}
