using Wiber.Client.Api;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: topics, messages and groups are found, paged, filtered and followed, and a message is published from its form. Method:
/// keys and answers go into the reducer; what it asks of the cluster, and what it shows, is looked at.
/// </summary>
public sealed class BrowsingTests
{
    [Fact]
    public void A_topic_is_opened_followed_and_left()
    {
        SampleCluster cluster = Opened(out int request);
        Assert.Contains(new Effect.FollowMessages(request, "chat", null, "0-2"), cluster.Effects);

        cluster.Happen(new MonitorEvent.MessageArrived(request, SampleCluster.Message(2, "new")));
        Assert.Equal("new", Top(cluster).Chosen!.GetText());

        cluster.Press(KeyCode.Escape);
        Assert.IsType<Effect.StopFollowing>(cluster.Effects[^1]);
        Assert.IsType<TopicsPage>(cluster.State.Top);
    }

    [Fact]
    public void What_an_older_request_brings_is_not_shown()
    {
        SampleCluster cluster = Opened(out int request);

        cluster.Happen(new MonitorEvent.MessageArrived(request - 1, SampleCluster.Message(9, "of another topic")));

        Assert.Equal(2, Top(cluster).Count);
    }

    [Fact]
    public void Going_up_stands_still_and_at_the_top_asks_for_older_messages()
    {
        SampleCluster cluster = Opened(out int request, before: "0-0").Press(KeyCode.Up);
        Assert.False(Top(cluster).IsFollowing);

        cluster.Press(KeyCode.Up);
        Assert.Equal(new Effect.LoadMessages(request, "chat", null, "0-0"), cluster.Effects[^1]);

        cluster.Happen(new MonitorEvent.MessagesLoaded(
            request, new FetchAnswer { Messages = [SampleCluster.Message(0, "older")] }, IsOlder: true));
        Assert.Equal("older", Top(cluster).Chosen!.GetText());
        Assert.Null(Top(cluster).Before);
    }

    [Fact]
    public void Nothing_found_among_the_newest_is_not_nothing_at_all()
    {
        var view = new TopicPage("chat", "text", 1);

        Assert.Contains("further back", view.Show(new FetchAnswer { Messages = [], Before = "1.0" }).EmptyText);
        Assert.Contains("No message matches", view.Show(new FetchAnswer { Messages = [] }).EmptyText);
    }

    [Fact]
    public void A_filter_is_asked_of_the_nodes_and_is_in_the_copied_line()
    {
        SampleCluster cluster = Opened(out _).Press('f').Write("sender=ana some text");

        var load = Assert.IsType<Effect.LoadMessages>(cluster.Effects[^1]);
        Assert.Equal(new MessageFilter { Sender = "ana", Text = "some text" }, load.Filter);
        cluster.Press('c');
        Assert.Equal(
            new Effect.Copy("wiber receive chat --sender ana --text 'some text' --from earliest --follow"), cluster.Effects[^1]);
    }

    [Fact]
    public void Messages_are_bounded_in_number_and_size()
    {
        SampleCluster cluster = Opened(out int request);
        for (int i = 2; i < 3_000; i++)
        {
            cluster.Happen(new MonitorEvent.MessageArrived(request, SampleCluster.Message(i, "x")));
        }

        Assert.Equal(1_000, Top(cluster).Count);
        Assert.Equal(2_999, Top(cluster).Chosen!.Offset);
        string large = new('x', 20 * 1024 * 1024);
        cluster.Happen(new MonitorEvent.MessageArrived(request, SampleCluster.Message(3_000, large)))
            .Happen(new MonitorEvent.MessageArrived(request, SampleCluster.Message(3_001, large)));
        Assert.Equal(1, Top(cluster).Count);
    }

    [Fact]
    public void A_failure_is_shown_where_the_answer_would_have_been()
    {
        SampleCluster cluster = SampleCluster.Running().Press('t');

        cluster.Happen(new MonitorEvent.LoadFailed(cluster.State.LatestRequest, "no node answered"));

        Assert.Equal("no node answered", Assert.IsType<TopicsPage>(cluster.State.Top).Problem);
    }

    [Fact]
    public void A_message_that_was_written_is_published_and_is_in_the_copied_lines()
    {
        OutgoingMessage message = OutgoingMessage.Text("it's q? K") with
        {
            Sender = "ana", Headers = new Dictionary<string, string> { ["source"] = "the web" },
        };
        SampleCluster cluster = SampleCluster.Running().Press('p')
            .Happen(new MonitorEvent.MessageWritten("chat", "it's q? K", message));

        Assert.Equal(new Effect.Publish("chat", message), cluster.Effects[^1]);
        Assert.Null(cluster.State.Top);
        cluster.Press('c');
        Assert.Equal(
            new Effect.Copy(@"wiber send chat --sender ana --header 'source=the web' 'it'\''s q? K'"), cluster.Effects[^1]);
        cluster.Press('C');
        Assert.Equal(
            new Effect.Copy("Send-WiberMessage chat 'it''s q? K' -Sender ana -Headers @{ 'source' = 'the web' }"),
            cluster.Effects[^1]);
    }

    [Fact]
    public void A_message_without_a_topic_is_not_sent()
    {
        SampleCluster cluster = SampleCluster.Running().Press('p')
            .Happen(new MonitorEvent.MessageWritten("", "text", OutgoingMessage.Text("text")));

        Assert.IsType<PublishPage>(cluster.State.Top);
        Assert.DoesNotContain(cluster.Effects, effect => effect is Effect.Publish);
    }

    [Fact]
    public void Lists_are_asked_for_again_while_they_are_open()
    {
        SampleCluster cluster = SampleCluster.Running().Press('g');
        cluster.Happen(new MonitorEvent.GroupsLoaded(cluster.State.LatestRequest, [SampleCluster.Group("billing", 5)]))
            .Press(KeyCode.Enter);
        cluster.Happen(new MonitorEvent.GroupsLoaded(cluster.State.LatestRequest, [SampleCluster.Group("billing", 5)]));
        int asked = cluster.Effects.Count(effect => effect is Effect.LoadGroups);

        cluster.After(1_000).Happen(new MonitorEvent.Ticked()).After(1_000).Happen(new MonitorEvent.Ticked());
        cluster.Happen(new MonitorEvent.GroupsLoaded(cluster.State.LatestRequest, [SampleCluster.Group("billing", 7)]));

        Assert.Equal(asked + 1, cluster.Effects.Count(effect => effect is Effect.LoadGroups));
        Assert.Equal(7, Assert.IsType<GroupPage>(cluster.State.Top).Group.Lag);
        Assert.Equal([null, "billing", "billing"], cluster.Effects.OfType<Effect.LoadGroups>().Select(load => load.Opened));
    }

    [Fact]
    public void A_command_is_found_by_its_name_and_run()
    {
        SampleCluster cluster = SampleCluster.Running().Press(':').Happen(new MonitorEvent.TextTyped("make lead"));
        Assert.Equal(MonitorCommand.TransferLeader, Assert.Single(Assert.IsType<CommandsPage>(cluster.State.Top).Commands).Command);

        cluster.Press(KeyCode.Enter);
        Assert.Equal("n1 is already the leader", cluster.State.Notes[^1].Text);

        // What is meant for the logs leaves what is in their place.
        cluster.Press('t').Happen(new MonitorEvent.Commanded(MonitorCommand.ToggleZoom));
        Assert.True(cluster.State is { Top: null, IsZoomed: true });
    }

    private static SampleCluster Opened(out int request, string? before = null)
    {
        SampleCluster cluster = SampleCluster.Running().Press('t');
        cluster.Happen(new MonitorEvent.TopicsLoaded(cluster.State.LatestRequest, [SampleCluster.Topic("chat", 2)]))
            .Press(KeyCode.Enter);
        request = cluster.State.LatestRequest;
        var answer = new FetchAnswer
        {
            Messages = [SampleCluster.Message(0, "one"), SampleCluster.Message(1, "two")],
            Cursor = "0-2",
            Before = before,
        };
        return cluster.Happen(new MonitorEvent.MessagesLoaded(request, answer, false));
    }

    private static TopicPage Top(SampleCluster cluster) => Assert.IsType<TopicPage>(cluster.State.Top);
}
