using System.Diagnostics;
using System.Management.Automation;
using System.Runtime.CompilerServices;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Security;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Runs a command of the wiber CLI for a cmdlet's cluster. The process is killed when the cmdlet stops.</summary>
internal sealed class CliProcess
{
    private readonly ProcessStartInfo _start;

    /// <exception cref="CommandException">The CLI is not installed, or the cluster is a Kafka cluster.</exception>
    public CliProcess(ClusterConnection connection, string command)
        : this(command, "--config", connection.Kafka is null ? connection.ConfigOrAddresses : connection.RequireConfig().FilePath)
    {
        _start.WorkingDirectory = connection.Options.BaseDirectory;
        if (connection.Options.Token is { } token)
        {
            _start.Environment[ApiToken.Variable] = token;
        }
    }

    /// <exception cref="CommandException">The CLI is not installed.</exception>
    public CliProcess(params string[] arguments)
    {
        try
        {
            _start = ConsoleExecutable.CreateStart();
        }
        catch (FileNotFoundException error)
        {
            throw new CommandException(
                new Failure("ConsoleNotFound", ErrorCategory.NotInstalled, "Install the wiber CLI, or add it to the PATH."),
                error.Message);
        }

        AddIf(true, arguments);
    }

    public string WorkingDirectory
    {
        get => _start.WorkingDirectory;
        init => _start.WorkingDirectory = value;
    }

    public void AddIf(bool condition, params string[] arguments)
    {
        foreach (string argument in condition ? arguments : [])
        {
            _start.ArgumentList.Add(argument);
        }
    }

    /// <summary>Runs the command in the current terminal, and returns its exit code.</summary>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        using Process process = Process.Start(_start)!;
        try
        {
            await process.WaitForExitAsync(cancellationToken);
            return process.ExitCode;
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>Runs the command and returns its standard output line by line.</summary>
    /// <param name="failure">How to report an exit code other than 0. The message is the last line of standard error.</param>
    /// <param name="warn">Receives the lines of standard error that do not report the failure.</param>
    /// <param name="cancellationToken">The token to end the process.</param>
    public async IAsyncEnumerable<string> ReadAsync(
        Failure failure, Action<string> warn, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        const string ErrorPrefix = "wiber: ";
        _start.RedirectStandardOutput = _start.RedirectStandardError = true;
        _start.StandardOutputEncoding = _start.StandardErrorEncoding = Encoding.UTF8;
        using Process process = Process.Start(_start)!;
        string? error = null;
        process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data?.StartsWith(ErrorPrefix, StringComparison.Ordinal) == true)
            {
                error = line.Data[ErrorPrefix.Length..];
            }
            else if (line.Data is not null)
            {
                warn(line.Data);
            }
        };
        process.BeginErrorReadLine();
        try
        {
            // On Windows, reading a pipe cannot be canceled, but it ends with the process.
            using CancellationTokenRegistration stop = cancellationToken.Register(process.Kill);
            while (await process.StandardOutput.ReadLineAsync(cancellationToken) is { } line)
            {
                yield return line;
            }

            await process.WaitForExitAsync(cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
            if (process.ExitCode != 0)
            {
                throw new CommandException(failure, error ?? $"the wiber CLI exited with code {process.ExitCode}");
            }
        }
        finally
        {
            process.Kill();
        }
    }
}
