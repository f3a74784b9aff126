using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Reducing;
using Wiber.Tui.Monitor.Sources;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor;

/// <summary>
/// Makes the next state of events and shows it, on the thread that draws: what the user does at once, what nodes and logs bring a
/// few times a second, all that waits at a time.
/// </summary>
/// <param name="queue">What nodes and logs bring.</param>
/// <param name="run">Does what the state asks for.</param>
/// <param name="show">Shows a state.</param>
/// <param name="time">The clock.</param>
internal sealed class MonitorLoop(EventQueue queue, Action<Effect> run, Action<MonitorState> show, TimeProvider time)
{
    /// <summary>Eyes follow no faster, and every time is work for the terminal.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Nobody reads logs that run as fast as this; they need not be drawn as often.</summary>
    private static readonly TimeSpan FloodInterval = TimeSpan.FromMilliseconds(250);

    private const int FloodLines = 10;

    private long _lastLook;
    private int _floods;

    public required MonitorState State { get; set; }

    /// <summary>What the user does.</summary>
    public void Take(MonitorEvent happened)
    {
        Reduce(happened);
        show(State);
    }

    /// <summary>What has come since the last time; to be called between frames.</summary>
    public void TakeWaiting()
    {
        // Keys that were typed ahead are processed in the frame that opens the prompt, however long that frame takes.
        if (State.Top is QuestionPage { ShownAt: null })
        {
            Reduce(new MonitorEvent.QuestionShown());
        }

        if (_lastLook != 0 && time.GetElapsedTime(_lastLook) < (_floods > 1 ? FloodInterval : Interval))
        {
            return;
        }

        _lastLook = time.GetTimestamp();
        bool isDue = false;
        int lines = 0;
        while (!State.IsOver && queue.Reader.TryRead(out MonitorEvent? happened))
        {
            Reduce(happened);
            isDue = true;
            lines += happened is MonitorEvent.LogRead read ? read.Lines.Count : 0;
        }

        _floods = lines > FloodLines ? _floods + 1 : 0;

        if (isDue)
        {
            show(State);
        }
    }

    private void Reduce(MonitorEvent happened)
    {
        Step step = MonitorReducer.Reduce(State with { Now = time.GetUtcNow() }, happened);
        State = step.State;
        foreach (Effect effect in step.Effects)
        {
            run(effect);
        }
    }
}
