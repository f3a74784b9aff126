using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Wiber.FrontEndTests.Docs;

/// <summary>Every security guarantee in docs/internals/test-coverage.md names tests, and those are there.</summary>
public sealed partial class SecurityPromiseTests
{
    [Fact]
    public void Every_promise_has_a_test()
    {
        string root = Root();
        string[] promises = [.. File.ReadLines(Path.Combine(root, "docs", "internals", "test-coverage.md"))
            .SkipWhile(line => !line.StartsWith("| Guarantee |", StringComparison.Ordinal)).Skip(2)];
        Assert.NotEmpty(promises);
        Assert.All(promises, promise => Assert.NotEmpty(TestName().Matches(promise)));
        ILookup<string?, string> files = Directory.EnumerateFiles(Path.Combine(root, "tests"), "*.cs", SearchOption.AllDirectories)
            .ToLookup<string, string?>(Path.GetFileNameWithoutExtension);
        foreach (Match name in promises.SelectMany(promise => TestName().Matches(promise)))
        {
            string file = Assert.Single(
                files[name.Groups[1].Value],
                path => !path.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal));
            Assert.Matches($@"\[\w*(Fact|Theory)\b[^;]* {name.Groups[2].Value}\(", File.ReadAllText(file));
        }
    }

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));

    [GeneratedRegex(@"`(\w+)\.(\w+)`")]
    private static partial Regex TestName();
}
