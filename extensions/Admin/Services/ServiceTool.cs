using System.ComponentModel;
using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Platform;

namespace Wiber.Admin.Services;

/// <summary>The result of a system tool, such as systemctl or sc.exe.</summary>
/// <param name="ExitCode">Its exit code.</param>
/// <param name="Text">Its standard output and standard error.</param>
internal sealed record ServiceTool(int ExitCode, string Text)
{
    /// <exception cref="SetupException">There is no such program.</exception>
    public static Task<ServiceTool> RunAsync(string program, string[] arguments, CancellationToken cancellationToken) =>
        RunAsync(new ProcessStartInfo(SystemProgram.Locate(program)), arguments, cancellationToken);

    /// <exception cref="SetupException">There is no such program.</exception>
    private static async Task<ServiceTool> RunAsync(ProcessStartInfo start, string[] arguments, CancellationToken cancellationToken)
    {
        Array.ForEach(arguments, start.ArgumentList.Add);
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        try
        {
            using Process process = Process.Start(start)!;
            Task<string> errors = process.StandardError.ReadToEndAsync(cancellationToken);
            string output = await process.StandardOutput.ReadToEndAsync(cancellationToken).ConfigureAwait(false);
            string text = $"{output}{await errors.ConfigureAwait(false)}".Trim();
            await process.WaitForExitAsync(cancellationToken).ConfigureAwait(false);
            return new ServiceTool(process.ExitCode, text);
        }
        catch (Win32Exception error)
        {
            throw new SetupException($"cannot run {start.FileName}: {error.Message}", error);
        }
    }

    /// <summary>Runs a tool that must succeed, and returns its output.</summary>
    /// <exception cref="SetupException">It failed.</exception>
    public static Task<string> SucceedAsync(string program, string[] arguments, CancellationToken cancellationToken) =>
        SucceedAsync(new ProcessStartInfo(SystemProgram.Locate(program)), arguments, cancellationToken);

    /// <inheritdoc cref="SucceedAsync(string, string[], CancellationToken)"/>
    public static async Task<string> SucceedAsync(ProcessStartInfo start, string[] arguments, CancellationToken cancellationToken)
    {
        ServiceTool run = await RunAsync(start, arguments, cancellationToken).ConfigureAwait(false);
        return run.ExitCode == 0
            ? run.Text
            : throw new SetupException($"{start.FileName} {string.Join(' ', arguments)} failed: {run.Text} (exit code {run.ExitCode})");
    }
}
