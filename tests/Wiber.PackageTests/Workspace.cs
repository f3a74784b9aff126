using System.Diagnostics;
using System.Reflection;

namespace Wiber.PackageTests;

/// <summary>A temporary folder outside the checkout, in which a test runs programs.</summary>
internal sealed class Workspace : IDisposable
{
    // Only ends a program that hangs.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly bool _isHome;

    /// <param name="isHome">True if programs see the folder as the user's home directory.</param>
    public Workspace(bool isHome) => _isHome = isHome;

    public static string RepoRoot => ReadMetadata("RepoRoot");

    public static string PackagesProject => Path.Combine(RepoRoot, "deploy", "packages.proj");

    /// <summary>The real user's package cache.</summary>
    public static string NuGetPackages => ReadMetadata("NuGetPackages");

    public string Folder { get; } = Directory.CreateTempSubdirectory("wiber package ").FullName;

    public string PathOf(params string[] parts) => Path.Combine([Folder, .. parts]);

    /// <summary>Copies a file to a path in this folder.</summary>
    public void Copy(string source, params string[] target)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(target))!);
        File.Copy(source, PathOf(target));
    }

    /// <summary>Creates a file and its folders.</summary>
    public void Write(string path, string content = "")
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(path))!);
        File.WriteAllText(PathOf(path), content);
    }

    /// <summary>Runs a script in a new PowerShell session and returns its output.</summary>
    public Task<string> RunPowerShellAsync(string script) => RunAsync(
        "dotnet",
        CopyPowerShell(),
        "-NoProfile",
        "-NonInteractive",
        "-Command",
        $"$ErrorActionPreference = 'Stop'; $ProgressPreference = 'SilentlyContinue'; {script}");

    /// <summary>Runs a program, requires exit code 0, and returns the trimmed standard output.</summary>
    public async Task<string> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string name in start.Environment.Keys.Where(IsRemoved).ToArray())
        {
            start.Environment.Remove(name);
        }

        start.Environment["DOTNET_NOLOGO"] = "1";
        start.Environment["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false";
        start.Environment["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false";
        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";

        // A build node that outlives the command would keep the output pipe open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        if (_isHome)
        {
            start.Environment["HOME"] = start.Environment["DOTNET_CLI_HOME"] = Folder;
            if (!OperatingSystem.IsWindows())
            {
                start.Environment["PATH"] = string.Join(':', start.Environment["PATH"]!.Split(':').Select(HideInstalledCli));
            }
        }

        using Process process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(Timeout);
        try
        {
            Task<string> errors = process.StandardError.ReadToEndAsync(deadline.Token);
            string output = await process.StandardOutput.ReadToEndAsync(deadline.Token);
            await process.WaitForExitAsync(deadline.Token);
            Assert.True(
                process.ExitCode == 0,
                $"{program} {string.Join(' ', arguments)} exited with {process.ExitCode}:\n{output}{await errors}");
            return output.Trim();
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    public void Dispose()
    {
        // Git makes its objects read-only, and Windows does not delete such files.
        if (OperatingSystem.IsWindows())
        {
            foreach (FileInfo file in new DirectoryInfo(Folder).EnumerateFiles("*", SearchOption.AllDirectories))
            {
                file.IsReadOnly = false;
            }
        }

        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>Replaces a PATH folder that has a Wiber CLI with links to its other programs, such as pwsh or sh.</summary>
    private string HideInstalledCli(string folder, int index)
    {
        if (!File.Exists(Path.Combine(folder, "wiber")))
        {
            return folder;
        }

        string links = PathOf(".path", $"{index}");
        if (!Directory.Exists(links))
        {
            Directory.CreateDirectory(links);
            foreach (FileInfo program in new DirectoryInfo(folder).GetFiles().Where(file => file.Name != "wiber"))
            {
                File.CreateSymbolicLink(Path.Combine(links, program.Name), program.FullName);
            }
        }

        return links;
    }

    /// <summary>True for variables that would lead a program back to the checkout, to a package feed or to the real home directory.</summary>
    private bool IsRemoved(string name) =>
        name.StartsWith("WIBER_", StringComparison.Ordinal)
        || name.EndsWith("_API_KEY", StringComparison.Ordinal)
        || name.StartsWith("GIT_", StringComparison.Ordinal)
        || (_isHome && (name.StartsWith("XDG_", StringComparison.Ordinal) || name == "PSModulePath"));

    private static string ReadMetadata(string key) =>
        typeof(Workspace).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == key).Value!;

    /// <summary>Beside a PowerShell that runs inside the repository, the module would find the repository's programs.</summary>
    private string CopyPowerShell()
    {
        string program = ReadMetadata("PowerShell");
        string source = Path.GetDirectoryName(program)!;
        if (!Directory.Exists(PathOf(".pwsh")))
        {
            foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
            {
                Copy(file, ".pwsh", Path.GetRelativePath(source, file));
            }
        }

        return PathOf(".pwsh", Path.GetFileName(program));
    }
}
