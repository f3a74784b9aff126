using System.Drawing;
using Terminal.Gui.Input;
using Terminal.Gui.ViewBase;
using Terminal.Gui.Views;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>
/// The whole screen: menus, nodes and charts, logs or what is in their place, what is asked or written, events, keys. It shows the
/// state, and tells what the user does.
/// </summary>
internal sealed class MonitorWindow : Runnable
{
    private const int LogRowsMin = 5;
    private const int ChartColumnsMin = 14;

    /// <summary>Alt+Enter as terminals send it that do not know the keyboard protocol of kitty: Enter is Ctrl+M there.</summary>
    private static readonly Key OldAltEnter = Key.M.WithCtrl.WithAlt;

    private readonly Look _look;
    private readonly Action<MonitorEvent> _tell;
    private readonly ClusterLine _cluster;
    private readonly Grid _nodes;
    private readonly Chart _rate;
    private readonly Chart _latency;
    private readonly ProblemLines _problems;
    private readonly LogPanes _logs;
    private readonly RaftPanel _raft;
    private readonly PagePanel _page;
    private readonly EventLines _events;
    private readonly KeyBar _keys;
    private MainMenu? _menu;
    private MonitorState? _state;
    private Entry? _entry;
    private Entry? _left;
    private object? _asked;

    public MonitorWindow(Look look, Action<MonitorEvent> tell)
    {
        (_look, _tell) = (look, tell);
        void Run(MonitorCommand command) => tell(new MonitorEvent.Commanded(command));
        _cluster = new ClusterLine(look) { X = MainMenu.Width, Width = Dim.Fill(), Height = 1 };
        _nodes = new Grid(look, isRow: false) { Y = 1, Width = Dim.Fill() };
        _rate = new Chart(look, Chart.RateTitle, state => state.Rate.PerSecond) { Y = 1, Height = Dim.Height(_nodes) };
        _latency = new Chart(look, Chart.LatencyTitle, state => state.Latencies) { Y = 1, Height = Dim.Height(_nodes) };
        _problems = new ProblemLines(look) { Y = Pos.Bottom(_nodes), Width = Dim.Fill() };
        _logs = new LogPanes(look) { Width = Dim.Fill() };
        _raft = new RaftPanel(look) { Width = Dim.Fill(), Visible = false };
        _page = new PagePanel(look) { Width = Dim.Fill(), Visible = false };
        _events = new EventLines(look) { Width = Dim.Fill() };
        _keys = new KeyBar(look) { Y = Pos.AnchorEnd(1), Width = Dim.Fill(), Height = 1 };
        _nodes.Chosen += (row, _) => tell(new MonitorEvent.NodeChosen(row));
        _logs.Chosen += node => tell(new MonitorEvent.NodeChosen(node));
        _logs.Wheeled += (node, lines) => tell(new MonitorEvent.LogScrolled(node, lines));
        _raft.Wheeled += events => tell(new MonitorEvent.RaftScrolled(events));
        _page.Rows.Chosen += (row, isOpened) => tell(new MonitorEvent.RowChosen(row, isOpened));
        _page.Rows.Wheeled += rows => tell(new MonitorEvent.PageScrolled(rows));
        _page.Lines.Wheeled += rows => tell(new MonitorEvent.PageScrolled(rows));
        _keys.Chosen += Run;
        _problems.Chosen += () => Run(MonitorCommand.ShowProblems);
        Add(_cluster, _nodes, _rate, _latency, _problems, _logs, _raft, _page, _events, _keys);
    }

    /// <summary>Adds the menus. They are many views, and nobody misses them in the first frame.</summary>
    public void AddMenus()
    {
        _menu = new MainMenu(command => _tell(new MonitorEvent.Commanded(command)));
        Add(_menu.Bar);
        if (_state is { } state)
        {
            _menu.Show(state);
        }
    }

    /// <summary>What the log in focus, or the page in the place of the logs, has of the screen.</summary>
    public Room Room => _page.Visible ? _page.Room : _logs.Room;

    public void Show(MonitorState state)
    {
        MonitorState? before = _state;
        _state = state;
        if (before is null || !ReferenceEquals(before.Pages, state.Pages) || before.Nodes.Length != state.Nodes.Length
            || (before.Problems?.Count, before.ShowsRaft) != (state.Problems?.Count, state.ShowsRaft))
        {
            Arrange(state);
            _menu?.Show(state);
        }

        if (before is null || before.Nodes != state.Nodes || before.Now.Second != state.Now.Second
            || (before.Focus, before.ShowsSelectedNode) != (state.Focus, state.ShowsSelectedNode))
        {
            PlaceCharts(state);
            _nodes.Show(NodeTable.Of(_look, state), state.Focus);
        }

        _cluster.Show(state);
        _rate.Show(state);
        _latency.Show(state);
        _problems.Show(state);
        _events.Show(state);
        _keys.Show(state);
        if (state.Shown is { } page)
        {
            _page.Show(state, page);
        }
        else if (state.ShowsRaft)
        {
            _raft.Show(state);
        }
        else
        {
            _logs.Show(state);
        }
    }

    /// <summary>Keys go by the key table before any view has them; where text is written, the rest is text.</summary>
    public void Press(Key key)
    {
        if ((key == Key.Enter.WithAlt || key == OldAltEnter) && _entry is PublishForm form && form.TakeLine())
        {
            key.Handled = true;
            return;
        }

        if (_state is not { } state || App?.Popovers?.GetActivePopover() is not null || _menu?.Bar.Active is true
            || KeyStroke.Of(key) is not { } stroke || KeyTable.Find(state.Scope, stroke) is not { } binding)
        {
            return;
        }

        switch (binding.Command)
        {
            case MonitorCommand.NextField or MonitorCommand.PreviousField:
                return;
            case MonitorCommand.Confirm when state.Scope is KeyScope.Line or KeyScope.Form:
                _entry?.Confirm();
                break;
            case MonitorCommand.EraseField:
                if (App?.Navigation?.GetFocused() is { } field)
                {
                    field.Text = "";
                }

                break;
            default:
                _tell(new MonitorEvent.KeyPressed(stroke));
                break;
        }

        key.Handled = true;
    }

    protected override void OnFrameChanged(in Rectangle frame)
    {
        base.OnFrameChanged(frame);
        if (_state is { } state)
        {
            Arrange(state);
            PlaceCharts(state);
        }
    }

    /// <summary>The charts get up to a fifth of the width each, but only what the table can spare. An empty one gives way first.</summary>
    private void PlaceCharts(MonitorState state)
    {
        int spare = Frame.Width - NodeTable.MeasureEssentials(_look, state);
        Chart[] charts = [_rate, _latency];
        Chart[] shown = spare >= 2 * ChartColumnsMin ? charts : [.. charts.Where(chart => !chart.IsEmpty(state)).Take(spare / ChartColumnsMin)];
        int width = Math.Max(ChartColumnsMin, Math.Min(Frame.Width / 5, spare / Math.Max(1, shown.Length)));
        _nodes.Width = Frame.Width - (shown.Length * width);
        foreach (Chart chart in charts)
        {
            chart.Visible = shown.Contains(chart);
            chart.X = Frame.Width - ((shown.Length - Array.IndexOf(shown, chart)) * width) + 1;
            chart.Width = width - 1;
        }
    }

    /// <summary>Gives what is asked or written its rows, and the logs the rest.</summary>
    private void Arrange(MonitorState state)
    {
        int eventRows = Frame.Height switch { < 20 => 1, < 36 => 2, < 56 => 4, _ => 8 };
        object? asked = Entry.IdentityOf(state.Top);
        bool isNew = !Equals(asked, _asked);
        if (isNew)
        {
            // It may be the one that is telling this: it goes when the next one comes.
            Remove(_entry);
            _left?.Dispose();
            (_left, _entry, _asked) = (_entry, Entry.Of(state.Top, _look, _tell), asked);
        }

        int bottom = 1 + eventRows + (_entry?.Rows ?? 0);
        if (_entry is not null)
        {
            _entry.Y = Pos.AnchorEnd(bottom);
            _entry.Height = _entry.Rows;
        }

        if (isNew && _entry is not null)
        {
            Add(_entry);
            _entry.Begin();
        }

        int problemRows = ProblemLines.CountRows(state, Frame.Height);
        _problems.Height = problemRows;
        _nodes.Height = Math.Clamp(Frame.Height - bottom - problemRows - LogRowsMin, 2, state.Nodes.Length + 1);
        _events.Y = Pos.AnchorEnd(1 + eventRows);
        _events.Height = eventRows;
        _page.Visible = state.Shown is not null;
        _raft.Visible = !_page.Visible && state.ShowsRaft;
        _logs.Visible = !_page.Visible && !state.ShowsRaft;
        _logs.Y = _raft.Y = _page.Y = Pos.Bottom(_problems);
        _logs.Height = _raft.Height = _page.Height = Dim.Fill(bottom);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _left?.Dispose();
        }

        base.Dispose(disposing);
    }
}
