using System.Globalization;
using Terminal.Gui.Input;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The log of a node: a heading, and the lines that end with the last one shown.</summary>
internal sealed class LogPane(Look look) : Panel(look)
{
    private int _index;
    private bool _hasBar;
    private long _end;

    /// <summary>It was clicked.</summary>
    public event Action<int>? Chosen;

    /// <summary>The wheel was turned over it; up is negative.</summary>
    public event Action<int, int>? Wheeled;

    /// <summary>Shows another node's log.</summary>
    /// <param name="index">Which.</param>
    /// <param name="hasBar">Whether a line separates it from the one at its left.</param>
    public void Take(int index, bool hasBar)
    {
        if ((index, hasBar) != (_index, _hasBar))
        {
            (_index, _hasBar) = (index, hasBar);
            SetNeedsDraw();
        }
    }

    protected override bool HasChanged(MonitorState before, MonitorState now)
    {
        if (_index >= now.Nodes.Length || _index >= before.Nodes.Length)
        {
            return true;
        }

        (NodeState old, NodeState node) = (before.Nodes[_index], now.Nodes[_index]);
        return node.Log.End != _end
            || (old.Id, old.LogView, old.LogColumn, old.Run, old.IsLeader) != (node.Id, node.LogView, node.LogColumn, node.Run, node.IsLeader)
            || (old.Term, before.Focus, before.IsLogBrief) != (node.Term, now.Focus, now.IsLogBrief)
            || (before.LogFilter, before.LogSearch, before.WrapsLines, before.Timestamps)
                != (now.LogFilter, now.LogSearch, now.WrapsLines, now.Timestamps);
    }

    protected override void Draw(MonitorState state)
    {
        if (_index >= state.Nodes.Length)
        {
            return;
        }

        NodeState node = state.Nodes[_index];
        _end = node.Log.End;
        WriteHead(0, Heading(node), Standing(state, node), _index == state.Focus);
        int left = _hasBar ? 1 : 0;
        for (int row = _hasBar ? 0 : Viewport.Height; row < Viewport.Height; row++)
        {
            Write(0, row, Look.Bar, Tone.Faint);
        }

        List<LogRow> rows = Rows(state, node, Viewport.Width - left, Viewport.Height - 1);
        for (int i = 0; i < rows.Count; i++)
        {
            DrawRow(left, i + 1, rows[i], state);
        }

        if (rows.Count == 0)
        {
            string empty = state.LogFilter is null ? "i shows the details" : $"no line contains \"{state.LogFilter}\"";
            Write(left, 1, node.Log.End == 0 ? "no log yet" : empty, Tone.Faint);
        }
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (Wheel(mouse) is not 0 and int lines)
        {
            Wheeled?.Invoke(_index, lines);
        }
        else if (mouse.IsSingleClicked)
        {
            Chosen?.Invoke(_index);
        }

        return true;
    }

    private string Heading(NodeState node)
    {
        string role = node switch
        {
            { Run: NodeRunState.Down } => " down",
            { IsLeader: true } => string.Create(CultureInfo.InvariantCulture, $" leader, term {node.Term}"),
            _ => "",
        };
        return string.Create(CultureInfo.InvariantCulture, $"{_index + 1} {node.Id}{role}");
    }

    private static string Standing(MonitorState state, NodeState node)
    {
        string filter = state.LogFilter is { } text ? $"only \"{text}\" " : "";
        string found = state.LogSearch is { } searched
            ? string.Create(CultureInfo.InvariantCulture, $"{node.Log.CountMatches(searched)} matches ")
            : "";
        long below = node.Log.End - 1 - node.LogView.BottomOf(node.Log);
        string place = node.LogView.IsFollowing ? "" : string.Create(CultureInfo.InvariantCulture, $"{below} below");
        return (filter + found + place).TrimEnd();
    }

    /// <summary>The rows from the last line shown upwards, in the order of the screen.</summary>
    private static List<LogRow> Rows(MonitorState state, NodeState node, int width, int height)
    {
        var rows = new List<LogRow>(Math.Max(0, height));
        long number = LogSearch.Find(node.Log, state.LogFilter, node.LogView.BottomOf(node.Log), -1);
        while (number >= 0 && rows.Count < height && width > 0)
        {
            IReadOnlyList<LogRow> line = state.Hides(node.Log, number) ? [] : LogRow.Of(node.Log[number], state, node.LogColumn, width);
            for (int i = line.Count - 1; i >= 0 && rows.Count < height; i--)
            {
                rows.Add(line[i]);
            }

            number = LogSearch.Find(node.Log, state.LogFilter, number - 1, -1);
        }

        rows.Reverse();
        return rows;
    }

    private void DrawRow(int left, int row, LogRow line, MonitorState state)
    {
        int column = Write(left, row, line.Text[..line.TimeLength], Tone.Faint);
        Write(column, row, line.Text[line.TimeLength..], line.Tone);
        Mark(left, row, line, state.LogFilter);
        Mark(left, row, line, state.LogSearch);
    }

    private void Mark(int left, int row, LogRow line, string? text)
    {
        int from = line.TimeLength;
        int found;
        while (text is not null && (found = line.Text.IndexOf(text, from, StringComparison.OrdinalIgnoreCase)) >= 0)
        {
            int column = left + TextColumns.Width(line.Text[..found]);
            Write(column, row, line.Text.Substring(found, text.Length), line.Tone, isReversed: true);
            from = found + text.Length;
        }
    }
}
