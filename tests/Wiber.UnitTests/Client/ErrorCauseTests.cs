using System.Runtime.CompilerServices;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Node.Api.Jobs;
using Wiber.Protocol.Api.Groups;

namespace Wiber.UnitTests.Client;

/// <summary>
/// The corpus has 200 real errors of PowerShell, .NET, sqlite3, curl and ssh: 50 faults, each provoked with four different values. The
/// labels are model-labelled.
/// </summary>
public sealed class ErrorCauseTests
{
    [Fact]
    public void No_two_causes_of_the_corpus_merge_even_if_the_payload_is_the_error()
    {
        (string Label, string Id)[] errors = [.. ReadCorpus().Select(each => (each.Label, Of(each.Error, each.Error).Id))];

        Assert.Equal(200, errors.Length);
        Assert.All(errors.GroupBy(each => each.Id), cause => Assert.Single(cause.DistinctBy(each => each.Label)));
    }

    [Theory]
    [InlineData("exit code 1", "exit code 2")]
    [InlineData("exit code -1073741819", "exit code -1073741571")]
    [InlineData("API responded with 401", "API responded with 503")]
    [InlineData("exit code 1: E401", "exit code 1: E503")]
    [InlineData("""{"error":"rate_limited"}""", """{"error":"invalid_recipient"}""")]
    [InlineData("{\n  \"error\": \"rate limited\"\n}", "{\n  \"error\": \"no recipient\"\n}")]
    [InlineData("""{"line1":"is required"}""", """{"line2":"is required"}""")]
    [InlineData("level=error msg=\"connection refused\"", "level=error msg=\"customer was deleted\"")]
    [InlineData("データベースdb5に接続できません", "顧客123が見つかりません")]
    [InlineData("exit code 1\u001e\nLast output:\noffline\nbye", "exit code 1\u001e\nLast output:\ndisk full\nbye")]
    [InlineData("SqliteException: SQLite Error 1: 'no such table: a'.", "SqliteException: SQLite Error 1: 'no such column: a'.")]
    [InlineData("can't read, won't retry", "can't write, won't retry")]
    [InlineData("failed\u001e\nat Import, /srv/a.ps1: line 1", "failed\u001e\nat Import, /srv/a.ps1: line 2")]
    [InlineData("exit code 1\u001e\nLast output:\nstart\noffline", "exit code 1\u001e\nLast output:\nstart\ndisk full")]
    [InlineData("exit code 1: a.js:1\nthrow e\n^\nError: offline\n  at f\nNode.js v20",
        "exit code 1: a.js:1\nthrow e\n^\nError: full\n  at f\nNode.js v20")]
    public void A_code_a_message_or_a_location_separates_causes_even_if_the_payload_has_it(string one, string other)
    {
        Assert.NotEqual(Of(one).Id, Of(other).Id);
        Assert.NotEqual(Of(one, payload: one).Id, Of(other, payload: other).Id);
    }

    [Theory]
    [InlineData("customer ada of shop north has no account", "", "customer … of shop … has no account")]
    [InlineData("adam and nada are blocked", "", "adam and nada are blocked")]
    [InlineData("no mail for a@example.org in '/srv/c17.csv'", """{"to":"a@example.org","row":"c17"}""", "no mail for … in '/srv/….csv'")]
    [InlineData("order 1500 of 15001 failed with 503", "1500,503,failed", "order … of 15001 failed with 503")]
    [InlineData("exit code 9009: no row 9009", "9009", "exit code 9009: no row …")]
    [InlineData("2027-01-04T02:14:09.123+01:00 request 0f8fad5b-d9cb-469f-a165-70867728950e timed out", "", "… request … timed out")]
    [InlineData("exit code 22: {\n  \"error\": \"rate_limited\"\n}\n   at f", "", "exit code 22: { \"error\": \"rate_limited\" | }")]
    public void The_values_of_the_job_become_an_ellipsis(string error, string payload, string text)
    {
        Assert.Equal(text, Of(error, payload).Text);
        Assert.True(ErrorCause.Mentions(error, text));
    }

    [Fact]
    public void The_folder_of_a_location_and_the_output_after_a_reason_do_not_separate() => Assert.Equal(
        Of("x\u001e\nat f, /srv/a.ps1: line 1\u001e\nLast output:\nAda").Id, Of("x\u001e\nat f, C:\\jobs\\a.ps1: line 1").Id);

    [Fact]
    public void A_cause_that_is_spread_among_many_small_ones_is_counted_exactly()
    {
        var counter = new CauseCounter();
        do
        {
            for (int i = 0; i < 10 * CauseCounter.CausesMax; i++)
            {
                string id = i >= 3 * CauseCounter.CausesMax && i % 2_000 == 0 ? "large" : $"{i}";
                counter.Add(new JobCause { Id = id, Queue = "q", Text = id, Count = 1 });
            }
        }
        while (counter.TryBeginSecondPass());

        Assert.Equal(("35 × large", 10L * CauseCounter.CausesMax), ($"{counter.List()[0]}", counter.JobCount));
        Assert.InRange(counter.CauseCount, 0, 3 * CauseCounter.CausesMax);
    }

    [Fact]
    public void A_problem_counts_the_rest_as_jobs_and_not_as_causes()
    {
        JobCause cause = new() { Id = "a", Queue = "q", Text = "offline", Count = 7 };

        ClusterFinding? finding =
            WorkFindings.Of(new WorkProblem { Kind = WorkProblem.DeadJobs, Name = "q", Count = 12, Causes = [cause] }, new ConsoleAdvice());

        Assert.EndsWith("cause: 7 × offline; 5 other jobs", finding?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_text_does_not_select_a_job_by_its_call_stack_or_its_output() =>
        Assert.False(ErrorCause.Mentions(
            JobError.Compose("no account", "at Test-Offline, a.ps1: line 1", "not offline\nready"), "offline"));

    [Fact]
    public void Any_part_of_an_error_has_a_cause()
    {
        foreach (string error in ReadCorpus().DistinctBy(each => each.Label).Select(each => each.Error))
        {
            Assert.All(Enumerable.Range(0, error.Length), i =>
                Assert.All([error[..i], error[i..]], part => Assert.NotEmpty(Of(part).Text)));
        }
    }

    private static ErrorCause Of(string error, string payload = "") =>
        ErrorCause.Of(error, new JobMessage("night/ada", "north"u8.ToArray(), payload, null, 0, false));

    private static IEnumerable<(string Label, string Error)> ReadCorpus([CallerFilePath] string thisFile = "") =>
        File.ReadLines(Path.Combine(Path.GetDirectoryName(thisFile)!, "model-labelled-errors.jsonl")).Select(
            line => JsonElement.Parse(line))
            .Select(json => (json.GetProperty("label").GetString()!, json.GetProperty("error").GetString()!));
}
