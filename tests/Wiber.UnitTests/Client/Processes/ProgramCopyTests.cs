using Wiber.Admin.Processes;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>
/// Goal: running nodes do not mind when their program is replaced, and copies do not pile up. Method: a folder that looks like an
/// installation, and one for the copies.
/// </summary>
public sealed class ProgramCopyTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-copies-");

    private string Home => Path.Combine(_folder.FullName, "home");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void A_copy_has_all_of_the_daemon_and_nothing_else_of_its_folder()
    {
        string program = Install("1");

        using ProgramCopy copy = ProgramCopy.Take(program, Home);

        Assert.StartsWith(Home, copy.Program, StringComparison.Ordinal);
        string folder = Path.GetDirectoryName(copy.Program)!;
        Assert.Equal(
            ["Wiber.Client.dll", "in-use", "runtimes/x/native.so", "wiber-node.dll"],
            Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories)
                .Select(file => Path.GetRelativePath(folder, file).Replace('\\', '/')).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_same_program_is_copied_once()
    {
        string program = Install("1");
        using ProgramCopy first = ProgramCopy.Take(program, Home);
        using ProgramCopy second = ProgramCopy.Take(program, Home);

        Assert.Equal(first.Program, second.Program);
        Assert.Single(Directory.GetDirectories(Home));
    }

    [Fact]
    public void A_copy_goes_when_another_is_made_and_nobody_uses_it()
    {
        string old;
        using (ProgramCopy unused = ProgramCopy.Take(Install("1"), Home))
        {
            old = unused.Program;
        }

        using ProgramCopy used = ProgramCopy.Take(Install("2"), Home);
        Assert.False(File.Exists(old));

        using ProgramCopy next = ProgramCopy.Take(Install("3"), Home);

        Assert.True(File.Exists(used.Program));
        Assert.True(File.Exists(next.Program));
    }

    [Fact]
    public void Starts_at_the_same_time_share_a_copy()
    {
        string program = Install("1");
        string[] taken = [.. Enumerable.Range(0, 16).AsParallel().WithDegreeOfParallelism(16)
            .Select(_ =>
            {
                using ProgramCopy copy = ProgramCopy.Take(program, Home);
                return File.Exists(copy.Program) ? copy.Program : "none";
            })];

        Assert.StartsWith(Home, Assert.Single(taken.Distinct()), StringComparison.Ordinal);
        Assert.Single(Directory.GetDirectories(Home));
    }

    [Fact]
    public void Where_no_copy_can_be_made_the_program_runs_from_its_own_place()
    {
        string program = Install("1");
        File.WriteAllText(Home, "a file");

        using ProgramCopy copy = ProgramCopy.Take(program, Home);

        Assert.Equal(program, copy.Program);
    }

    private string Install(string version)
    {
        string folder = Path.Combine(_folder.FullName, version);
        foreach (string file in (string[])["wiber-node.dll", "Wiber.Client.dll", "runtimes/x/native.so", "wiber", "cluster.toml", "data/n1/identity"])
        {
            string path = Path.Combine(folder, file);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, version);
        }

        return Path.Combine(folder, "wiber-node.dll");
    }
}
