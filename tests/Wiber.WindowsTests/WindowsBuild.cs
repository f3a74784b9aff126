using System.Diagnostics;
using System.Reflection;
using System.Text;
using Wiber.Admin.Processes;

namespace Wiber.WindowsTests;

/// <summary>
/// The packages that deploy/packages.proj has built for Windows, in the Wine prefix of tests/helpers/wine/session. The SDK for Windows installs
/// the tool.
/// </summary>
public sealed class WindowsBuild : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string Root = ReadMetadata("RepoRoot");
    private static readonly string Packages = Path.Combine(Root, "out", "packages");

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-wine-").FullName;

    /// <summary>The folder with the self-contained <c>wiber.exe</c> and <c>wiber-node.exe</c>.</summary>
    public string Programs { get; } = Path.Combine(Root, "out", "programs", "win-x64");

    /// <summary>PowerShell 7.6, the last release with an MSI, which Windows servers run.</summary>
    public string PowerShell { get; } = ToWindows(Path.Combine(ReadMetadata("PowerShellPackage"), "win", "pwsh.exe"));

    /// <summary>The module with programs.</summary>
    public string Module { get; } = ToWindows(Path.Combine(Packages, "module", "Wiber"));

    /// <summary>The contents of Wiber.zip.</summary>
    public string Cmdlets { get; } = ToWindows(Path.Combine(Packages, "cmdlets", "Wiber"));

    private string Tools => ToWindows(Path.Combine(_folder, "tools"));

    /// <summary>Why nothing can run here; null if it can.</summary>
    public static string? FindObstacle() =>
        Environment.GetEnvironmentVariable("WIBER_WINE") is null ? "not running inside tests/helpers/wine/session" : null;

    public static string ToWindows(string path) => $"Z:{path.Replace('/', '\\')}";

    public async ValueTask InitializeAsync()
    {
        if (FindObstacle() is not null)
        {
            return;
        }

        Assert.True(
            Directory.Exists(Programs),
            "The programs for Windows are missing. Run: dotnet build deploy/packages.proj -t:PackPrograms -p:Systems=win-x64");

        // The SDK on Wine is older than the tool, and would look only for its own framework.
        WindowsRun install = await RunAsync(
            _folder, "dotnet.exe", "tool", "install", "Wiber", "--tool-path", Tools, "--source", ToWindows(Packages), "--framework", "net11.0");
        Assert.True(install.ExitCode == 0, install.ToString());
    }

    public ValueTask DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    /// <summary>Runs the installed <c>wiber.exe</c> to its end.</summary>
    /// <param name="folder">Where.</param>
    /// <param name="input">What it reads; null for nothing.</param>
    /// <param name="arguments">Its arguments.</param>
    public Task<WindowsRun> WiberAsync(string folder, string? input, params string[] arguments) =>
        RunAsync("run", [$@"{Tools}\wiber.exe", .. arguments], input, folder, Patience);

    /// <summary>Runs the installed <c>wiber.exe</c> as an administrator.</summary>
    public Task<WindowsRun> ElevatedAsync(string folder, params string[] arguments) =>
        RunAsync(folder, ["elevated.exe", "/c", "wiber", .. arguments]);

    /// <summary>Runs any other program of this Windows to its end.</summary>
    /// <param name="folder">Where.</param>
    /// <param name="command">The program and its arguments.</param>
    public Task<WindowsRun> RunAsync(string folder, params string[] command) => RunAsync("run", command, null, folder, Patience);

    /// <summary>Runs a batch file on a console. Only its arguments may have characters outside ASCII.</summary>
    public async Task<WindowsRun> BatchAsync(string folder, string script, params string[] arguments)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "test.cmd"), $"@echo off\n{script}\n".ReplaceLineEndings("\r\n"));
        return await RunAsync("console", ["cmd.exe", "/c", "test.cmd", .. arguments], null, folder, Patience);
    }

    /// <summary>Runs a script in PowerShell, on a console.</summary>
    public Task<WindowsRun> PowerShellAsync(string folder, string script) => RunAsync(
        "console", [PowerShell, "-NoProfile", "-NonInteractive", "-Command", $"$ErrorActionPreference = 'Stop'; {script}"], null, folder, Patience);

    private static string ReadMetadata(string key) => typeof(WindowsBuild).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(each => each.Key == key).Value!;

    private ProcessStartInfo CreateStart(string program, string[] arguments, string folder, string errors)
    {
        var start = new ProcessStartInfo(
            "/bin/sh", ["-c", "exec \"$@\" 2> \"$0\"", errors, Path.Combine(Root, "tests", "helpers", "wine", program), .. arguments])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["WINEPATH"] = Tools;
        start.Environment.Remove(NodeExecutable.PathVariable);
        return start;
    }

    /// <summary>
    /// Reads standard output to its end, which comes only when no node has it. Standard error goes to a file: Wine itself gives that
    /// of a program to all that it starts.
    /// </summary>
    private async Task<WindowsRun> RunAsync(
        string program, string[] arguments, string? input, string folder, TimeSpan patience)
    {
        string errors = Path.Combine(_folder, $"errors-{Guid.NewGuid():N}");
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

/// <summary>The tests share one installation, and run one at a time.</summary>
[CollectionDefinition(nameof(OnWine))]
public sealed class OnWine : ICollectionFixture<WindowsBuild>;

/// <summary>How a program ended, and what it said.</summary>
public sealed record WindowsRun(int ExitCode, string Output, string Errors);

/// <summary>A test of the builds for Windows; skipped, with the reason, where they cannot run.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WindowsFactAttribute : FactAttribute
{
    public WindowsFactAttribute() => Skip = WindowsBuild.FindObstacle();
}
