using System.Text.Json;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.WindowsTests;

/// <summary>
/// Goal: a cluster on Windows starts, loses its leader, is saved and restored as one on Linux. Method: `wiber.exe` as a person uses it,
/// in a folder with blanks and several scripts in its name.
/// </summary>
[Collection(nameof(OnWine))]
public sealed class ConsoleTests(WindowsBuild windows) : IAsyncLifetime
{
    private const string Hello = "Grüße, привет, 你好";
    private const string Backup = "Sicherung до 試験.wiberbackup";

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("wiber-windows-");
    private bool _isElevated;

    private string Folder => Path.Combine(_root.FullName, "Müllers Büro тест 試験");

    private string Data => Path.Combine(Folder, "data of nodes");

    public ValueTask InitializeAsync()
    {
        if (!OperatingSystem.IsWindows())
        {
            // Wine creates files with the umask, but adds the parent's rights to any ACL that a program sets, even to a protected one.
            const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
            Directory.CreateDirectory(Folder, OwnerOnly);
            Directory.CreateDirectory(Data, OwnerOnly);
        }

        new ClusterConfig(
            "windows",
            Path.Combine(Folder, ClusterConfig.DefaultFileName),
            Path.GetFileName(Data),
            new RaftOptions { ElectionTimeoutMsMin = 2_000, ElectionTimeoutMsMax = 3_000 },
            FreePorts.PickNodes(3)).Save();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        if (WindowsBuild.FindObstacle() is null)
        {
            await windows.WiberAsync(Folder, null, "down");
        }

        _root.Delete(recursive: true);
    }

    [WindowsFact]
    public async Task A_cluster_is_started_used_broken_saved_restored_updated_and_stopped()
    {
        string leader = LeaderOf(await SucceedAsync(null, "up", "--json"));
        await SucceedAsync(null, "send", "chat", Hello);
        await SucceedAsync("one\r\ntwo\r\n", "send", "chat");
        Assert.Equal([Hello, "one", "two"], await ReceiveAsync());
        Assert.Contains("all 3 nodes respond", await SucceedAsync(null, "doctor"), StringComparison.Ordinal);
        Assert.Contains(
            "-02-29 08:00:00Z",
            await SucceedAsync(null, "schedule", "create", "leap", "0 9 * 2 MON#5", "chat", "--time-zone", "Europe/Berlin"),
            StringComparison.Ordinal);

        await SucceedAsync(null, "kill", leader);
        await SucceedAsync(null, "send", "chat", "three");
        string status = await SucceedAsync(null, "status", "--json");
        Assert.NotEqual(leader, LeaderOf(status));
        Assert.Equal(["down"], StatesOf(status).Where(state => state != "up"));
        await SucceedAsync(null, "start", leader);
        Assert.Equal([Hello, "one", "two", "three"], await ReceiveAsync());

        await SucceedAsync(null, "backup", Backup);
        AssertPrivate(Path.Combine(Folder, Backup));
        AssertPrivate(Path.Combine(Data, "n1"));
        await StopAsync();
        Directory.Delete(Data, recursive: true);
        await SucceedAsync(null, "restore", Backup, "--as", "replacement");
        await UpAndRemoveProgramsAsync();
        await SucceedAsync(null, "send", "chat", "four");
        await SucceedAsync(null, "restart", "--rolling");
        Assert.Equal([Hello, "one", "two", "three", "four"], await ReceiveAsync());
        await StopAsync();
    }

    [WindowsFact]
    public async Task Services_are_started_by_the_system_and_removed_again()
    {
        _isElevated = true;
        string config = Path.Combine(Folder, ClusterConfig.DefaultFileName);
        File.WriteAllText(config, $"[security]\nallow_local_accounts = true\nallow_plaintext = true\n{File.ReadAllText(config)}");
        await SucceedAsync(null, "service", "install");
        Assert.Equal(["n1 wiber@n1 RUNNING", "n2 wiber@n2 RUNNING", "n3 wiber@n3 RUNNING"], LinesOf(await SucceedAsync(null, "service", "status")));
        await SucceedAsync(null, "send", "chat", Hello);
        Assert.Equal([Hello], await ReceiveAsync());

        AssertPrivate(Path.Combine(Data, "n1"));

        await SucceedAsync(null, "queue", "create", "q", "--topic", "chat", "--run-existing");
        WindowsRun worker = await windows.ElevatedAsync(
            Folder, "worker", "install", "w", "--queue", "q", "--request-timeout", "100", "--", "cmd", "/c", "exit 0");
        Assert.Matches(@"w +running +NT SERVICE\\wiber-worker-w", worker.Output + worker.Errors);
        await SucceedAsync(null, "jobs", "wait", "q", "chat@0");
        await SucceedAsync(null, "worker", "uninstall", "w");

        await SucceedAsync(null, "restart", "n1");
        Assert.Equal(["n1 wiber@n1 RUNNING"], LinesOf(await SucceedAsync(null, "service", "status", "n1")));

        // A service waits for an address that the machine lacks, and can be stopped meanwhile.
        await SucceedAsync(null, "stop", "n3");
        File.AppendAllText(config, "listen = \"192.0.2.1\"\n");
        await windows.RunAsync(Folder, "sc.exe", "start", "wiber@n3");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!File.ReadAllText(NodeFiles.ConsoleLog(Path.Combine(Data, "n3"))).Contains("the node waits", StringComparison.Ordinal))
        {
            await Task.Delay(200, deadline.Token);
        }

        await SucceedAsync(null, "service", "uninstall");

        Assert.Equal(["n1 wiber@n1 none", "n2 wiber@n2 none", "n3 wiber@n3 none"], LinesOf(await SucceedAsync(null, "service", "status")));
        Assert.Contains(
            "stopping: service manager", File.ReadAllText(NodeFiles.ConsoleLog(Path.Combine(Data, "n1"))), StringComparison.Ordinal);
    }

    [WindowsFact]
    public async Task The_module_starts_its_own_nodes_and_loses_their_leader_and_no_message()
    {
        WindowsRun run = await windows.PowerShellAsync(Folder, $$"""
            Import-Module '{{windows.Module}}'
            $null = Start-WiberCluster -Ephemeral -Timeout 100
            1..1000 | Send-WiberMessage numbers
            Get-WiberNode | Where-Object Role -eq Leader | Stop-WiberNode -Force
            'after' | Send-WiberMessage numbers
            $received = Receive-WiberMessage numbers
            "$($received.Count) $($received[0].Payload) $($received[-1].Payload)"

            # Stopping a handler kills the child of a program, and the orphan of a process from Start-Process.
            Set-Content orphan.cmd ':wait', '@if not exist started goto wait', '@start /b ping.exe -n 600 127.0.0.1'
            $null = Register-WiberHandler numbers -Group tree -ShutdownGrace 0 {
                $parent = Start-Process $env:ComSpec '/c orphan.cmd' -NoNewWindow -RedirectStandardOutput orphan.txt -PassThru
                Set-Content started ''
                $parent.WaitForExit()
                & $env:ComSpec /c ping.exe -n 600 127.0.0.1
            }
            while (($children = [Diagnostics.Process]::GetProcessesByName('ping')).Count -lt 2) { Start-Sleep -Milliseconds 200 }
            $null = $children.SafeHandle
            Get-WiberHandler | Unregister-WiberHandler
            foreach ($child in $children) { $child.WaitForExit() }
            Stop-WiberCluster -Force
            """);

        Assert.Equal((0, "1001 1 after"), (run.ExitCode, run.Output.Trim()));
    }

    /// <summary>Wine stores the rights of Everyone as those of other users.</summary>
    private static void AssertPrivate(string path) =>
        Assert.False(OperatingSystem.IsWindows() || File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead), path);

    private static string[] LinesOf(string output) => output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static string LeaderOf(string status)
    {
        using var document = JsonDocument.Parse(status);
        return document.RootElement.GetProperty("leader").GetString()!;
    }

    private static string[] StatesOf(string status)
    {
        using var document = JsonDocument.Parse(status);
        return [.. document.RootElement.GetProperty("nodes").EnumerateArray().Select(node => node.GetProperty("state").GetString()!)];
    }

    /// <summary>Nodes are asked to end, and none has to be killed.</summary>
    private async Task StopAsync()
    {
        string told = await SucceedAsync(null, "down");
        Assert.Equal(["n1 stopped", "n2 stopped", "n3 stopped"], told.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
        Assert.All(["n1", "n2", "n3"], node => Assert.Contains(
            "stopping: stop event", File.ReadAllText(NodeFiles.ConsoleLog(Path.Combine(Data, node))), StringComparison.Ordinal));
    }

    private async Task<string[]> ReceiveAsync()
    {
        string messages = await SucceedAsync(null, "receive", "chat", "--from", "earliest", "--json");
        return [.. messages.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line =>
        {
            using var message = JsonDocument.Parse(line);
            return message.RootElement.GetProperty("payload").GetString()!;
        })];
    }

    private async Task<string> SucceedAsync(string? input, params string[] arguments)
    {
        // The default CI run does not precompile the programs, so a start can take longer than the default timeout on a busy machine.
        string[] words = [.. arguments, "--request-timeout", "100"];
        WindowsRun run = await (_isElevated ? windows.ElevatedAsync(Folder, words) : windows.WiberAsync(Folder, input, words));
        Assert.True(run.ExitCode == 0, $"wiber {string.Join(' ', arguments)}: exit code {run.ExitCode}: {run.Errors}{run.Output}");
        return run.Output;
    }

    /// <summary>An update replaces the installed programs while their nodes run, so the nodes must not lock them.</summary>
    private async Task UpAndRemoveProgramsAsync()
    {
        string installed = _root.CreateSubdirectory("installed").FullName;
        foreach (string file in Directory.EnumerateFiles(windows.Programs))
        {
            File.Copy(file, Path.Combine(installed, Path.GetFileName(file)));
        }

        WindowsRun up = await windows.RunAsync(Folder, Path.Combine(installed, "wiber.exe"), "up", "--timeout", "100");
        Assert.True(up.ExitCode == 0, up.ToString());
        WindowsRun removal = await windows.RunAsync(Folder, "cmd.exe", "/c", "rmdir", "/s", "/q", installed.Replace('/', '\\'));
        Assert.False(Directory.Exists(installed), removal.Errors + removal.Output);
    }
}
