namespace Wiber.PackageTests;

/// <summary>Tests which kind of programs an install selects, with stand-ins for the installed tool.</summary>
public sealed class ProgramKindTests : IDisposable
{
    private const string Store = ".dotnet/tools/.store/wiber/1.0.0/tools/";

    private readonly Workspace _home = new(isHome: true);

    public void Dispose() => _home.Dispose();

    [Theory]
    [InlineData("wiber-node wiber-node.dll", "ReadyToRun")]
    [InlineData("wiber-node.dll", "portable")]
    [InlineData("wiber-node", "trimmed")]
    public async Task An_update_keeps_the_installed_kind(string files, string kind)
    {
        Array.ForEach(files.Split(' '), file => _home.Write(Store + file, "wiber-node.runtimeconfig.json"));

        Assert.Equal(kind, await SelectAsync());
    }

    [UnixFact]
    public async Task Native_programs_stay_until_the_switch_is_turned_off()
    {
        Assert.Equal("native", await SelectAsync("-p:Native=true"));
        _home.Write(Store + "wiber-node");

        Assert.Equal("native", await SelectAsync());
        Assert.Equal("ReadyToRun", await SelectAsync("-p:Native=false"));
    }

    [UnixFact]
    public async Task Without_a_C_compiler_a_native_install_fails_with_the_remedy_before_it_compiles()
    {
        _home.Write("bin/cc", "#!/bin/sh\nexit 1\n");

        string output = await _home.RunAsync(
            "sh", "-c", """chmod +x bin/cc; ! PATH="$PWD/bin:$PATH" dotnet msbuild "$0" -p:Native=true""", Workspace.PackagesProject);

        Assert.Contains("add -Native:$false to build.ps1", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Compiling", output, StringComparison.Ordinal);
    }

    private Task<string> SelectAsync(params string[] options) =>
        _home.RunAsync("dotnet", ["msbuild", Workspace.PackagesProject, "-t:SelectThisSystem", "-getProperty:ThisKind", .. options]);
}
