using Terminal.Gui.Input;
using Terminal.Gui.ViewBase;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>A part of the screen that is text made of the state, and drawn again only if its part of the state has changed.</summary>
internal abstract class Panel(Look look) : View
{
    private const int WheelRows = 3;

    protected MonitorState? State { get; private set; }

    protected Look Look => look;

    /// <summary>How many rows the wheel was turned by; up is negative.</summary>
    public static int Wheel(Mouse mouse) => mouse.Flags.HasFlag(MouseFlags.WheeledUp) ? -WheelRows
        : mouse.Flags.HasFlag(MouseFlags.WheeledDown) ? WheelRows
        : 0;

    public void Show(MonitorState state)
    {
        bool isDue = State is null || HasChanged(State, state);
        State = state;
        if (isDue)
        {
            SetNeedsDraw();
        }
    }

    /// <summary>Whether what it shows is not the same any more.</summary>
    protected abstract bool HasChanged(MonitorState before, MonitorState now);

    protected abstract void Draw(MonitorState state);

    protected override bool OnDrawingContent(DrawContext? context)
    {
        if (State is not null)
        {
            Draw(State);
        }

        return true;
    }

    /// <summary>Writes text, cut at the edge; answers the column behind it.</summary>
    protected int Write(int column, int row, string text, Tone tone = Tone.Plain, bool isReversed = false)
    {
        string shown = look.Adapt(text);
        if (column < Viewport.Width && row >= 0 && row < Viewport.Height)
        {
            SetAttribute(look.Of(tone, isReversed));
            Move(column, row);
            AddStr(shown);
        }

        return column + TextColumns.Width(shown);
    }

    /// <summary>Writes text that ends with an ellipsis if it is wider than the rest of the row.</summary>
    protected void WriteLine(int column, int row, string text, Tone tone = Tone.Plain) =>
        Write(column, row, TextColumns.Truncate(look.Adapt(text), Math.Max(2, Viewport.Width - column)), tone);

    /// <summary>A rule over the whole width with a title in it, and a word at its end.</summary>
    protected void WriteHead(int row, string title, string end, bool isChosen)
    {
        Tone tone = isChosen ? Tone.Accent : Tone.Faint;
        Write(0, row, string.Concat(Enumerable.Repeat(look.Rule, Viewport.Width)), tone);
        int column = Write(1, row, $" {TextColumns.Truncate(title, Math.Max(2, Viewport.Width - 4))} ", isChosen ? Tone.Accent : Tone.Plain, isChosen);
        int endColumn = Viewport.Width - TextColumns.Width(end) - 3;
        if (end.Length > 0 && endColumn >= column)
        {
            Write(endColumn, row, $" {end} ", Tone.Faint);
        }
    }
}
