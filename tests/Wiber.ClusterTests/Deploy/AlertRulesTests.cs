namespace Wiber.ClusterTests.Deploy;

/// <summary>The shipped alerting rules fire when they should, according to Prometheus itself.</summary>
public sealed class AlertRulesTests
{
    [ProgramFact("promtool")]
    public async Task The_rules_pass_their_promtool_tests()
    {
        ProgramRun run = await ProgramRun.OfAsync(
            "promtool", ["test", "rules", DeployFiles.PathOf("prometheus/alerts.test.yml")], null, TimeSpan.FromMinutes(2));

        Assert.True(run.ExitCode == 0, run.Output + run.Errors);
    }
}
