using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;

namespace Wiber.Testing;

/// <summary><c>wiber mirror</c> in a process of its own, which can be killed.</summary>
public sealed class MirrorRun : IDisposable
{
    private readonly Process _process;
    private readonly Task<string> _output;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly Task _readingErrors;

    private MirrorRun(Process process)
    {
        _process = process;
        _output = process.StandardOutput.ReadToEndAsync();
        _readingErrors = ReadErrorsAsync();
    }

    public bool HasEnded => _process.HasExited;

    /// <summary>The lines on standard error so far.</summary>
    public string Errors => string.Join('\n', _errors);

    /// <summary>Starts it.</summary>
    /// <param name="from">The source, as the verb takes it.</param>
    /// <param name="to">The target.</param>
    /// <param name="options">Further ones.</param>
    public static MirrorRun Start(string from, string to, params string[] options) =>
        Start(ConsoleExecutable.CreateStart(), from, to, options);

    /// <summary>Starts the <c>wiber</c> at a path, which may be of another build.</summary>
    public static MirrorRun StartProgram(string path, string from, string to) => Start(new ProcessStartInfo(path), from, to, []);

    /// <summary>Starts it with a prepared program or environment.</summary>
    public static MirrorRun Start(ProcessStartInfo start, string from, string to, string[] options)
    {
        foreach (string argument in (string[])["mirror", "--from", from, "--to", to, .. options])
        {
            start.ArgumentList.Add(argument);
        }

        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        return new MirrorRun(Process.Start(start)!);
    }

    /// <summary>How the Kafka port of a cluster is named as one end of a mirror.</summary>
    public static string KafkaOf(ClusterConfig cluster) => $"kafka://{KafkaAddress.BootstrapOf(cluster.Nodes)}";

    /// <summary>Waits for its end, and gives the exit code and what it said.</summary>
    public async Task<(int ExitCode, string Output, string Errors)> WaitAsync()
    {
        await _process.WaitForExitAsync();
        await _readingErrors;
        return (_process.ExitCode, await _output, Errors);
    }

    /// <summary>Kills it, so that it says and finishes nothing.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
    }

    /// <summary>Sends a signal, such as <c>TERM</c>.</summary>
    public void Signal(string name) => SystemCommand.Run("kill", $"-{name}", $"{_process.Id}");

    /// <summary>Kills what speaks to Kafka for it.</summary>
    public void KillBridges()
    {
        foreach (Process child in FindBridges(_process.Id))
        {
            child.Kill();
            child.Dispose();
        }
    }

    /// <summary>The programs that speak to Kafka for a process.</summary>
    public static Process[] FindBridges(int process) =>
        [.. Process.GetProcessesByName("wiber-kafka").Where(each => ParentOf(each) == process)];

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
        }

        _process.Dispose();
    }

    private async Task ReadErrorsAsync()
    {
        while (await _process.StandardError.ReadLineAsync() is { } line)
        {
            _errors.Enqueue(line);
        }
    }

    /// <summary>The fourth field of the process's status, behind its name in parentheses.</summary>
    private static int ParentOf(Process process)
    {
        try
        {
            string status = File.ReadAllText($"/proc/{process.Id}/stat");
            return int.Parse(status[(status.LastIndexOf(')') + 2)..].Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            // It has ended.
            return 0;
        }
    }
}
