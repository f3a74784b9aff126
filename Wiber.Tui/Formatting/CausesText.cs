namespace Wiber.Tui.Formatting;

/// <summary>Formats failed jobs by cause.</summary>
internal static class CausesText
{
    /// <summary>A narrower terminal omits the first time and the example, so that each cause stands beside its count.</summary>
    private const int DetailsWidthMin = 120;

    /// <summary>The reason can be in the middle of a response body.</summary>
    private const int TextCharsMax = 600;

    /// <summary>Returns a table with the columns that fit a terminal, or else with all.</summary>
    public static IEnumerable<string> ToTable(IReadOnlyList<JobCause> causes, Palette palette, bool needsQueue)
    {
        bool isTerminal = palette.Width is not null;
        Cell ToCell(DateTimeOffset? time) => Cell.Of(time is { } known ? palette.Format(known) : null);

        bool hasDetails = !(palette.Width < DetailsWidthMin);
        string first = isTerminal ? "first" : "first (UTC)";
        var table = new TextTable(">jobs", "queue", "id", first, isTerminal ? "latest" : "latest (UTC)", "example", "cause")
        {
            Optional = [.. needsQueue ? [] : (string[])["queue"], first, "example"],
            WrapsLast = true,
        };
        foreach ((JobCause cause, string text) in causes.Zip(Describe(causes)))
        {
            table.Add(
                Cell.Of(cause.Count) with { Tone = Tone.Bad },
                Cell.Of(needsQueue || !isTerminal ? cause.Queue : null),
                new Cell(cause.Id, Tone.Faint),
                ToCell(hasDetails ? cause.FirstFailedAt : null),
                ToCell(cause.LastFailedAt),
                Cell.Of(hasDetails ? cause.Job : null),
                new Cell(text));
        }

        return table.Lines(palette);
    }

    /// <summary>Returns the text of each cause, with its location if another cause of its queue reads the same.</summary>
    public static IEnumerable<string> Describe(IReadOnlyList<JobCause> causes)
    {
        ILookup<(string, string), JobCause> alike = causes.ToLookup(cause => (cause.Queue, cause.Text));
        return causes.Select(cause => JobError.Summarize(cause.Text, TextCharsMax)
            + (cause.Location is { } location && alike[(cause.Queue, cause.Text)].Skip(1).Any() ? $" ({location})" : ""));
    }
}
