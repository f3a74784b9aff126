using System.Text.RegularExpressions;

namespace Wiber.GuestTests;

/// <summary>The code blocks of one language on a page in docs/guides.</summary>
internal sealed partial class Guide
{
    private readonly List<(string Heading, string Code)> _blocks = [];

    private Guide(string name, string language = "sh")
    {
        string heading = "";
        foreach (Match match in HeadingOrBlock().Matches(File.ReadAllText(LocalMachine.InRepo($"docs/guides/{name}.md"))))
        {
            heading = match.Groups["heading"].Success ? match.Groups["heading"].Value : heading;
            if (match.Groups["language"].Value == language)
            {
                _blocks.Add((heading, match.Groups["code"].Value));
            }
        }
    }

    public static Guide Installation { get; } = new("installation");

    public static Guide Production { get; } = new("production");

    public static Guide Operations { get; } = new("operations");

    public static Guide Backup { get; } = new("backup");

    public static Guide Upgrades { get; } = new("upgrades");

    public static Guide Jobs { get; } = new("jobs", "powershell");

    /// <summary>The heading of each block.</summary>
    public IEnumerable<string> Headings => _blocks.Select(block => block.Heading);

    public string Block(string heading, int index = 0) =>
        _blocks.Where(block => block.Heading == heading).Select(block => block.Code).ElementAtOrDefault(index)
        ?? throw new ArgumentException($"The section \"{heading}\" has no block {index}.", nameof(heading));

    /// <summary>Returns a block's lines. The count makes a test fail if the guide gains a line that the test would skip.</summary>
    public string[] Lines(string heading, int count)
    {
        string[] lines = Block(heading).Split('\n');
        Assert.True(lines.Length == count, $"the block of \"{heading}\" has {lines.Length} lines, but the test runs {count}");
        return lines;
    }

    [GeneratedRegex(@"^#+ (?<heading>[^\n]+)$|^```(?<language>\w*)\n(?<code>.*?)\n```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex HeadingOrBlock();
}
