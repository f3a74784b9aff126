using Wiber.Tui.Monitor;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Sources;
using Wiber.Tui.Monitor.State;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: the screen is given what has changed, and no more often than it helps. Method: events are posted, and what is shown is
/// counted.
/// </summary>
public sealed class MonitorLoopTests
{
    private readonly EventQueue _queue = new();
    private readonly List<MonitorState> _shown = [];
    private readonly MonitorLoop _loop;

    public MonitorLoopTests() =>
        _loop = new MonitorLoop(_queue, _ => { }, _shown.Add, TimeProvider.System) { State = new SampleCluster().State };

    [Fact]
    public void What_waits_is_taken_together_and_shown_once()
    {
        for (int i = 0; i < 100; i++)
        {
            _queue.TryPost(new MonitorEvent.Told($"event {i}"));
        }

        _loop.TakeWaiting();

        Assert.Equal("event 99", Assert.Single(_shown).Notes[^1].Text);
    }

    [Fact]
    public void Where_nothing_happens_nothing_is_shown()
    {
        _loop.TakeWaiting();
        Assert.Empty(_shown);
    }

    [Fact]
    public void A_prompt_counts_as_shown_only_after_the_frame_that_opened_it()
    {
        _loop.Take(new MonitorEvent.KeyPressed('D'));
        Assert.Null(Assert.IsType<QuestionPage>(_loop.State.Top).ShownAt);

        _loop.TakeWaiting();
        Assert.NotNull(Assert.IsType<QuestionPage>(_loop.State.Top).ShownAt);
    }

    [Fact]
    public void What_the_user_does_is_shown_at_once()
    {
        _loop.TakeWaiting();
        _loop.Take(new MonitorEvent.KeyPressed('?'));
        _loop.Take(new MonitorEvent.KeyPressed('q'));
        _loop.Take(new MonitorEvent.KeyPressed('q'));

        Assert.Equal([false, false, true], _shown.Select(state => state.IsOver));
    }
}
