namespace Wiber.Node.Background.Jobs;

/// <summary>The latest lines of a followed job. Immutable.</summary>
/// <param name="Attempts">Consecutive lines of each attempt, by lease.</param>
internal sealed record JobTail(IReadOnlyList<PrintedLines> Attempts)
{
    private const int AttemptsMax = 16;

    /// <summary>The memory of a line apart from its text, in characters.</summary>
    private const int LineOverhead = 16;

    /// <summary>The largest request fits.</summary>
    private const int SizeMax = PrintedLines.CharsMax + (PrintedLines.CountMax * LineOverhead);

    public static JobTail Empty { get; } = new([]);

    /// <summary>Adds lines, which may repeat or overtake others, and drops the oldest ones.</summary>
    public JobTail Add(PrintedLines lines)
    {
        PrintedLines merged = Attempts.FirstOrDefault(each => each.Lease == lines.Lease) is { } known ? Merge(known, lines) : lines;
        PrintedLines[] all = [.. Attempts.Where(each => each.Lease != lines.Lease).Append(merged).OrderBy(each => each.Lease).TakeLast(AttemptsMax)];
        int free = SizeMax;
        for (int i = all.Length - 1; i >= 0; i--)
        {
            int dropped = all[i].Lines.Count;
            while (dropped > 0 && (free -= all[i].Lines[dropped - 1].Length + LineOverhead) >= 0)
            {
                dropped--;
            }

            all[i] = dropped == 0 ? all[i] : all[i] with { First = all[i].First + dropped, Lines = [.. all[i].Lines.Skip(dropped)] };
        }

        return new JobTail(all);
    }

    private static PrintedLines Merge(PrintedLines known, PrintedLines added)
    {
        (PrintedLines earlier, PrintedLines later) = known.Ended || added.Next < known.Next ? (added, known) : (known, added);
        return earlier.First < later.First && earlier.Next >= later.First
            ? later with { First = earlier.First, Lines = [.. earlier.Lines.Take((int)(later.First - earlier.First)), .. later.Lines] }
            : later;
    }
}
