using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>A row of a log: a line, or a piece of a long one.</summary>
/// <param name="Text">What it shows.</param>
/// <param name="TimeLength">How many characters at its start are the time.</param>
/// <param name="Tone">How the rest looks.</param>
internal readonly record struct LogRow(string Text, int TimeLength, Tone Tone)
{
    private const int Indent = 2;
    private const int StoryRowsMax = 2;

    /// <summary>A line as rows of at most so many columns.</summary>
    public static IReadOnlyList<LogRow> Of(LogLine line, MonitorState state, int skippedColumns, int width)
    {
        string time = line.Time is not { } known ? "" : state.Timestamps switch
        {
            TimestampForm.Short => ShortText.Time(known) + " ",
            TimestampForm.Whole => ShortText.WholeTime(known) + " ",
            _ => "",
        };

        // Nearly all lines are of level INF; it says nothing.
        string level = line.Level is "" or "INF" ? "" : line.Level + " ";
        string text = (state.IsLogBrief ? line.Story : null) ?? (level + line.Text);
        Tone tone = ToneOf(line);
        if (!state.WrapsLines)
        {
            return [new LogRow(time + TextColumns.Skip(text, skippedColumns), time.Length, tone)];
        }

        IReadOnlyList<string> pieces = TextColumns.Wrap(time + text, width, Indent);
        if (state.IsLogBrief && pieces.Count > StoryRowsMax)
        {
            pieces = [pieces[0], TextColumns.Truncate($"{pieces[1]} {pieces[2].TrimStart()}", Math.Max(2, width))];
        }

        return [.. pieces.Select((piece, i) => new LogRow(piece, i == 0 ? Math.Min(time.Length, piece.Length) : 0, tone))];
    }

    private static Tone ToneOf(LogLine line) => line.Level switch
    {
        "WRN" => Tone.Warning,
        "ERR" or "CRT" => Tone.Bad,
        _ => Tone.Plain,
    };
}
