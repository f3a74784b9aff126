using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>A key acts on the selected group, schedule or dead letter, in any sort order, and only after a confirmation.</summary>
public sealed class RowActionTests
{
    [Theory]
    [InlineData("gP", "wiber groups pause audit", "PauseGroup { Group = audit, Resumes = False }")]
    [InlineData("goP", "wiber groups pause billing", "Group = billing")]
    [InlineData("QP", "wiber queue resume render", "PauseGroup { Group = render, Resumes = True }")]
    [InlineData("gooP", "wiber groups pause audit", "Group = audit")]
    [InlineData("aP", "wiber schedule resume export", "PauseSchedule { Name = export, Resumes = True }")]
    [InlineData("aor", "wiber schedule run nightly", "RunSchedule { Name = nightly }")]
    [InlineData("lr", "wiber dead send-back orders.dead 3 --partition 0", "SendBack")]
    public void A_key_acts_on_the_selected_row(string keys, string command, string effect)
    {
        KeyStroke[] strokes = [.. keys.Skip(1).Select(KeyStroke.Of)];
        SampleCluster cluster = Open(SampleCluster.Running(), keys[0]).Press(strokes);
        Assert.Empty(cluster.Effects);
        Assert.Empty(Open(SampleCluster.Running(asksFirst: false, isReadOnly: true), keys[0]).Press(strokes).Effects);

        Effect done = Assert.Single(cluster.Read().Press('y').Effects);

        Assert.Contains(effect, done.ToString(), StringComparison.Ordinal);
        Assert.Equal(command, cluster.State.LastCommand!.Shell);
    }

    internal static SampleCluster Open(SampleCluster cluster, char key)
    {
        int request = cluster.Press(key).State.LatestRequest;
        cluster.Effects.Clear();
        var letter = new DeadLetter
        {
            Message = SampleCluster.Message(3, "order 17") with { Topic = "orders.dead" },
            Reason = "unknown customer\nat line 2",
            Attempts = 3,
            Group = "billing",
            Topic = "orders",
            Partition = 0,
            Offset = 41,
        };
        return cluster
            .Happen(new MonitorEvent.GroupsLoaded(
                request,
                key == 'Q' ? [SampleCluster.Queue("render")] : [SampleCluster.Group("audit", 0), SampleCluster.Group("billing", 5)]))
            .Happen(new MonitorEvent.SchedulesLoaded(request, [Create("export", null), Create("nightly", cluster.Now.AddHours(6))]))
            .Happen(new MonitorEvent.DeadLettersLoaded(request, [letter]));

        static Schedule Create(string name, DateTimeOffset? nextRun) => new(JsonSerializer.SerializeToElement(new
        {
            name,
            cron = "0 2 * * *",
            timeZone = "Europe/Berlin",
            topic = "reports",
            paused = nextRun is null,
            nextRun,
            lastRun = nextRun?.AddDays(-1),
            error = nextRun is null ? "its topic was deleted" : null,
        }));
    }
}
