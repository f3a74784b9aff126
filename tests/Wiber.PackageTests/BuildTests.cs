namespace Wiber.PackageTests;

/// <summary>
/// Tests the repository's MSBuild files on a one-line program in a new Git repository, whose first commit is release 1.2.
/// </summary>
public sealed class BuildTests : IAsyncLifetime
{
    private const string WithoutHistory = "1.2.0.1";

    private static readonly string[] Release = ["-p:ReleaseVersion=1.2", "-p:ReleaseCommitCount=1"];
    private static readonly string[] BuildFiles = ["Directory.Build.props", "Directory.Build.targets", "eng/Version.props"];

    private readonly Workspace _workspace = new(isHome: false);

    public async ValueTask InitializeAsync()
    {
        foreach (string file in BuildFiles)
        {
            _workspace.Copy(Path.Combine(Workspace.RepoRoot, file), "repo", file);
        }

        await File.WriteAllTextAsync(
            _workspace.PathOf("repo", "Program.cs"), """Console.WriteLine(AppContext.GetData("Wiber.Version"));""");
        await File.WriteAllTextAsync(_workspace.PathOf("repo", "probe.csproj"), """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <OutputType>Exe</OutputType>
                <RunAnalyzersDuringBuild>false</RunAnalyzersDuringBuild>
              </PropertyGroup>
            </Project>
            """);
        await GitAsync("init");
        await GitAsync("add", ".");
        await CommitAsync();
    }

    public ValueTask DisposeAsync()
    {
        _workspace.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task A_commit_increases_the_version_of_a_program_without_recompiling_it()
    {
        string program = _workspace.PathOf("repo", "bin", "Release", "net11.0", "probe.dll");
        await BuildAsync("build");
        Assert.Equal("1.2.0", await _workspace.RunAsync("dotnet", program));
        DateTime compiled = File.GetLastWriteTimeUtc(program);

        await CommitAsync();
        await BuildAsync("build");

        Assert.Equal("1.2.1", await _workspace.RunAsync("dotnet", program));
        Assert.Equal(compiled, File.GetLastWriteTimeUtc(program));
    }

    [Fact]
    public async Task A_worktree_counts_its_own_commits()
    {
        await CommitAsync();
        await GitAsync("worktree", "add", "--detach", "../worktree");
        await CommitAsync();

        Assert.Equal("1.2.1", await ReadVersionAsync("worktree"));
    }

    [Fact]
    public async Task A_shallow_clone_does_not_take_the_version_of_another_commit()
    {
        await CommitAsync();
        await CommitAsync();
        await GitAsync("clone", "--no-local", "--depth", "2", ".", "../shallow");

        Assert.Equal(WithoutHistory, await ReadVersionAsync("shallow"));
    }

    [Theory]
    [InlineData("archive")]
    [InlineData("repo/archive")]
    public async Task A_source_archive_has_a_version_even_inside_another_repository(string folder)
    {
        _workspace.Copy(_workspace.PathOf("repo", "eng", "Version.props"), folder, "eng", "Version.props");

        Assert.Equal(WithoutHistory, await ReadVersionAsync(folder));
    }

    [Fact]
    public async Task Publishing_for_a_system_takes_the_assembly_of_the_last_build_and_leaves_that_build_intact()
    {
        string assets = _workspace.PathOf("repo", "obj", "project.assets.json");
        await BuildAsync("build");
        string restored = await File.ReadAllTextAsync(assets);
        await File.WriteAllTextAsync(_workspace.PathOf("repo", "Program.cs"), "does not compile");

        await BuildAsync("publish", "--use-current-runtime", "-p:ReusesAssemblies=true", "-o", "published");

        Assert.Equal("1.2.0", await _workspace.RunAsync("dotnet", _workspace.PathOf("published", "probe.dll")));
        Assert.Equal(restored, await File.ReadAllTextAsync(assets));
    }

    [Fact]
    public async Task A_package_build_works_in_a_folder_with_a_comma_and_an_apostrophe_and_does_not_record_its_path()
    {
        const string Folder = "O'Brien, a=b";
        Directory.Move(_workspace.PathOf("repo"), _workspace.PathOf(Folder));
        await File.WriteAllTextAsync(_workspace.PathOf(Folder, "Program.cs"), """
            Print();
            static void Print([System.Runtime.CompilerServices.CallerFilePath] string path = "") => Console.WriteLine(path);
            """);

        await _workspace.RunAsync("dotnet", "publish", Folder, "-p:UseSourceLink=true", "-p:PublishDir=../published/");

        Assert.Equal("/_/Program.cs", await _workspace.RunAsync("dotnet", _workspace.PathOf("published", "probe.dll")));
    }

    private Task<string> BuildAsync(string command, params string[] options) =>
        _workspace.RunAsync("dotnet", [command, "repo", "-c", "Release", .. Release, .. options]);

    private Task<string> ReadVersionAsync(string folder) => _workspace.RunAsync(
        "dotnet", ["msbuild", $"{folder}/eng/Version.props", "-t:ComputeBuildVersion", "-getProperty:BuildVersion", .. Release]);

    private Task<string> CommitAsync() => GitAsync(
        "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false",
        "commit", "--allow-empty", "-m", "change");

    private Task<string> GitAsync(params string[] arguments) => _workspace.RunAsync("git", ["-C", "repo", .. arguments]);
}
