using Wiber.Fixtures.Raft.Transcripts.Runner;

namespace Wiber.FrontEndTests.Tui;

/// <summary>Compares what a user sees with a stored file. With WIBER_SCREENS=rewrite, it writes the file, to be read in the diff.</summary>
internal static class ScreenFile
{
    private const string Switch = "WIBER_SCREENS";
    private const string Rewrite = "rewrite";

    public static void Verify(string path, string actual, string testClass)
    {
        string? mode = Environment.GetEnvironmentVariable(Switch);
        Assert.True(mode is null or "" or Rewrite, $"{Switch} is '{mode}', but can only be '{Rewrite}'");
        if (mode == Rewrite)
        {
            File.WriteAllText(path, actual);
        }

        string expected = File.Exists(path) ? File.ReadAllText(path).ReplaceLineEndings("\n") : "";
        Assert.True(
            actual == expected,
            $"{Path.GetFileName(path)} differs (- expected, + shown). If that is right: {Switch}={Rewrite} dotnet test "
                + $"tests/Wiber.FrontEndTests -c Release --filter {testClass}\n{LineDiff.Between(expected, actual)}");
    }
}
