using System.Collections;
using System.Diagnostics;
using System.Management.Automation;
using System.Text;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>What every process of an isolated handler starts with, as it was at the registration.</summary>
/// <remarks>
/// The out-of-process runspaces of Start-Job are not an option. Their transport is the standard output that programs inherit, so
/// Start-Process -NoNewWindow breaks it, and the rules of <see cref="HandlerRunspace"/> need a local host.
/// </remarks>
internal sealed class IsolatedLauncher(HandlerSource source, RunspaceTemplate template, bool asJson)
{
    private readonly IDictionary _environment = Environment.GetEnvironmentVariables();
    private readonly Encoding _outputEncoding = Console.OutputEncoding;
    private readonly string[] _folders = [Path.GetDirectoryName(typeof(IsolatedLauncher).Assembly.Location)!, template.Folder];
    private readonly byte[] _registration = Frames.Encode(writer =>
    {
        writer.WriteEncoding(Console.InputEncoding);
        writer.WriteEncoding(Console.OutputEncoding);
        writer.WriteBytes(Frames.Encode(source.Write));
        template.Write(writer);
        writer.Write(asJson);
    });

    /// <summary>Returns the error that ends the handler, because the process of an attempt did not begin it.</summary>
    public CommandException DescribeFailedStart(string? reason) => new(
        new Failure("ProcessNotStarted", ErrorCategory.ResourceUnavailable, "Fix the cause, and restart the worker.", EndsPipeline: true),
        Array.Find(_folders, folder => !Directory.Exists(folder)) is { } missing
            ? $"the handler cannot start a process, because the folder {missing} no longer exists; restart the worker with a module and "
                + "a current folder that exist"
            : $"the handler cannot start a process, so restart the worker after you have fixed this: {reason}");

    /// <summary>Returns the request that an <see cref="IsolatedSession"/> reads. Without a message, it only initializes.</summary>
    public byte[] CreateRequest(WiberMessage? message) => Frames.Encode(writer =>
    {
        writer.Write(_registration);
        writer.Write(message is not null);
        if (message is not null)
        {
            IsolatedJob.WriteMessage(writer, (WiberGroupMessage)message);
        }
    });

    /// <summary>Returns the start of the PowerShell that runs this session. Secrets go through the pipe.</summary>
    public ProcessStartInfo CreateStart(string pipeName)
    {
        string home = Path.GetDirectoryName(typeof(PSObject).Assembly.Location)!;
        string[] program = Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? [Environment.ProcessPath!, Path.Combine(home, "pwsh.dll")]
            : [Path.Combine(home, OperatingSystem.IsWindows() ? "pwsh.exe" : "pwsh")];

        // The command runs only if .NET ignores the hook. A process that inherits a standard stream changes the terminal's settings.
        var start = new ProcessStartInfo(program[0], [.. program[1..], "-NoProfile", "-NonInteractive", "-Command", "exit 1"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            StandardOutputEncoding = _outputEncoding,
            StandardErrorEncoding = _outputEncoding,
            WorkingDirectory = home,
        };
        start.Environment.Clear();
        foreach (DictionaryEntry variable in _environment)
        {
            start.Environment[(string)variable.Key] = (string?)variable.Value;
        }

        StartupHook.AddTo(start, pipeName);
        return start;
    }
}
