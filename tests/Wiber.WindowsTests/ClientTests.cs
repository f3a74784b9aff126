using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.WindowsTests;

/// <summary>Goal: the installed tool is a safe client and worker. Method: cmd and PowerShell, against Linux nodes with TLS and tokens.</summary>
[Collection(nameof(OnWine))]
public sealed class ClientTests(WindowsBuild windows) : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-client-").FullName;
    private TestCluster _cluster = null!;

    private string Addresses => string.Join(',', _cluster.Config.Nodes.Select(node => node.ClientUri));

    private string Login => $"set WIBER_CONFIG={Addresses}\nset WIBER_TOKEN={_cluster.AdminToken}\nset WIBER_CA=ca.pem";

    public async ValueTask InitializeAsync()
    {
        // Wine does not match IP addresses in certificates.
        _cluster = await TestCluster.StartAsync(
            surroundings: new() { Addresses = [.. FreePorts.PickNodes(3).Select(node => node with { Host = "localhost" })] });
        File.Copy(_cluster.Config.Tls!.Authority, Path.Combine(_folder, "ca.pem"));
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [WindowsFact]
    public async Task Arguments_arrive_unchanged_from_cmd_and_PowerShell()
    {
        const string Json = """{"year":2026,"text":"%OS%&^Grüße,привет,你好"}""";
        Write("send.ps1", $"wiber send chat '{Json}' --timeout 100");

        WindowsRun run = await windows.BatchAsync(_folder, $$"""
            {{Login}}
            "{{windows.PowerShell}}" -NoProfile -File send.ps1
            wiber send chat {\"year\":2026}%%OS%%^&^|^^%1 --timeout 100
            """, "你好");

        await _cluster.WaitForCatchUpAsync();
        Assert.Equal([Json, """{"year":2026}%OS%&|^你好"""], (await _cluster.ReadAllAsync("n1", "chat")).Select(message => message.GetText()));
        Assert.True(run.ExitCode == 0, run.ToString());
    }

    [WindowsFact]
    public async Task A_consumer_commits_nothing_into_a_pipe_and_a_follower_ends_with_its_reader()
    {
        await _cluster.Client.PublishAsync("chat", OutgoingMessage.Text("only"));

        // The pipes of Wine's cmd are files.
        Write("close.ps1", """
            foreach ($option in '--group g', '--follow') {
                $start = [Diagnostics.ProcessStartInfo]::new('cmd.exe', "/c wiber receive chat $option --timeout 100")
                $start.RedirectStandardOutput = $true
                $wiber = [Diagnostics.Process]::Start($start)
                $wiber.StandardOutput.Close()
                $wiber.WaitForExit()
            }
            """);

        WindowsRun run = await windows.BatchAsync(_folder, $"""
            {Login}
            "{windows.PowerShell}" -NoProfile -File close.ps1
            wiber receive chat --group g --max 1 --timeout 100 > rest.txt
            """);

        Assert.True(run.ExitCode == 0, run.ToString());
        Assert.Contains("only", await File.ReadAllTextAsync(Path.Combine(_folder, "rest.txt")), StringComparison.Ordinal);
    }

    [WindowsFact]
    public async Task The_module_without_programs_finds_those_of_the_tool()
    {
        WindowsRun run = await windows.PowerShellAsync(_folder, $"""
            Import-Module '{windows.Cmdlets}'
            $null = Get-WiberWorker
            [Wiber.Client.Setup.InstalledNode].Assembly.GetType('Wiber.Admin.Processes.NodeExecutable')::Locate()
            """);

        Assert.Matches(@"\\\.store\\.*\\wiber-node\.exe", run.ToString());
    }

    /// <summary>
    /// Wine does not deliver Ctrl+Break. On Windows, the key and GenerateConsoleCtrlEvent both reach only the processes of the worker's
    /// console, so the job calls PowerShell's handler itself if it finds that console's title.
    /// </summary>
    [WindowsFact]
    public async Task A_stopped_PowerShell_behind_a_batch_file_does_not_execute_its_payload()
    {
        await _cluster.Client.EnsureQueueAsync("q", "jobs");
        await _cluster.Client.PublishAsync("jobs", OutgoingMessage.Text("Set-Content executed ''\ncontinue\n"));
        Write("job.cmd", $"@\"{windows.PowerShell}\" -NoProfile -File job.ps1\r\n");
        Write("job.ps1", """
            if ([Console]::Title -match 'the worker') {
                $type = [Microsoft.PowerShell.ConsoleShell].Assembly.GetType('Microsoft.PowerShell.ConsoleHost')
                $handler = $type.GetMethod('MyBreakHandler', [Reflection.BindingFlags] 'Static, NonPublic')
                $handler.Invoke($null, @([Enum]::Parse($handler.GetParameters()[0].ParameterType, 'CtrlBreak')))
            }
            'output of the job'
            Set-Content started ''
            while ($true) { Start-Sleep -Milliseconds 200 }
            """);

        // The job inherits the worker's handles, so the worker's standard output ends only after the whole tree has.
        Task<WindowsRun> worker = windows.BatchAsync(
            _folder, $"{Login}\ntitle the worker\nwiber queue run q --stdin --max 1 --request-timeout 100 -- .\\job.cmd");
        while (!File.Exists(Path.Combine(_folder, "started")))
        {
            if (await Task.WhenAny(worker, Task.Delay(200)) == worker)
            {
                Assert.Fail((await worker).ToString());
            }
        }

        await _cluster.Client.CancelJobsAsync("q", [new() { Topic = "jobs", Partition = 0, Offset = 0 }]);
        WindowsRun run = await worker;

        Assert.False(File.Exists(Path.Combine(_folder, "executed")), "the payload was executed");
        Assert.Contains("output of the job", run.Output, StringComparison.Ordinal);
    }

    [WindowsFact]
    public async Task A_confirmation_behind_a_batch_file_does_not_execute_the_payload()
    {
        const string Payload = "S\r\nSet-Content executed ''\r\n";
        const string Run = "wiber queue run --stdin --max 1 --attempts 1 --request-timeout 100";
        await _cluster.Client.EnsureQueueAsync("q", "jobs");
        await _cluster.Client.EnsureQueueAsync("other", "jobs");
        await _cluster.Client.PublishAsync("jobs", OutgoingMessage.Text(Payload));
        Directory.CreateDirectory(Path.Combine(_folder, "full", "folder"));
        Write("job.cmd", $"@\"{windows.PowerShell}\" -NoProfile -File job.ps1\r\n");
        Write("job.ps1", "Remove-Item full");

        WindowsRun run = await windows.BatchAsync(_folder, $"{Login}\n{Run} q -- .\\job.cmd\n{Run} other -- findstr S > lines");

        Assert.False(File.Exists(Path.Combine(_folder, "executed")), "the payload was executed");
        Assert.Contains("start PowerShell with -NonInteractive", run.ToString(), StringComparison.Ordinal);
        Assert.Contains("Set-Content executed ''", await File.ReadAllTextAsync(Path.Combine(_folder, "lines")), StringComparison.Ordinal);
    }

    [WindowsFact]
    public async Task Another_CA_of_the_same_name_is_rejected()
    {
        CertificateMaker.Open(Path.Combine(_folder, "other"), _cluster.Config.Name).Dispose();

        WindowsRun run = await windows.BatchAsync(_folder, $"{Login}\nset WIBER_CA=other\\ca.pem\nwiber send chat secret --timeout 100");

        Assert.Contains("RemoteCertificateChainErrors", run.ToString(), StringComparison.Ordinal);
    }

    private void Write(string file, string text) => File.WriteAllText(Path.Combine(_folder, file), text);
}
