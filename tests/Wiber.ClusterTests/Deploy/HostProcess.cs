using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Deploy;

/// <summary>A command that runs in the foreground on a host of a <see cref="NodeNetwork"/>, as it would in a container.</summary>
internal sealed class HostProcess : IDisposable
{
    private readonly ConcurrentQueue<string?> _lines = new();
    private readonly Process _process;

    public HostProcess(
        NodeNetwork network, string host, string folder, IEnumerable<string> command,
        IReadOnlyDictionary<string, string>? variables = null)
    {
        // env sets the variables on the host, and finds the program on the PATH that they specify.
        string[] assignments = [.. variables?.Select(each => $"{each.Key}={each.Value}") ?? []];
        var start = new ProcessStartInfo(network.ProgramOn(host, "/usr/bin/env"), [.. assignments, .. command])
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data);
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Standard output and standard error so far.</summary>
    public string Output => string.Join('\n', _lines);

    public async Task<int> WaitForExitAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(1));
        return _process.ExitCode;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
