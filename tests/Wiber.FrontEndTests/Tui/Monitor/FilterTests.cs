using Terminal.Gui.Input;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>Goal: every list filters with /. Method: keys go to a terminal in memory, and the screen is inspected.</summary>
[Collection(MonitorScreen.Collection)]
public sealed class FilterTests
{
    [Theory]
    [InlineData("topics")]
    [InlineData("groups")]
    [InlineData("partitions")]
    [InlineData("events")]
    public void A_list_narrows_while_the_filter_is_typed_and_Esc_clears_it(string list)
    {
        using var screen = new MonitorScreen(120, 40, cluster: SampleCluster.Running(asksFirst: false));
        Open(screen.Cluster, list);
        int all = Count(screen);

        screen.Draw().Type("/Sync");
        Assert.Equal(1, Count(screen));
        screen.Press(Key.Enter);
        Assert.Contains("/Sync", screen.Text, StringComparison.Ordinal);
        Assert.Contains("syncJobs", screen.Text, StringComparison.Ordinal);

        // Cancelling an edit restores the previous filter.
        Assert.Contains("Nothing matches \"Syncx\"", screen.Type("/x").Text, StringComparison.Ordinal);
        Assert.Equal(1, Count(screen.Press(Key.Esc)));

        Assert.Equal(all, Count(screen.Press(Key.Esc)));
        Assert.True(all > 1);
        Assert.DoesNotContain(screen.Cluster.Effects, effect => effect is Effect.SteerNode);
    }

    [Fact]
    public void Enter_opens_the_filtered_row_and_a_refresh_keeps_the_filter_and_the_selection()
    {
        using var screen = new MonitorScreen();
        SampleCluster cluster = Open(screen.Cluster, "topics");
        screen.Draw().Type("/").Paste("sync").Press(Key.Enter);

        cluster.Happen(new MonitorEvent.TopicsLoaded(cluster.State.LatestRequest, Topics("async", "orders", "syncJobs")));
        Assert.Equal(2, Count(screen));
        screen.Draw().Press(Key.Enter);

        Assert.Equal("syncJobs", Assert.IsType<TopicPage>(cluster.State.Top).Topic);
    }

    [Fact]
    public void The_group_filter_also_finds_groups_that_were_not_loaded()
    {
        SampleCluster cluster = Open(SampleCluster.Running(), "groups").Press('/').Write("late");

        Assert.Equal("late", Assert.IsType<Effect.LoadGroups>(cluster.Effects[^1]).Filter);
    }

    private static int Count(MonitorScreen screen) => screen.Cluster.State.Pages.OfType<ListPage>().First().Count;

    private static TopicDescription[] Topics(params string[] names) => [.. names.Select(name => SampleCluster.Topic(name, 1))];

    private static SampleCluster Open(SampleCluster cluster, string list)
    {
        GroupDescription audit = SampleCluster.Group("audit", 0);
        audit = audit with { Partitions = [audit.Partitions[0], audit.Partitions[0] with { Topic = "syncJobs" }] };
        return list switch
        {
            "topics" => cluster.Press('t').Happen(new MonitorEvent.TopicsLoaded(cluster.State.LatestRequest, Topics("orders", "syncJobs"))),
            "groups" => cluster.Press('g')
                .Happen(new MonitorEvent.GroupsLoaded(cluster.State.LatestRequest, [audit, SampleCluster.Group("syncJobs", 1)])),
            "partitions" => Open(cluster, "groups").Press(Wiber.Tui.Monitor.Keys.KeyCode.Enter),
            _ => cluster.Happen(new MonitorEvent.Told("syncJobs: no leader")).Press('e'),
        };
    }
}
