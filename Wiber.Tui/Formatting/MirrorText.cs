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

        var table = new TextTable("topic", ">partition", ">messages", "sha-256", "compared");
        foreach (MirrorCheck check in checks)
        {
            string hash = check.Hash.Length > HashCharsShown ? check.Hash[..HashCharsShown].ToLowerInvariant() : "-";
            table.Add(
                new Cell(check.Topic),
                Cell.Of(check.Partition),
                Cell.Of(check.Count),
                new Cell(hash, Tone.Faint),
                check.IsRight ? new Cell("identical", Tone.Good) : new Cell(Describe(check), Tone.Bad));
        }

        return table.Lines(palette);
    }

    private static string Describe(MirrorCheck check)
    {
        string[] faults =
        [
            .. check.MissingCount > 0 ? [$"{check.MissingCount} missing"] : Array.Empty<string>(),
            .. check.RepeatedCount > 0 ? [$"{check.RepeatedCount} repeated"] : Array.Empty<string>(),
            .. check.DifferentCount > 0 ? [$"{check.DifferentCount} different"] : Array.Empty<string>(),
        ];
        return $"{string.Join(", ", faults)}, first at {check.FirstFault}";
    }
}
