using Terminal.Gui.ViewBase;
using Terminal.Gui.Views;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>
/// Something that is asked or written below the logs, which go on above it. Made when it is wanted: text fields bring menus along.
/// </summary>
internal abstract class Entry : View
{
    protected Entry(Action<MonitorEvent> tell)
    {
        Tell = tell;
        CanFocus = true;
        Width = Dim.Fill();
    }

    /// <summary>How many rows it takes.</summary>
    public abstract int Rows { get; }

    protected Action<MonitorEvent> Tell { get; }

    /// <summary>What a page asks for; null if it asks nothing.</summary>
    public static Entry? Of(Page? page, Look look, Action<MonitorEvent> tell) => page switch
    {
        LinePage line => new LineEntry(line, tell),
        CommandsPage => new NameEntry(tell),
        QuestionPage question => new QuestionEntry(question, look, tell),
        PublishPage publish => new PublishForm(publish, tell),
        _ => null,
    };

    /// <summary>Equal for two pages that the same view can show.</summary>
    public static object? IdentityOf(Page? page) => page switch
    {
        QuestionPage question => question with { ShownAt = null },
        LinePage or PublishPage => page,
        _ => page?.GetType(),
    };

    /// <summary>Puts the cursor where writing begins.</summary>
    public virtual void Begin()
    {
    }

    /// <summary>What was written is done.</summary>
    public virtual void Confirm()
    {
    }

    protected static Label Caption(string text, Pos x, int y) => new() { Text = text, X = x, Y = y, CanFocus = false };
}

/// <summary>A line: a filter, or a text to search.</summary>
internal sealed class LineEntry : Entry
{
    private readonly TextField _field;

    public LineEntry(LinePage line, Action<MonitorEvent> tell)
        : base(tell)
    {
        Label label = Caption(
            line.Purpose switch
            {
                LinePurpose.FilterLogs => "Filter logs:",
                LinePurpose.SearchLog => "Search logs:",
                LinePurpose.FilterList => "Filter:",
                LinePurpose.FindJob => "Find a job (ID, key or error):",
                _ => "Filter (text, sender=, recipient=, key=, id=):",
            },
            0,
            0);
        _field = new TextField { Text = line.Text, X = Pos.Right(label) + 1, Width = Dim.Fill() };
        _field.ValueChanged += (_, _) => Tell(new MonitorEvent.TextTyped(_field.Text));
        Add(label, _field);
    }

    public override int Rows => 1;

    public override void Begin()
    {
        _field.SetFocus();
        _field.MoveEnd();
    }

    public override void Confirm() => Tell(new MonitorEvent.LineWritten(_field.Text));
}

/// <summary>The name of a command; the list above has those that match.</summary>
internal sealed class NameEntry : Entry
{
    private readonly TextField _field;

    public NameEntry(Action<MonitorEvent> tell)
        : base(tell)
    {
        Label label = Caption("Command:", 0, 0);
        _field = new TextField { X = Pos.Right(label) + 1, Width = Dim.Fill() };
        _field.ValueChanged += (_, _) => Tell(new MonitorEvent.TextTyped(_field.Text));
        Add(label, _field);
    }

    public override int Rows => 1;

    public override void Begin() => _field.SetFocus();
}

/// <summary>A question with what will be left of the cluster, and the lines that do the same from a shell.</summary>
internal sealed class QuestionEntry : Entry
{
    private const int ButtonColumns = 26;

    public QuestionEntry(QuestionPage question, Look look, Action<MonitorEvent> tell)
        : base(tell)
    {
        Outlook outlook = question.Outlook;
        Label Line(string text, int row, Tone tone)
        {
            Label line = Caption(look.Adapt(text), 1, row);
            line.SetScheme(look.Cell(tone, isRow: false));
            FrameChanged += (_, _) => line.Text = look.Adapt(
                TextColumns.Truncate(look.Adapt(text), Math.Max(2, Frame.Width - 1 - (row == 0 ? ButtonColumns + 1 : 0))));
            return line;
        }

        Add(
            Line(question.Question, 0, Tone.Warning),
            Line(outlook.Text, 1, outlook.IsEnough ? Tone.Plain : Tone.Strong),
            Line(ActionText.Line($"{question.Text.Shell}   {question.Text.Cmdlet}"), 2, Tone.Faint),
            Choice("Yes (y)", Pos.AnchorEnd(ButtonColumns), MonitorCommand.Accept),
            Choice("No (n)", Pos.AnchorEnd(12), MonitorCommand.Decline));
    }

    public override int Rows => 3;

    private Button Choice(string text, Pos x, MonitorCommand command)
    {
        // No focus: Enter answers nothing.
        var button = new Button { Text = text, X = x, CanFocus = false, ShadowStyle = ShadowStyles.None };
        button.Accepting += (_, accepting) =>
        {
            accepting.Handled = true;
            Tell(new MonitorEvent.Commanded(command));
        };
        return button;
    }
}
