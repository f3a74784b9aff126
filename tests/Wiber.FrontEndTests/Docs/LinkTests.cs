using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Wiber.FrontEndTests.Docs;

/// <summary>Every relative link in the top-level Markdown files and under docs/ points to an existing file and heading.</summary>
public sealed partial class LinkTests
{
    [Fact]
    public void Every_relative_link_and_anchor_resolves()
    {
        string root = Root();
        string[] pages =
        [
            .. Directory.GetFiles(root, "*.md"),
            .. Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories),
        ];
        Assert.Contains(Path.Combine(root, "README.md"), pages);

        string[] broken =
            [.. pages.SelectMany(page => FindBrokenLinks(page).Select(link => $"{Path.GetRelativePath(root, page)}: {link}"))];

        Assert.True(broken.Length == 0, $"Broken links:\n{string.Join('\n', broken)}");
    }

    [Fact]
    public void Missing_files_and_headings_are_reported()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        try
        {
            File.WriteAllText(
                Path.Combine(folder.FullName, "target.md"), "# `wiber up`, step 1\n## Limits\n## Limits\n```sh\n# comment\n```\n");
            string page = Path.Combine(folder.CreateSubdirectory("guides").FullName, "page.md");
            File.WriteAllText(page, """
                # Page
                [a](../target.md#wiber-up-step-1) [b](../target.md#limits-1) [c](#page) [d](https://example.org/x.md) `[e](code.md)`
                [f](target.md) [g](../target.md#comment) [h](#limits) ![i](picture.svg) [`j`](../target.md#limits-2)
                """);

            Assert.Equal(["target.md", "../target.md#comment", "#limits", "picture.svg", "../target.md#limits-2"], FindBrokenLinks(page));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static IEnumerable<string> FindBrokenLinks(string page) => RelativeLink()
        .Matches(InlineCode().Replace(ReadWithoutCodeBlocks(page), ""))
        .Select(match => match.Groups[1].Value)
        .Where(link => !Resolves(page, link));

    private static bool Resolves(string page, string link)
    {
        string[] parts = link.Split('#', 2);
        string target = parts[0].Length == 0 ? page : Path.GetFullPath(parts[0], Path.GetDirectoryName(page)!);
        return Path.Exists(target)
            && (parts.Length == 1 || Path.GetExtension(target) != ".md" || ReadAnchors(target).Contains(parts[1]));
    }

    /// <summary>Derives anchors as GitHub does: lower case, no punctuation, hyphens for spaces, and a number for each repeat.</summary>
    private static IEnumerable<string> ReadAnchors(string page) => Heading()
        .Matches(ReadWithoutCodeBlocks(page))
        .Select(match => Punctuation().Replace(match.Groups[1].Value.Trim(), "").Replace(' ', '-').ToLowerInvariant())
        .CountBy(anchor => anchor)
        .SelectMany(each => Enumerable.Range(0, each.Value).Select(repeat => repeat == 0 ? each.Key : $"{each.Key}-{repeat}"));

    private static string ReadWithoutCodeBlocks(string page) => CodeBlock().Replace(File.ReadAllText(page), "");

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("`[^`]*`")]
    private static partial Regex InlineCode();

    [GeneratedRegex(@"\]\((?!\w+:)([^)\s]+)\)")]
    private static partial Regex RelativeLink();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Punctuation();
}
