using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Screen;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>Goal: the monitor acts on exactly the job that the user chose. Method: keys and responses in, effects out.</summary>
public sealed class JobListTests
{
    internal const string Timeout = "no node responded within 10 s: 127.0.0.1:9101, 127.0.0.1:9102 and 127.0.0.1:9103 refused the connection";

    private static readonly GroupDescription Queue = SampleCluster.Queue("render") with
    {
        Paused = false,
        Jobs = new QueueJobs { Waiting = 110, Running = 1, Retrying = 1, Dead = 0, Done = 10, Failing = true },
    };

    [Fact]
    public void A_confirmation_applies_to_its_job_after_the_rows_have_moved()
    {
        SampleCluster cluster = Open(SampleCluster.Running()).Happen(new MonitorEvent.Ticked()).Press('x', 'y');
        Assert.Empty(cluster.Effects.OfType<Effect.SteerJob>());

        Load(cluster, "done", "running").Read().Press('y');

        Effect.SteerJob steer = Assert.Single(cluster.Effects.OfType<Effect.SteerJob>());
        Assert.Equal((MonitorCommand.CancelJob, 10L), (steer.Command, steer.Job.Offset));
        Assert.Equal(11, Assert.IsType<JobsPage>(cluster.State.Top).Chosen!.Offset);
    }

    [Theory]
    [InlineData(false, "r", 1)]
    [InlineData(false, "jr", 0)]
    [InlineData(false, "jx", 1)]
    [InlineData(false, "nx", 0)]
    [InlineData(true, "rx", 0)]
    public void A_key_acts_only_on_a_visible_job_that_allows_it(bool isReadOnly, string keys, int actions) => Assert.Equal(
        actions,
        Open(SampleCluster.Running(asksFirst: false, isReadOnly)).Press([.. keys.Select(key => (KeyStroke)key)])
            .Effects.OfType<Effect.SteerJob>().Count());

    [Fact]
    public void The_leader_pages_and_searches_and_a_refresh_waits_for_it()
    {
        SampleCluster cluster = Open(SampleCluster.Running()).Press('n', KeyCode.Tab, '/').Write("key=a b").Happen(new MonitorEvent.Ticked());

        Assert.Equal(
            ["||", "||more", "running||", "running|a b|"],
            cluster.Effects.OfType<Effect.LoadJobs>().Select(load => $"{load.Filter.State}|{load.Filter.Key}|{load.After}"));
    }

    [Fact]
    public void A_text_is_searched_in_all_pages_from_the_first()
    {
        SampleCluster cluster = Load(Open(SampleCluster.Running()).Press('n'), "waiting").Press('/').Happen(new MonitorEvent.TextTyped("row-17"));
        Assert.Equal("Enter searches all pages.", Assert.IsType<JobsPage>(cluster.State.Shown).EmptyText);

        Load(cluster.Write("row-17"));

        Effect.LoadJobs load = cluster.Effects.OfType<Effect.LoadJobs>().Last();
        Assert.Equal(("row-17", null), (load.Text, load.After));
        Assert.Equal("No job matches so far. n continues the search.", Assert.IsType<JobsPage>(cluster.State.Top).EmptyText);
    }

    [Fact]
    public void An_open_job_stays_current_scrolls_with_its_lines_and_is_followed_again_after_a_retry()
    {
        SampleCluster cluster = Open(SampleCluster.Running()).Press('j', KeyCode.Enter).Happen(new MonitorEvent.Ticked());
        Effect.LoadJob load = Assert.Single(cluster.Effects.OfType<Effect.LoadJob>());
        var dead = new QueueJob { Queue = "render", Topic = "videos", Offset = 11, State = "dead" };

        cluster.Happen(Print(cluster.Effects.OfType<Effect.FollowJob>().Last(), dead, [.. Enumerable.Repeat("frame", 20_000), "broken"]));

        JobDetailPage page = Assert.IsType<JobDetailPage>(cluster.State.Top);
        IReadOnlyList<string> lines = page.Lines(80);
        Assert.Equal(("running", "state       dead", "broken"), (load.Job.State, lines[1], lines[^1]));
        Assert.Equal((lines.Count - cluster.State.Room.Height, "[earlier lines are not shown]"), (page.Top, page.Output[0]));
        cluster.Happen(new MonitorEvent.JobLoaded(load.Request, load.Job));
        Assert.Same(cluster.Effects[^1], Assert.IsType<JobDetailPage>(cluster.State.Top).Following);
    }

    [Theory]
    [InlineData('Q')]
    [InlineData('g')]
    [InlineData('a')]
    public void A_list_says_that_it_is_not_current_when_a_slow_request_fails(char key)
    {
        SampleCluster cluster = RowActionTests.Open(SampleCluster.Running(), key).Press('P').Happen(new MonitorEvent.Ticked());
        int request = cluster.State.LatestRequest;

        cluster.After(10_000).Happen(new MonitorEvent.Ticked()).Happen(new MonitorEvent.LoadFailed(request, Timeout));

        Assert.Equal($"not current: {Timeout}", Assert.Single(PageSummary.Of(cluster.State.Shown, cluster.Now)).Text);
    }

    [Fact]
    public void An_open_job_keeps_scrolling_after_a_failed_attempt_has_added_its_error()
    {
        SampleCluster cluster = Open(SampleCluster.Running()).Press('j', KeyCode.Enter).Happen(new MonitorEvent.Ticked());
        Effect.LoadJob load = Assert.Single(cluster.Effects.OfType<Effect.LoadJob>());
        Effect.FollowJob follow = cluster.Effects.OfType<Effect.FollowJob>().Last();
        string[] frames = [.. Enumerable.Repeat("frame", 100)];
        var failed = new QueueJob { Queue = "render", Topic = "videos", State = "running", LastError = string.Join('\n', frames) };
        var lines = new JobLinePage { Job = load.Job, Next = "more", Lines = Print(follow, load.Job, frames).Page.Lines };
        cluster.Happen(new MonitorEvent.LinesArrived(follow, lines));

        cluster.Happen(new MonitorEvent.JobLoaded(load.Request, failed));

        JobDetailPage page = Assert.IsType<JobDetailPage>(cluster.State.Top);
        Assert.Equal(page.Lines(80).Count - cluster.State.Room.Height, page.Top);
    }

    [Fact]
    public void A_message_is_published_to_the_open_queue() =>
        Assert.Equal("orders", Assert.IsType<PublishPage>(Open(SampleCluster.Running()).Press('p').State.Top).Topic);

    [Fact]
    public void The_details_show_only_the_output_of_their_own_job()
    {
        SampleCluster cluster = Open(SampleCluster.Running()).Press(KeyCode.Enter, 'q', 'j', KeyCode.Enter);
        foreach (Effect.FollowJob load in cluster.Effects.OfType<Effect.FollowJob>().Reverse().ToArray())
        {
            cluster.Happen(Print(load, load.Job, load.Job.Preview!));
        }

        Assert.Equal(["output:", "clip-1.mp4"], Assert.IsType<JobDetailPage>(cluster.State.Top).Lines(80).TakeLast(2));
        Effect.FollowJob last = cluster.Effects.OfType<Effect.FollowJob>().Last();
        Assert.IsType<Effect.StopFollowingJob>(cluster.Press('q').Happen(Print(last, last.Job)).Effects[^1]);
    }

    [Theory]
    [InlineData(2, "dead")]
    [InlineData(0, null)]
    public void A_problem_leads_to_the_dead_jobs_if_there_are_any(int dead, string? state)
    {
        var problem = new ClusterProblem(ClusterFinding.Error("Queue", "render", "jobs fail", null), ProblemSubject.Queue);
        SampleCluster cluster = SampleCluster.Running().Happen(new MonitorEvent.ProblemsFound([problem])).Press('!', 'J');

        cluster.Happen(new MonitorEvent.JobsLoaded(
            cluster.State.LatestRequest, Queue with { Jobs = Queue.Jobs! with { Dead = dead } }, new JobPage { Jobs = [] }));

        Effect.LoadJobs load = cluster.Effects.OfType<Effect.LoadJobs>().Last();
        Assert.Equal(("render", state), (load.Queue, load.Filter.State));
    }

    [Fact]
    public void A_run_with_counts_opens_its_jobs_in_all_queues()
    {
        SampleCluster cluster = SampleCluster.Running().Press('a');
        var run = new { id = "nightly@1", dead = 3, done = 98, startedAt = cluster.Now };
        var job = new { topic = "split", partition = 0, offset = 1 };
        object[] recentRuns = [new { run.id, time = cluster.Now, job, queue = "split", state = "dead", run }];
        var schedule = new Schedule(JsonSerializer.SerializeToElement(new { name = "nightly", recentRuns }));

        cluster.Happen(new MonitorEvent.SchedulesLoaded(cluster.State.LatestRequest, [schedule])).Press(KeyCode.Enter, KeyCode.Enter);
        cluster.Happen(new MonitorEvent.JobsLoaded(
            cluster.State.LatestRequest, null, new() { Jobs = [], Run = schedule.RecentRuns[0].Run }));

        Effect.LoadJobs load = Assert.Single(cluster.Effects.OfType<Effect.LoadJobs>());
        Assert.Equal((null, "nightly@1"), (load.Queue, load.Filter.Run));
        Assert.EndsWith(
            ": 3 dead, 98 done", Assert.Single(PageSummary.Of(cluster.State.Top, cluster.Now)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Jobs_are_selected_by_run_and_by_age()
    {
        var job = new { topic = "videos", partition = 0, offset = 1 };
        SampleCluster cluster = SampleCluster.Running().Press('a');
        var schedule = new Schedule(JsonSerializer.SerializeToElement(new
        {
            name = "nightly",
            recentRuns = Enumerable.Range(0, 2).Select(i => new { id = $"run{i}", time = cluster.Now, job, queue = "render", state = "dead" }),
        }));

        cluster.Happen(new MonitorEvent.SchedulesLoaded(cluster.State.LatestRequest, [schedule]))
            .Press('J', 'j', KeyCode.Enter, '/').Write("since=12h");

        Assert.Equal(
            [new JobFilter { Run = "run1" }, new JobFilter { Since = cluster.State.Now.AddHours(-12) }],
            cluster.Effects.OfType<Effect.LoadJobs>().Select(load => load.Filter));
    }

    internal static SampleCluster Open(SampleCluster cluster) => Load(
        cluster.Press('Q').Happen(new MonitorEvent.GroupsLoaded(cluster.State.LatestRequest, [Queue])).Press(KeyCode.Enter), "retrying", "running", "waiting");

    private static SampleCluster Load(SampleCluster cluster, params string[] states)
    {
        IEnumerable<QueueJob> jobs = states.Select((state, i) => new QueueJob
        {
            Queue = "render",
            Topic = "videos",
            Offset = 10 + i,
            State = state,
            Since = cluster.Now.AddSeconds(-40),
            Progress = state == "running" ? "frame 120 of 900" : null,
            Preview = $"clip-{i}.mp4",
            Attempts = state == "retrying" ? 5 : state == "running" ? 1 : 0,
            Worker = state == "waiting" ? null : "gpu-1",
            NextRetry = state == "retrying" ? cluster.Now.AddSeconds(16) : null,
            LastError = state == "retrying" ? "exit code 1: unknown codec\nin stream 2" : null,
        });
        var page = new JobPage { Jobs = [.. jobs.Where(job => job.State != "done")], Next = "more" };
        return cluster.Happen(new MonitorEvent.JobsLoaded(cluster.State.LatestRequest, Queue, page));
    }

    private static MonitorEvent.LinesArrived Print(Effect.FollowJob follow, QueueJob job, params string[] lines) =>
        new(follow, new JobLinePage { Job = job, Lines = [.. lines.Select(line => new JobLine { Kind = JobLine.Output, Text = line })] });
}
