using System.IO.Compression;
using System.Text.RegularExpressions;

namespace Wiber.PackageTests;

/// <summary>Installs the tool and the module from out/packages into an empty home directory, and runs them there.</summary>
public sealed partial class InstallTests : IDisposable
{
    private static readonly string Packages = Path.Combine(Workspace.RepoRoot, "out", "packages");
    private static readonly string Project = Workspace.PackagesProject;

    private readonly string _version = ReadPackageVersion();
    private readonly Workspace _home = new(isHome: true);

    private string Tools => _home.PathOf(".dotnet", "tools");

    public void Dispose() => _home.Dispose();

    [Fact]
    public async Task The_tool_reports_the_version_of_its_package_and_passes_the_demo()
    {
        await _home.RunAsync("dotnet", "tool", "install", "--global", "Wiber", "--source", Packages);
        string wiber = Assert.Single(Directory.GetFiles(Tools, "wiber*"));

        Assert.Equal(OperatingSystem.IsWindows() ? "wiber.exe" : "wiber", Path.GetFileName(wiber));
        Assert.Equal($"wiber {_version}", await _home.RunAsync(wiber, "--version"));
        Assert.Contains("PASSED", await _home.RunAsync(wiber, "demo"), StringComparison.Ordinal);
    }

    /// <summary>A changed package of the same version is the hardest case, and it needs no second build.</summary>
    [Fact]
    public async Task Installing_the_tool_again_replaces_it_even_with_the_same_version()
    {
        const string NewFile = "second-build.txt";
        foreach (string package in Directory.GetFiles(Packages, "*.nupkg"))
        {
            _home.Copy(package, "packages", Path.GetFileName(package));
        }

        await InstallToolAsync();
        string installed = Directory.GetFiles(Tools, "wiber-node*", SearchOption.AllDirectories)[0];
        string system = Path.GetDirectoryName(installed)!.Split(Path.DirectorySeparatorChar).Last(folder => folder != "node");
        using (ZipArchive package = ZipFile.Open(
            _home.PathOf("packages", $"Wiber.{system}.{_version}.nupkg"), ZipArchiveMode.Update))
        {
            ZipArchiveEntry node = package.Entries.First(entry => entry.Name == Path.GetFileName(installed));
            package.CreateEntry(node.FullName[..^node.Name.Length] + NewFile);
        }

        await InstallToolAsync();

        Assert.Contains(NewFile, Directory.GetFiles(Path.GetDirectoryName(installed)!).Select(Path.GetFileName));
    }

    [UnixFact]
    public async Task The_module_carries_1000_messages_through_a_failover_on_its_own_nodes()
    {
        await _home.RunPowerShellAsync($"""
            Register-PSResourceRepository local -Uri (New-Item repository -ItemType Directory).FullName -Trusted
            Publish-PSResource -Path '{Path.Combine(Packages, "module", "Wiber")}' -Repository local
            Install-PSResource Wiber -Repository local
            """);

        string output = await _home.RunPowerShellAsync("""
            Start-WiberCluster -Ephemeral -Timeout 120
            1..500 | Send-WiberMessage numbers
            Get-WiberNode | Where-Object Role -eq Leader | Stop-WiberNode -Force
            501..1000 | Send-WiberMessage numbers
            (Receive-WiberMessage numbers -Consistency Linearizable).Payload -join ','
            (Get-Module Wiber).Version.ToString()
            (Invoke-RestMethod -NoProxy ([uri]::new((Get-WiberNode | Where-Object Role -eq Leader).Uri, '/v1/status'))).version
            Stop-WiberCluster -Force
            """);

        Assert.Equal([string.Join(',', Enumerable.Range(1, 1000)), _version, _version], output.Split('\n'));
    }

    [UnixFact]
    public async Task The_module_without_programs_works_as_a_client()
    {
        string zip = Path.Combine(Packages, "Wiber.zip");
        ZipFile.ExtractToDirectory(zip, _home.PathOf("modules"));
        string node =
            Directory.GetFiles(Path.Combine(Packages, "module", "Wiber", "node"), "wiber-node", SearchOption.AllDirectories)
            .Single(path => path.Contains(OperatingSystem.IsLinux() ? "linux-x64" : "osx-arm64", StringComparison.Ordinal));

        string output = await _home.RunPowerShellAsync($$"""
            Import-Module ./modules/Wiber
            $path, $env:PATH = $env:PATH, ''
            try { Start-WiberCluster -Ephemeral -Nodes 1 } catch { $_.FullyQualifiedErrorId.Split(',')[0] }
            try { Show-WiberDashboard -Config http://127.0.0.1:1 } catch { $_.FullyQualifiedErrorId.Split(',')[0] }

            $env:PATH, $env:WIBER_NODE = $path, '{{node}}'
            $cluster = Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 120 -PassThru
            $env:WIBER_NODE = $null
            Connect-WiberCluster -Uri (Get-WiberNode).Uri
            Send-WiberMessage chat 'from a small module'
            (Receive-WiberMessage chat).Payload
            Stop-WiberCluster -Config $cluster.Config -Force
            """);

        Assert.Equal(["NodeExecutableNotFound", "ConsoleNotFound", "from a small module"], output.Split('\n'));
    }

    [UnixFact]
    public async Task Installing_the_module_again_replaces_it_with_a_higher_the_same_or_a_lower_version()
    {
        string output = await _home.RunPowerShellAsync($$"""
            $null = New-Item packages/module/Wiber -ItemType Directory
            $build = 0
            foreach ($version in '0.2.9', '0.2.10', '0.2.10', '0.2.0.1') {
                $build++
                New-ModuleManifest packages/module/Wiber/Wiber.psd1 -ModuleVersion $version -Description "build $build"
                $null = dotnet msbuild '{{Project}}' '-t:InstallModule' "-p:PackRoot=$PWD/" "-p:Version=$version"
                (Import-Module Wiber -Force -PassThru).Description
                Remove-Module Wiber
            }
            """);

        Assert.Equal(["build 1", "build 2", "build 3", "build 4"], output.Split('\n'));
    }

    /// <summary>With the assemblies of the last build, and without precompiling them, which would take a minute.</summary>
    [UnixFact]
    public async Task The_install_from_source_provides_the_CLI_in_the_same_session_and_nodes_that_outlast_an_update()
    {
        string output = await _home.RunPowerShellAsync($$"""
            $env:NUGET_PACKAGES, $env:SkipCompile, $env:PublishReadyToRun = '{{Workspace.NuGetPackages}}', 'true', 'false'
            & '{{Path.Combine(Workspace.RepoRoot, "build.ps1")}}' -Task Install

            # Like a service, the programs cannot use the SDK's runtime: they would fail on this one.
            $null = New-Item broken/host/fxr/99.0.0 -ItemType Directory
            $env:DOTNET_ROOT = $env:DOTNET_ROOT_X64 = $env:DOTNET_ROOT_ARM64 = "$PWD/broken"
            wiber --version
            Remove-Item '{{Tools}}' -Recurse -Force
            Start-WiberCluster -Ephemeral -Nodes 1 -Timeout 120
            Remove-Item "$((Get-Module Wiber).ModuleBase)/node" -Recurse
            Send-WiberMessage chat installed
            (Receive-WiberMessage chat).Payload
            Test-Path (Get-Process -Id (Get-WiberNode).ProcessId).Path
            Stop-WiberCluster -Force
            """);

        Assert.Contains("Creating the ReadyToRun node", output, StringComparison.Ordinal);
        Assert.Matches(@"is installed\. Next: Start-WiberCluster -Ephemeral\nwiber [\d.]+\ninstalled\nTrue$", output);
    }

    private Task<string> InstallToolAsync() => _home.RunAsync(
        "dotnet", "msbuild", Project, "-t:InstallTool", $"-p:PackRoot={_home.Folder}/", $"-p:Version={_version}");

    private static string ReadPackageVersion()
    {
        Assert.True(
            Directory.Exists(Packages), $"{Packages} does not exist. Run: dotnet build deploy/packages.proj -t:PackPrograms");
        return Directory.GetFiles(Packages).Select(path => ToolPackageName().Match(Path.GetFileName(path)))
            .Single(name => name.Success).Groups[1].Value;
    }

    [GeneratedRegex(@"^Wiber\.([\d.]+)\.nupkg$")]
    private static partial Regex ToolPackageName();
}

/// <summary>A test that installs a PowerShell module or needs sh. It is skipped on Windows.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class UnixFactAttribute : FactAttribute
{
    /// <summary>Sets the reason for skipping.</summary>
    public UnixFactAttribute() =>
        Skip = OperatingSystem.IsWindows() ? "Windows has no sh, and would install the module for the real user" : null;
}
