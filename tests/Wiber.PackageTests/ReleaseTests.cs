using System.IO.Compression;

namespace Wiber.PackageTests;

/// <summary>Tests the steps of the release workflow, with stand-ins for the programs and for every command that publishes.</summary>
public sealed class ReleaseTests : IDisposable
{
    private static readonly string Deploy = Path.Combine(Workspace.RepoRoot, "deploy");

    private readonly Workspace _home = new(isHome: true);

    public void Dispose() => _home.Dispose();

    [UnixFact]
    public async Task A_tag_must_name_the_version_of_its_commit()
    {
        string output = await _home.RunAsync(
            "sh", "-c", """! dotnet msbuild "$0" -t:CheckTag -p:Version=1.2.3 -p:ReleaseTag=v1.3.0""", Workspace.PackagesProject);

        Assert.Contains("Tag it v1.2.3", output, StringComparison.Ordinal);
    }

    [UnixFact]
    public async Task A_release_has_server_archives_and_checksums_and_goes_only_to_feeds_with_a_key()
    {
        string[] files =
        [
            "programs/osx-arm64/wiber", "programs/win-x64/wiber.exe", "packages/module/Wiber/Wiber.psd1", "packages/Wiber.1.2.3.nupkg",
            "packages/Wiber.win-x64.1.2.3.nupkg",
        ];
        Array.ForEach(files, file => _home.Write(file));

        await _home.RunAsync(
            "dotnet", "msbuild", Workspace.PackagesProject, "-t:CheckTag;PackArchive;CollectRelease", "-p:SkipCompile=true",
            "-p:Version=1.2.3", "-p:ReleaseTag=v1.2.3", "-p:Systems=osx-arm64 win-x64 any", $"-p:PackRoot={_home.Folder}/");
        string output = await _home.RunPowerShellAsync($$"""
            function gh { if ($args[1] -eq 'list') { $released } else { "gh $($args[1..2])" } }
            function dotnet { "push $(Split-Path $args[2] -Leaf)" }
            function Publish-PSResource([string] $Path) { "gallery $(Get-ChildItem $Path -Name)" }
            $released = 'v1.2.2'
            & '{{Deploy}}/Publish-Release.ps1' release 6> $null
            $released, $env:NUGET_API_KEY, $env:PSGALLERY_API_KEY = 'v1.2.3', 'a', 'b'
            & '{{Deploy}}/Publish-Release.ps1' release

            Add-Content release/Wiber.zip corrupt
            try { & '{{Deploy}}/Test-Release.ps1' release 6> $null } catch { "$_" }
            """);

        Assert.Equal(
            [
                "gh create v1.2.3", "push Wiber.win-x64.1.2.3.nupkg", "push Wiber.1.2.3.nupkg", "gallery Wiber.psd1",
                "SHA256SUMS does not match: Wiber.zip",
            ],
            output.Split('\n'));
        await _home.RunAsync(
            "tar", "-tf", "release/wiber-1.2.3-osx-arm64.tar.gz", "wiber-1.2.3-osx-arm64/wiber", "wiber-1.2.3-osx-arm64/Modules/Wiber/Wiber.psd1");
        using ZipArchive windows = ZipFile.OpenRead(_home.PathOf("release", "wiber-1.2.3-win-x64.zip"));
        Assert.NotNull(windows.GetEntry("wiber.exe"));
        Assert.NotNull(windows.GetEntry("Modules/Wiber/1.2.3/Wiber.Types.ps1xml"));
        Assert.Null(windows.GetEntry("wiber"));
    }
}
