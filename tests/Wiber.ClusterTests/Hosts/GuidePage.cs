using System.Text.RegularExpressions;

namespace Wiber.ClusterTests.Hosts;

/// <summary>Reads the code blocks of a guide, for nodes that run as plain processes. A test must not install services on this machine.</summary>
internal static partial class GuidePage
{
    public static Queue<(string Heading, string Code)> ReadBlocks(string page, string language)
    {
        var blocks = new Queue<(string, string)>();
        string heading = "";
        string path = Path.Combine(Path.GetDirectoryName(GuideHosts.PlaceOf("ProductionGuide"))!, page);
        foreach (Match match in HeadingOrBlock().Matches(File.ReadAllText(path)))
        {
            heading = match.Groups["heading"].Success ? match.Groups["heading"].Value : heading;
            if (match.Groups["language"].Value == language)
            {
                string code = ServiceOptions().Replace(match.Groups["code"].Value, "").Replace("/var/lib/wiber/", "data/", StringComparison.Ordinal);
                Assert.DoesNotMatch("(?i)service|sudo|-user", code);
                blocks.Enqueue((heading, code));
            }
        }

        return blocks;
    }

    [GeneratedRegex(@"^## (?<heading>[^\n]+)$|^```(?<language>\w+)\n(?<code>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex HeadingOrBlock();

    [GeneratedRegex(" (sudo|--service|-Service)")]
    private static partial Regex ServiceOptions();
}
