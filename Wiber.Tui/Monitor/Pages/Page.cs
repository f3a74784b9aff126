using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>Something that is shown in place of the logs, or asked or written below them.</summary>
/// <param name="Scope">Which keys it takes.</param>
internal abstract record Page(KeyScope Scope)
{
    /// <summary>Why the page is not current, or null.</summary>
    public string? Problem { get; init; }
}

/// <summary>Rows of which one is chosen.</summary>
/// <param name="Scope">Which keys it takes.</param>
/// <param name="Selected">The row chosen.</param>
internal abstract record ListPage(KeyScope Scope, int Selected) : Page(Scope)
{
    public abstract string Title { get; }

    public abstract int Count { get; }

    /// <summary>What is said where there are no rows.</summary>
    public abstract string EmptyText { get; }

    /// <summary>True until the first answer.</summary>
    public bool IsLoading { get; init; }

    /// <summary>The row that is chosen, as far as there are rows.</summary>
    public int Place => Math.Clamp(Selected, 0, Math.Max(0, Count - 1));

    public virtual ListPage Move(int rowCount) =>
        this with { Selected = (int)Math.Clamp((long)Place + rowCount, 0, Math.Max(0, Count - 1)) };
}

/// <summary>A text that is read.</summary>
/// <param name="Top">The first line shown.</param>
/// <param name="Scope">The keys that apply.</param>
internal abstract record TextPage(int Top, KeyScope Scope = KeyScope.Text) : Page(Scope)
{
    public abstract string Title { get; }

    /// <summary>The lines as they fit into a width.</summary>
    public abstract IReadOnlyList<string> Lines(int width);

    /// <summary>The lines, each as spans with their colors.</summary>
    public virtual IReadOnlyList<Cell[]> Cells(int width) => [.. Lines(width).Select(line => (Cell[])[new Cell(line)])];

    public TextPage Move(int lineCount, Room room) =>
        this with { Top = (int)Math.Clamp((long)Top + lineCount, 0, Math.Max(0, Lines(room.Width).Count - room.Height)) };
}

/// <summary>All that can be done, by name.</summary>
/// <param name="Commands">Those that have what was written.</param>
/// <param name="EmptyText">Shown when no command matches.</param>
/// <param name="Selected">The one chosen.</param>
internal sealed record CommandsPage(IReadOnlyList<MonitorKey> Commands, string EmptyText, int Selected = 0)
    : ListPage(KeyScope.Commands, Selected)
{
    public override string Title => "Commands";

    public override int Count => Commands.Count;

    public override string EmptyText { get; } = EmptyText;

    /// <summary>The matching commands that can run in <paramref name="below"/>, the state that the page is opened over.</summary>
    public static CommandsPage Of(string text, MonitorState below)
    {
        IReadOnlyList<MonitorKey> found = KeyTable.Search(text);
        string? rejection = found.Count == 0 ? null : below.FindRejection(found[0].Command);
        return new(
            [.. found.Where(binding => below.FindRejection(binding.Command) is null)],
            rejection is null ? "No command matches." : $"{found[0].Name}: {rejection}.");
    }
}

/// <summary>The key table.</summary>
internal sealed record HelpPage(bool IsReadOnly, int Top = 0) : TextPage(Top)
{
    private const int KeyColumns = 12;

    /// <summary>Two columns of rows need so much.</summary>
    private const int TwoColumnsMin = 110;

    public override string Title => IsReadOnly ? "Keys in read-only mode" : "Keys";

    public override IReadOnlyList<string> Lines(int width)
    {
        string[] lines =
            [.. KeyTable.All.Where(binding => binding.IsEnabled(IsReadOnly)).GroupBy(binding => binding.Section).SelectMany(Section)];
        if (width < TwoColumnsMin)
        {
            return lines;
        }

        int half = (lines.Length + 1) / 2;
        return [.. lines.Take(half).Select(
            (line, i) => (line.PadRight(width / 2) + lines.ElementAtOrDefault(half + i)).TrimEnd())];
    }

    public override IReadOnlyList<Cell[]> Cells(int width) =>
        [.. Lines(width).Select(line => (Cell[])[new Cell(line, line.StartsWith(' ') ? Tone.Plain : Tone.Accent)])];

    private static IEnumerable<string> Section(IGrouping<string, MonitorKey> section) => section
        .Select(binding => $"  {binding.KeyText.PadRight(KeyColumns)} {binding.Help}")
        .Prepend(KeyTable.Heading(section.Key))
        .Append("");
}

/// <summary>Asks before something is done.</summary>
/// <param name="Question">What to ask.</param>
/// <param name="Outlook">What will be left of the cluster.</param>
/// <param name="Command">What is done after a yes.</param>
/// <param name="Node">To which node, whatever has the focus by then.</param>
/// <param name="Text">The same from a shell.</param>
internal sealed record QuestionPage(string Question, Outlook Outlook, MonitorCommand Command, string Node, CommandText Text)
    : Page(KeyScope.Question)
{
    /// <summary>When the prompt was first on the screen; null until it has been drawn.</summary>
    public DateTimeOffset? ShownAt { get; init; }

    /// <summary>The action on a row instead of a node. It keeps its target even if the row moves while the prompt is open.</summary>
    public Effect? RowEffect { get; init; }
}

/// <summary>What a written line is for.</summary>
internal enum LinePurpose
{
    FilterLogs,
    SearchLog,
    FilterMessages,
    FilterList,
    FindJob,
}

/// <summary>A line that is written below the logs.</summary>
/// <param name="Purpose">What for.</param>
/// <param name="Text">What it begins with.</param>
internal sealed record LinePage(LinePurpose Purpose, string Text) : Page(KeyScope.Line);

/// <summary>A message that is written below the logs.</summary>
/// <param name="Topic">The topic that it begins with.</param>
internal sealed record PublishPage(string Topic) : Page(KeyScope.Form);
