using System.CommandLine;
using System.Runtime.Versioning;
using Wiber.Fixtures.Client.Setup;
using Wiber.Platform;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;
using Wiber.Tui.Verbs;
using Wiber.Tui.Workers;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: a worker becomes a service that has its token, and stops only after its shutdown grace. Method: a
/// <see cref="FakeSystem"/>, and a script in place of the CLI. The guest suite uses the real systemd.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed class WorkerServiceTests
{
    [RootFact]
    public async Task A_worker_is_installed_replaced_and_removed()
    {
        using var system = new FakeSystem();
        var installer = new WorkerInstaller(new SystemdWorkers(system.SystemPlace));
        var files = new WorkerFiles($"{system.SystemPlace.Programs}/wiber-worker-render");
        WorkerRequest request =
            CreateRequest(system, "") with { Account = "ana", Token = "secret", Variables = ["WIBER_PROXY=secret"] };
        system.SystemPlace.Write("wiber@n1.service", "");

        await Assert.ThrowsAsync<SetupException>(() => installer.InstallAsync("render", request, default));
        system.WriteTool("id", "");
        await Assert.ThrowsAsync<SetupException>(() => installer.InstallAsync("a b", request, default));
        Assert.Empty(installer.ListNames());
        await installer.InstallAsync("render", request, default);

        string[] unit = await File.ReadAllLinesAsync($"{system.SystemPlace.Folder}/{files.Service}.service");
        Assert.Empty(((string[])["User=ana", "KillMode=mixed", "After=network-online.target wiber@n1.service"]).Except(unit));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(files.Token));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(files.Variables));
        Assert.Equal([$"-h -- ana {files.Token}", $"-h -- ana {files.Variables}"], system.CallsOf("chown"));
        Assert.DoesNotContain("secret", await File.ReadAllTextAsync(files.Definition), StringComparison.Ordinal);

        await installer.InstallAsync("render", request with { Account = null, Token = null, Variables = [] }, default);
        Assert.Equal("ana", (await installer.FindAsync("render", default))!.Account);
        Assert.Empty(files.Secrets);

        Assert.True(await installer.UninstallAsync("render", default));
        Assert.Empty(installer.ListNames());
        Assert.False(await installer.UninstallAsync("render", default));
    }

    [LinuxFact]
    public async Task A_worker_in_a_crash_loop_has_failed_and_its_installation_shows_the_log()
    {
        using var system = new FakeSystem();
        system.WriteTool("systemctl", @"printf 'ActiveState=activating\nResult=success\nNRestarts=3\n'; [ $2 != restart ]");
        system.WriteTool("journalctl", "echo no such queue");
        var installer = new WorkerInstaller(new SystemdWorkers(system.UserPlace));

        SetupException error = await Assert.ThrowsAsync<SetupException>(() => installer.InstallAsync("w", CreateRequest(system, ""), default));

        Assert.EndsWith("no such queue", error.Message, StringComparison.Ordinal);
        Assert.Equal("failed", (await installer.FindAsync("w", default))!.State);
    }

    [LinuxFact]
    public async Task The_stop_timeout_follows_the_grace_that_the_worker_reports()
    {
        using var system = new FakeSystem();
        using var stop = new CancellationTokenSource();
        var grace = TimeSpan.FromHours(2);
        string report = string.Concat(BitConverter.GetBytes(grace.Ticks).Select(each => $"\\x{each:x2}"));
        WorkerFiles files = await InstallAsync(
            system, $"set $WIBER_SERVICE_LINK; printf '{report}' >&$1; cat <&$2; echo $WIBER_CONFIG $WIBER_PROXY $(< $WIBER_TOKEN_FILE) > $0.stopped");
        TimeSpan? timeout = null;
        var host = new WorkerHost(files, _ => { }) { OnReady = stop.Cancel, OnStopping = time => timeout = time };

        Assert.Equal(0, await host.RunAsync(stop.Token).WaitAsync(TimeSpan.FromMinutes(2)));

        Assert.Equal(grace + WorkerHost.StopMargin, timeout);
        Assert.Equal("http://127.0.0.1:1 system secret\n", await File.ReadAllTextAsync($"{files.Programs}/wiber.stopped"));
    }

    [LinuxFact]
    public async Task A_worker_that_exits_by_itself_has_failed()
    {
        using var system = new FakeSystem();
        var log = new List<string>();
        var host = new WorkerHost(await InstallAsync(system, "exit 0"), log.Add) { OnReady = () => Assert.Fail("it never joined") };

        Assert.Equal(1, await host.RunAsync(default));
        Assert.Contains("wiber: the worker exited with code 0", log);
    }

    [LinuxFact]
    public void A_full_log_replaces_its_predecessor()
    {
        using var system = new FakeSystem();
        var log = new WorkerLog($"{system.Root}/log", bytesMax: 30);

        Array.ForEach(["a", "b", "c", "d", "e"], log.Write);

        Assert.Equal("cd", string.Concat(File.ReadLines($"{system.Root}/log.1").Select(line => line[^1])));
        Assert.EndsWith("Z e", log.ReadEnd(), StringComparison.Ordinal);

        File.Move($"{system.Root}/log", $"{system.Root}/rotated");
        log.Write("f");
        Assert.Matches(@"^\S+ f$", log.ReadEnd());
    }

    [Fact]
    public void The_service_runs_the_same_arguments_without_those_of_the_installation()
    {
        RootCommand root = WiberCommandLine.Create(new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });

        string[] run = WorkerInstallVerb.ListRunArguments(
            root.Parse("--json worker install w videos --user -g g --pause=2s --token-file t -c c -- render --user"));

        Assert.Equal("run --group g --pause 2s --json -- videos render --user", string.Join(' ', run));
        Assert.Empty(root.Parse(run).Errors);
        Assert.Throws<CommandException>(() => WorkerInstallVerb.ListRunArguments(root.Parse("worker install w videos -- render")));
        Assert.Contains(
            "wiber queue create q --topic videos",
            Assert.Throws<CommandException>(
                () => WorkerInstallVerb.ListRunArguments(root.Parse("worker install w videos --queue q -- render"))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("render -- ./render", "queue run -- render ./render")]
    [InlineData("render --parallel 4 --stdin -- python3 render.py", "queue run --parallel 4 --stdin -- render python3 render.py")]
    [InlineData("w --queue render -- ./render -v", "queue run -- render ./render -v")]
    [InlineData("w --queue render -- dotnet render.dll", "queue run -- render dotnet render.dll")]
    public void Without_a_topic_the_service_is_the_worker_of_queue_run(string given, string expected)
    {
        RootCommand root = WiberCommandLine.Create(new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });
        ParseResult parsed = root.Parse($"worker install {given}");

        string[] run = WorkerInstallVerb.ListRunArguments(parsed);

        Assert.Equal(expected, string.Join(' ', run));
        Assert.Empty(parsed.Errors.Concat(root.Parse(run).Errors));
    }

    /// <summary>Bash runs the script, because a file that was just written cannot be executed while another test forks.</summary>
    private static async Task<WorkerFiles> InstallAsync(FakeSystem system, string script)
    {
        var files = new WorkerFiles($"{system.UserPlace.Programs}/wiber-worker-w");
        WorkerRequest request = CreateRequest(system, script) with { Variables = ["WIBER_PROXY=system"] };
        await new WorkerInstaller(new SystemdWorkers(system.UserPlace)).InstallAsync(
            "w", request with { Arguments = ["/bin/bash", $"{files.Programs}/wiber"], Script = ("w.ps1", request.Cli), Token = "secret" }, default);
        return files;
    }

    private static WorkerRequest CreateRequest(FakeSystem system, string script)
    {
        File.WriteAllText($"{system.Root}/wiber", script);
        return new WorkerRequest($"{system.Root}/wiber", "http://127.0.0.1:1", ["run"]);
    }
}
