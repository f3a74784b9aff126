using System.Globalization;
using Terminal.Gui.Input;
using Terminal.Gui.ViewBase;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>What is in the place of the logs: a heading, and a table or a text below it.</summary>
internal sealed class PagePanel : View
{
    private readonly PageHead _head;
    private readonly PageText _text;
    private readonly Grid _grid;
    private Page? _page;
    private int _headRows = 1;

    public PagePanel(Look look)
    {
        _head = new PageHead(look) { Width = Dim.Fill(), Height = 1 };
        _text = new PageText(look) { Y = 1, Width = Dim.Fill(), Height = Dim.Fill() };
        _grid = new Grid(look, isRow: true) { Y = 1, Width = Dim.Fill(), Height = Dim.Fill() };
        Add(_head, _text, _grid);
    }

    public Grid Rows => _grid;

    public PageText Lines => _text;

    /// <summary>What rows or lines have of the screen.</summary>
    public Room Room => new(Frame.Width, Math.Max(1, Frame.Height - _headRows - (_grid.Visible ? 1 : 0)));

    public void Show(MonitorState state, Page page)
    {
        int headRows = 1 + PageSummary.Of(page, state.Now).Count;
        if (headRows != _headRows)
        {
            _headRows = headRows;
            _head.Height = headRows;
            _text.Y = _grid.Y = headRows;
        }

        _head.Show(state);
        _text.Show(state);
        _grid.Visible = page is ListPage { Count: > 0 };
        _text.Visible = !_grid.Visible;
        if (page is ListPage { Count: > 0 } list && !ReferenceEquals(page, _page))
        {
            _grid.Show(ListRows.Of(list, state), list.Place);
        }

        _page = page;
    }

    private sealed class PageHead(Look look) : Panel(look)
    {
        protected override bool HasChanged(MonitorState before, MonitorState now) => !ReferenceEquals(before.Shown, now.Shown);

        protected override void Draw(MonitorState state)
        {
            switch (state.Shown)
            {
                case ListPage list:
                    WriteHead(0, list.Title, Place(list), isChosen: true);
                    break;
                case TextPage text:
                    int count = text.Lines(Viewport.Width).Count;
                    string place = string.Create(CultureInfo.InvariantCulture, $"from line {text.Top + 1} of {count}");
                    WriteHead(0, text.Title, count > state.Room.Height ? place : "", isChosen: true);
                    break;
            }

            foreach ((int row, Cell line) in PageSummary.Of(state.Shown, state.Now).Index())
            {
                WriteLine(0, row + 1, line.Text, line.Tone);
            }
        }

        private static string Place(ListPage list)
        {
            string place = string.Create(
                CultureInfo.InvariantCulture, $"{(list.Count == 0 ? 0 : list.Place + 1)} of {list.Count}");
            string standing = list switch
            {
                JobsPage jobs => (jobs.After is null ? "" : "N first page, ") + (jobs.Loaded.Next is null ? "" : "n next page, "),
                TopicPage { IsLoadingOlder: true } => "loading older, ",
                TopicPage topic => (topic.IsFollowing ? "following, " : "paused, ") + (topic.Before is null ? "" : "older above, "),
                _ => "",
            };
            return standing + place;
        }
    }
}

/// <summary>A text that is read, or why a list is empty.</summary>
internal sealed class PageText(Look look) : Panel(look)
{
    /// <summary>The wheel was turned; up is negative.</summary>
    public event Action<int>? Wheeled;

    protected override bool HasChanged(MonitorState before, MonitorState now) => !ReferenceEquals(before.Shown, now.Shown);

    protected override void Draw(MonitorState state)
    {
        switch (state.Shown)
        {
            case ListPage list:
                string text = list.Problem ?? (list.IsLoading ? "loading" : list.EmptyText);
                WriteLine(1, 0, text, list.Problem is null ? Tone.Faint : Tone.Bad);
                break;
            case TextPage page:
                IReadOnlyList<Cell[]> lines = page.Cells(Viewport.Width);
                for (int i = 0; i < Viewport.Height && page.Top + i < lines.Count; i++)
                {
                    int column = 0;
                    foreach (Cell span in lines[page.Top + i])
                    {
                        column = Write(column, i, span.Text, span.Tone);
                    }
                }

                break;
        }
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (Wheel(mouse) is not 0 and int lines)
        {
            Wheeled?.Invoke(lines);
        }

        return true;
    }
}
