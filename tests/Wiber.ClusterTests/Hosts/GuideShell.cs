using System.Collections.Concurrent;
using System.Diagnostics;

namespace Wiber.ClusterTests.Hosts;

/// <summary>A bash or PowerShell process on the admin's machine. It runs code blocks, and stops each at its first error.</summary>
internal sealed class GuideShell : IDisposable
{
    private const string Marker = "end-of-block ";

    private const string BashLoop = $$"""
        while read -r file; do (set -e -o pipefail; . "$file") </dev/null; echo "{{Marker}}$?"; done
        """;

    // The real Invoke-Command needs an SSH server.
    private const string PowerShellLoop = $$"""
        $ErrorActionPreference = 'Stop'
        $PSNativeCommandUseErrorActionPreference = $true
        $ProgressPreference = 'SilentlyContinue'
        $PSStyle.OutputRendering = 'PlainText'
        function Invoke-Command {
            param([string] $HostName, [Parameter(Position = 0)] [scriptblock] $ScriptBlock)
            ssh $HostName pwsh -NoProfile -NonInteractive -Command "`$ErrorActionPreference = 'Stop'; $ScriptBlock"
        }
        while ($file = [Console]::ReadLine()) {
            try { . $file | Out-String -Width 140; '{{Marker}}0' } catch { $_ | Out-String; '{{Marker}}1' }
        }
        """;

    private static readonly TimeSpan BlockTimeout = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<string> _output = new();
    private readonly GuideHosts _hosts;
    private readonly Process _process;

    /// <param name="hosts">The machines.</param>
    /// <param name="language">The language of the code blocks: <c>sh</c> or <c>powershell</c>.</param>
    public GuideShell(GuideHosts hosts, string language)
    {
        _hosts = hosts;
        string[] command = language == "sh"
            ? ["bash", hosts.WriteScript(BashLoop)]
            : ["pwsh", "-NoProfile", "-NonInteractive", "-File", hosts.WriteScript(PowerShellLoop)];
        _process = Process.Start(new ProcessStartInfo(hosts.RunnerOf(GuideHosts.Admin), command)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        _process.BeginErrorReadLine();
    }

    /// <summary>Runs a block that must succeed, and returns its output.</summary>
    public async Task<string> RunAsync(string code)
    {
        _output.Clear();
        await _process.StandardInput.WriteLineAsync(_hosts.WriteScript(code));
        using var deadline = new CancellationTokenSource(BlockTimeout);
        string? line;
        try
        {
            while ((line = await _process.StandardOutput.ReadLineAsync(deadline.Token)) is not null
                && !line.StartsWith(Marker, StringComparison.Ordinal))
            {
                _output.Enqueue(line);
            }
        }
        catch (OperationCanceledException)
        {
            line = "the block timed out";
        }

        string output = string.Join('\n', _output);
        Assert.True(line == $"{Marker}0", $"{code}\n{output}\n{line}\n{_hosts.ReadLogs()}");
        return output;
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }
}
