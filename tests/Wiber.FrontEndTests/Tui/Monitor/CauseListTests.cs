using Wiber.Client.Api.Groups;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Screen;
using Wiber.Tui.Monitor.State;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>One key lists the causes, and two more retry the jobs that were counted for one.</summary>
public sealed class CauseListTests
{
    [Fact]
    public void A_confirmation_applies_to_the_jobs_that_it_states_after_more_have_died()
    {
        SampleCluster cluster = Load(SampleCluster.Running().Press('E'), 1_200).Press('r');
        Assert.Equal("Retry 1200 jobs of import?", Assert.IsType<QuestionPage>(cluster.State.Top).Question);

        Load(cluster, 1_300).Read().Press('y');

        Assert.Equal(
            new JobFilter { Cause = "a", AsOf = 1_200 }, Assert.Single(cluster.Effects.OfType<Effect.SteerCause>()).Filter);
    }

    [Fact]
    public void The_PowerShell_command_of_an_action_pipes_the_cause_instead_of_its_jobs()
    {
        var cause = new JobCause { Id = "a", Queue = "import", Text = "offline" };

        CommandText command = CommandTexts.Steer(SampleCluster.Running().State.Cluster, MonitorCommand.CancelJob, cause, run: null);

        Assert.Matches(@"^Get-WiberJob import -Cause a -ByError( -Config \S+)? \| Stop-WiberJob$", command.Cmdlet);
    }

    [Fact]
    public void A_cause_opens_its_jobs()
    {
        Effect.LoadJobs load =
            Load(SampleCluster.Running().Press('E'), 1_200).Press('j', KeyCode.Enter).Effects.OfType<Effect.LoadJobs>().Single();

        Assert.Equal(("import", new JobFilter { Cause = "b" }), (load.Queue, load.Filter));
    }

    [Fact]
    public void A_search_says_when_it_is_incomplete()
    {
        SampleCluster cluster = SampleCluster.Running().Press('F').Write("c15");
        cluster.Happen(new MonitorEvent.JobsLoaded(cluster.State.LatestRequest, null, new JobPage { Jobs = [], Next = "more" }));

        Assert.StartsWith(
            "not every job", PageSummary.Of(cluster.State.Top, cluster.State.Now)[0].Text, StringComparison.Ordinal);
        Assert.Equal(
            [("c15", null), ("c15", "more")],
                cluster.Press('n').Effects.OfType<Effect.LoadJobs>().Select(load => (load.Wanted, load.After)));
    }

    private static SampleCluster Load(SampleCluster cluster, int count) => cluster.Happen(new MonitorEvent.CausesLoaded(
        cluster.State.LatestRequest,
        new JobCauseList
        {
            Causes =
            [
                new() { Id = "a", Queue = "import", Text = "offline", Count = count, AsOf = count },
                new() { Id = "b", Queue = "import", Text = "no account", Count = 799, AsOf = 799 },
            ],
        }));
}
