using System.Runtime.CompilerServices;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;

namespace Wiber.UnitTests.Client;

/// <summary>
/// The corpus has 200 real errors of PowerShell, .NET, sqlite3, curl and ssh: 50 faults, each provoked with four different values. The
/// labels are model-labelled.
/// </summary>
public sealed class ErrorCauseTests
{
    [Fact]
    public void No_two_causes_of_the_corpus_merge_and_only_names_without_quotes_split_one()
    {
        (string Label, string Id)[] errors = [.. ReadCorpus().Select(each => (each.Label, ErrorCause.Of(each.Error).Id))];

        Assert.Equal(200, errors.Length);
        Assert.All(errors.GroupBy(each => each.Id), cause => Assert.Single(cause.DistinctBy(each => each.Label)));
        Assert.Equal(
            [".NET: duplicate key", "PowerShell: bad JSON", "PowerShell: blocked account"],
            errors.Distinct().CountBy(each => each.Label).Where(each => each.Value > 1).Select(each => each.Key));
    }

    [Theory]
    [InlineData("exit code 1", "exit code 2")]
    [InlineData("exit code -1073741819", "exit code -1073741571")]
    [InlineData("the server returned 404", "the server returned 503")]
    [InlineData("SqliteException: SQLite Error 1: 'no such table: a'.", "SqliteException: SQLite Error 1: 'no such column: a'.")]
    [InlineData("can't read, won't retry", "can't write, won't retry")]
    [InlineData("failed\u001e\nat Import, /srv/a.ps1: line 1", "failed\u001e\nat Import, /srv/a.ps1: line 2")]
    [InlineData("exit code 1\u001e\nLast output:\nstart\noffline", "exit code 1\u001e\nLast output:\nstart\ndisk full")]
    [InlineData("exit code 1: a.js:1\nthrow e\n^\nError: offline\n  at f\nNode.js v20",
        "exit code 1: a.js:1\nthrow e\n^\nError: full\n  at f\nNode.js v20")]
    public void A_code_a_message_or_a_location_separates_causes(string one, string other) =>
        Assert.NotEqual(ErrorCause.Of(one).Id, ErrorCause.Of(other).Id);

    [Theory]
    [InlineData("row 7 of 20 in 'a b.csv'", "row 8 of 20 in ''", "row … of 20 in '…'")]
    [InlineData("The term 'foo' is not recognized", "The term 'bar' is not recognized", "The term '…' is not recognized")]
    [InlineData("zip code 12345 is unknown", "zip code 54321 is unknown", "zip code … is unknown")]
    [InlineData("no mail for a@example.org.", "no mail for b@example.org.", "no mail for ….")]
    [InlineData("x\u001e\nat f, /srv/a.ps1: line 1\u001e\nLast output:\nAda", "x\u001e\nat f, C:\\jobs\\a.ps1: line 1", "x")]
    public void The_values_that_differ_become_an_ellipsis(string one, string other, string text)
    {
        Assert.Equal(ErrorCause.Of(one).Id, ErrorCause.Of(other).Id);
        Assert.Equal(text, ErrorCause.Of(one).Pattern.Merge(ErrorCause.Of(other).Pattern).Text);
        Assert.True(ErrorCause.Mentions(other, text));
    }

    /// <summary>A search to the end from each quote would take hours.</summary>
    [Theory]
    [InlineData("'a ", "")]
    [InlineData("“a ", "")]
    [InlineData(": 'a ", "'")]
    [InlineData(":'a", " '")]
    public void Millions_of_quotes_that_open_no_value_are_read_once(string part, string end)
    {
        string wording = string.Concat(Enumerable.Repeat(part, 2_000_000)) + end;

        string merged = new ErrorPattern($"{wording} 1").Merge(new ErrorPattern($"{wording} 2")).Text;

        Assert.Equal($"{wording} …", merged);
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
                Assert.All([error[..i], error[i..]], part => Assert.True(ErrorCause.IsId(ErrorCause.Of(part).Id))));
        }
    }

    private static IEnumerable<(string Label, string Error)> ReadCorpus([CallerFilePath] string thisFile = "") =>
        File.ReadLines(Path.Combine(Path.GetDirectoryName(thisFile)!, "model-labelled-errors.jsonl")).Select(
            line => JsonElement.Parse(line))
            .Select(json => (json.GetProperty("label").GetString()!, json.GetProperty("error").GetString()!));
}
