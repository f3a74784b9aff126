using System.ComponentModel;
using System.Diagnostics;

namespace Wiber.Client.Services;

/// <summary>The result of a system tool, such as systemctl or sc.exe.</summary>
/// <param name="ExitCode">Its exit code.</param>
/// <param name="Text">Its standard output and standard error.</param>
internal sealed record ServiceTool(int ExitCode, string Text)
{
    /// <exception cref="SetupException">There is no such program.</exception>
    public static async Task<ServiceTool> RunAsync(string program, IEnumerable<string> arguments, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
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
            throw new SetupException($"cannot run {program}: {error.Message}", error);
        }
    }

    /// <summary>Runs a tool that must succeed, and returns its output.</summary>
    /// <exception cref="SetupException">It failed.</exception>
    public static async Task<string> SucceedAsync(string program, string[] arguments, CancellationToken cancellationToken)
    {
        ServiceTool run = await RunAsync(program, arguments, cancellationToken).ConfigureAwait(false);
        return run.ExitCode == 0
            ? run.Text
            : throw new SetupException($"{program} {string.Join(' ', arguments)} failed: {run.Text} (exit code {run.ExitCode})");
    }
}
