using Wiber.Client.Mirroring;

namespace Wiber.Tui.Formatting;

/// <summary>What comparing two clusters brought, as lines of text.</summary>
internal static class MirrorText
{
    private const int HashCharsShown = 16;

    public static IEnumerable<string> Of(IReadOnlyList<MirrorCheck> checks, Palette palette)
    {
        if (checks.Count == 0)
        {
            return [];
        }

        var table = new TextTable("topic", ">partition", ">messages", "sha-256", "compared") { WrapsLast = true };
        foreach (MirrorCheck check in checks)
        {
            string hash = check.Hash.Length > HashCharsShown ? check.Hash[..HashCharsShown].ToLowerInvariant() : "-";
            table.Add(
                new Cell(check.Topic),
                Cell.Of(check.Partition),
                Cell.Of(check.Count),
                new Cell(hash, Tone.Faint),
                new Cell(check.Describe(), check.IsIdentical ? Tone.Good : Tone.Bad));
        }

        return table.Lines(palette);
    }

    public static IEnumerable<string> Of(CutoverReport report, Palette palette) =>
    [
        .. Of(report.Topics, palette),
        .. report.Warnings.Select(each => $"warning: {each}"),
        .. report.Reasons.Select(each => $"not ready: {each}"),
        report.Ready ? "ready: the source can be switched off" : "do not switch the source off yet",
    ];
}
