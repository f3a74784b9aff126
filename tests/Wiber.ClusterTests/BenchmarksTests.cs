namespace Wiber.ClusterTests;

/// <summary>
/// Goal: the benchmarks run to their end, and everything that was acknowledged under them is there. Method: the quick form, which
/// measures Wiber and the floor for fractions of a second; its figures are not looked at.
/// </summary>
public sealed class BenchmarksTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task The_quick_form_measures_every_workload_and_loses_nothing()
    {
        string program = ProgramRun.Locate("tests/Wiber.Benchmarks", "Wiber.Benchmarks");
        string report = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(report, "# Outdated results\n");

            ProgramRun run = await ProgramRun.OfAsync(program, ["--quick", "--markdown", report], null, Patience);

            Assert.True(run.ExitCode == 0, run.Output + run.Errors);
            string written = await File.ReadAllTextAsync(report);
            foreach (char workload in "ABCDEFHIJ")
            {
                Assert.Contains($"\n{workload}: ", run.Output, StringComparison.Ordinal);
                Assert.Contains($"\n## {workload}: ", written, StringComparison.Ordinal);
            }

            foreach (string system in new[] { "wiber-http", "floor" })
            {
                Assert.Contains($"\n| {system} ", run.Output, StringComparison.Ordinal);
            }

            Assert.DoesNotContain("LOST", run.Output, StringComparison.Ordinal);
            Assert.Contains("--quick", written, StringComparison.Ordinal);
            Assert.DoesNotContain("Outdated", written, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(report);
        }
    }

    [Fact]
    public async Task An_everyday_case_replaces_only_its_section_of_the_page()
    {
        string program = ProgramRun.Locate("tests/Wiber.Benchmarks", "Wiber.Benchmarks");
        string page = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(page, "# Before\n\n### Everyday use\n\nOutdated.\n\n### After\n");

            ProgramRun run = await ProgramRun.OfAsync(
                program, ["--cases", "keys", "--lines", "100", "--rounds", "1", "--markdown", page], null, Patience);

            Assert.True(run.ExitCode == 0, run.Output + run.Errors);
            string written = await File.ReadAllTextAsync(page);
            Assert.Matches(@"(?s)^# Before\n\n### Everyday use\n.*5,000 keys.*```\n\n### After\n$", written);
            Assert.Contains("at least 0.8", run.Output, StringComparison.Ordinal);
            Assert.DoesNotContain("Outdated", written, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(page);
        }
    }

    [Fact]
    public async Task The_comparison_of_job_queues_measures_both_interfaces()
    {
        string program = ProgramRun.Locate("tests/Wiber.Benchmarks", "Wiber.Benchmarks");

        ProgramRun run = await ProgramRun.OfAsync(
            program, ["--job-systems", "hosting,wiber-1", "--jobs", "80", "--rounds", "1"], null, Patience);

        Assert.True(run.ExitCode == 0, run.Output + run.Errors);
        Assert.Matches(@"\n\| awaited results/s +\| +[\d.,]+ \| +[\d.,]+ \|", run.Output);
    }

    [Theory]
    [InlineData("--systems pulsar", "pulsar")]
    [InlineData("--rounds 0", "--rounds must be 1 to 100")]
    [InlineData("--seconds", "--seconds needs a value")]
    [InlineData("--fast 1", "there is no option --fast")]
    public async Task Wrong_usage_is_named_and_ends_with_2(string arguments, string named)
    {
        string program = ProgramRun.Locate("tests/Wiber.Benchmarks", "Wiber.Benchmarks");

        ProgramRun run = await ProgramRun.OfAsync(program, arguments.Split(' '), null, Patience);

        Assert.Equal((2, ""), (run.ExitCode, run.Output));
        Assert.Contains(named, run.Errors, StringComparison.Ordinal);
    }
}
