using System.Diagnostics;
using System.Reflection;
using System.Text;
using Wiber.Client.Processes;

namespace Wiber.WindowsTests;

/// <summary>
/// The programs and the module that deploy/packages.proj has built for Windows, and a Wine prefix to run them in.
/// </summary>
public sealed class WindowsBuild : IAsyncLifetime
{
    private const string WineName = "wine";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly string _programs = Path.Combine(FindRoot(), "out", "programs", "win-x64");
    private readonly string _module = Path.Combine(FindRoot(), "out", "packages", "module", "Wiber");
    private readonly string _wine = Directory.CreateTempSubdirectory("wiber-wine-").FullName;
    private Process? _last;

    /// <summary>The folder with <c>wiber.exe</c> and <c>wiber-node.exe</c>.</summary>
    public string Programs => _programs;

    /// <summary>Why nothing can run here; null if it can.</summary>
    public static string? FindObstacle() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Any(
            folder => folder.Length > 0 && File.Exists(Path.Combine(folder, WineName)))
            ? null
            : "wine is not installed";

    public async Task InitializeAsync()
    {
        if (FindObstacle() is not null)
        {
            return;
        }

        Assert.True(
            Directory.Exists(Path.Combine(_module, "node", "win-x64")),
            "The programs for Windows are missing. Run: dotnet build deploy/packages.proj -t:PackPrograms -p:Systems=win-x64");
        WindowsRun boot = await RunAsync("wineboot", ["--init"], null, _wine, Patience);
        Assert.True(boot.ExitCode == 0, $"wineboot: {boot.Output}{boot.Errors}");

        // Wine 8 cannot map precompiled code out of a single-file program. Services get these variables only from the registry, at boot.
        // The programs exit before it pays off to optimize any but their hottest methods.
        (string Name, string Value)[] variables =
            [("DOTNET_ReadyToRun", "0"), ("DOTNET_EnableWriteXorExecute", "0"), ("DOTNET_TC_CallCountThreshold", "FFFF")];
        foreach ((string name, string value) in variables)
        {
            WindowsRun setting = await RunAsync(
                _wine, "reg", "add", @"HKLM\System\CurrentControlSet\Control\Session Manager\Environment", "/v", name, "/d", value, "/f");
            Assert.True(setting.ExitCode == 0, $"reg: {setting.Output}{setting.Errors}");
        }

        await RunAsync("wineserver", ["--wait"], null, _wine, Patience);

        // Windows goes on when the last program of a user has ended. Wine does not, and ends its services too.
        _last = Process.Start(CreateStart(WineName, ["cmd.exe"], _wine, Path.Combine(_wine, "errors")))!;
    }

    public async Task DisposeAsync()
    {
        if (FindObstacle() is null)
        {
            await RunAsync("wineserver", ["--kill", "--wait"], null, _wine, Patience);
            _last?.Dispose();
        }

        Directory.Delete(_wine, recursive: true);
    }

    /// <summary>Runs <c>wiber.exe</c> to its end.</summary>
    /// <param name="folder">Where.</param>
    /// <param name="input">What it reads; null for nothing.</param>
    /// <param name="arguments">Its arguments.</param>
    public Task<WindowsRun> WiberAsync(string folder, string? input, params string[] arguments) =>
        RunAsync(WineName, [Path.Combine(_programs, "wiber.exe"), .. arguments], input, folder, Patience);

    /// <summary>Runs any other program of this Windows to its end.</summary>
    /// <param name="folder">Where.</param>
    /// <param name="command">The program and its arguments.</param>
    public Task<WindowsRun> RunAsync(string folder, params string[] command) => RunAsync(WineName, command, null, folder, Patience);

    /// <summary>Runs a script in a PowerShell that has imported the module, which brings its nodes along.</summary>
    public Task<WindowsRun> PowerShellAsync(string folder, string script) => RunAsync(
        folder,
        Path.Combine(FindRoot(), "tests", "Wiber.WindowsPowerShell", "bin", "Release", "pwsh.exe"),
        "-Command",
        $"$ErrorActionPreference = 'Stop'; Import-Module '{Path.Combine(_module, "Wiber.psd1")}'; {script}");

    private static string FindRoot() => typeof(WindowsBuild).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(each => each.Key == "RepoRoot").Value!;

    private ProcessStartInfo CreateStart(string program, string[] arguments, string folder, string errors)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$@\" 2> \"$0\"", errors, program, .. arguments])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["WINEPREFIX"] = Path.Combine(_wine, "prefix");
        start.Environment["WINEDEBUG"] = "-all,err+virtual,err+module,err+process";
        start.Environment["DISPLAY"] = "";
        start.Environment["LC_ALL"] = "C.UTF-8";
        start.Environment.Remove(NodeExecutable.PathVariable);

        // With it .NET has its code at two addresses, and Wine 8 crashes when the code of a method that was made at run time goes.
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        return start;
    }

    /// <summary>
    /// Reads standard output to its end, which comes only when no node has it. Standard error goes to a file: Wine itself gives that
    /// of a program to all that it starts.
    /// </summary>
    private async Task<WindowsRun> RunAsync(
        string program, string[] arguments, string? input, string folder, TimeSpan patience)
    {
        string errors = Path.Combine(_wine, $"errors-{Guid.NewGuid():N}");
        using Process process = Process.Start(CreateStart(program, arguments, folder, errors))!;
        using var deadline = new CancellationTokenSource(patience);
        try
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
            using var output = new MemoryStream();
            await process.StandardOutput.BaseStream.CopyToAsync(output, deadline.Token);
            await process.WaitForExitAsync(deadline.Token);

            // A mark at the beginning stays visible, unlike to a reader of text.
            return new WindowsRun(
                process.ExitCode, Encoding.UTF8.GetString(output.ToArray()), await File.ReadAllTextAsync(errors));
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }
}

/// <summary>How a program ended, and what it said.</summary>
public sealed record WindowsRun(int ExitCode, string Output, string Errors);

/// <summary>A test of the builds for Windows; skipped, with the reason, where they cannot run.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WindowsFactAttribute : FactAttribute
{
    public WindowsFactAttribute() => Skip = WindowsBuild.FindObstacle();
}
