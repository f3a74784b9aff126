using Terminal.Gui.Input;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The keys that fit into a line. A click does what the key does.</summary>
internal sealed class KeyBar(Look look) : Panel(look)
{
    private readonly List<(int End, MonitorCommand Command)> _places = [];

    public event Action<MonitorCommand>? Chosen;

    protected override bool HasChanged(MonitorState before, MonitorState now) =>
        (before.Scope, before.Top is null, before.ShowsRaft) != (now.Scope, now.Top is null, now.ShowsRaft);

    protected override void Draw(MonitorState state)
    {
        _places.Clear();
        int column = 0;
        foreach (MonitorKey binding in KeyTable.Hints(state.Scope, state.Cluster.IsReadOnly, state.ShowsRaft))
        {
            string key = binding.Keys[0].ToString();
            string hint = binding.Command == MonitorCommand.Leave && (state.Top is not null || state.ShowsRaft) ? "back" : binding.Hint!;
            if (column + key.Length + hint.Length + 1 > Viewport.Width)
            {
                break;
            }

            column = Write(column, 0, key, Tone.Accent);
            column = Write(column, 0, $" {hint}  ");
            _places.Add((column, binding.Command));
        }
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (mouse.IsSingleClicked && mouse.Position is { } place
            && _places.FirstOrDefault(each => place.X < each.End) is { End: > 0 } chosen)
        {
            Chosen?.Invoke(chosen.Command);
        }

        return true;
    }
}
