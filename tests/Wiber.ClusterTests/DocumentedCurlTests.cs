using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// The examples of the pages about HTTP, as their readers run them: each is typed as it stands, one behind the other, on a new cluster
/// of <c>wiber init</c> and <c>wiber up</c>, whichever node leads that; and each answer must be as the page shows it.
/// </summary>
public sealed partial class DocumentedCurlTests(ITestOutputHelper output)
{
    private const int CurlTimedOut = 28;

    /// <summary>The pages in the order in which they are read: each goes on with what the examples of the one before have made.</summary>
    private static readonly string[] Pages =
    [
        "../samples/curl.md",
        "reference/messages.md", "reference/queue-api.md",
        "guides/http.md", "guides/delays.md",
    ];

    [NewUserTheory]
    [InlineData("n1")]
    [InlineData("n3")]
    public async Task Every_example_answers_as_the_document_shows(string leader)
    {
        await using NewUserShell shell = await NewUserShell.OpenAsync();

        // Who leads must not change by itself, as it may where a machine is busy.
        await SucceedAsync(shell, "wiber init && sed -i 's/\\[300, 600\\]/[3000, 6000]/' cluster.toml && wiber up");
        await SucceedAsync(shell, $$"""curl -fsL localhost:9101/v1/leader -d '{"node":"{{leader}}"}'""");
        await WaitForHistoryAsync(shell);
        var problems = new List<string>();
        foreach (CurlExample example in ReadExamples())
        {
            await WaitUntilDoneAsync(shell);
            if (example.Command.Contains("/v1/time", StringComparison.Ordinal))
            {
                await WaitForClocksAsync(shell);
            }

            (int exitCode, string answer) = await shell.TypeAsync(example.Command);
            Assert.True(
                exitCode == 0 || (example.IsCutOff && exitCode == CurlTimedOut),
                $"{example.Place}: ended with {exitCode}: {answer}{shell.ReadErrors()}");
            string[] differences = [.. ExampleComparison.FindDifferences(example, answer)];
            if (differences.Length > 0)
            {
                output.WriteLine($"{example.Place}: {example.Command.Trim()}\nanswered: {answer}\n");
                problems.AddRange(differences.Select(each => $"{example.Place}: {each}"));
            }
        }

        Assert.Empty(problems);
    }

    [Fact]
    public void Every_operation_has_an_example()
    {
        string[] requests = [.. ReadExamples().Select(example => example.Request)];
        using JsonDocument document = JsonDocument.Parse(ReadSource("Wiber.Node", "Api", "openapi.json"));
        IEnumerable<string> operations =
            from path in document.RootElement.GetProperty("paths").EnumerateObject()
            from operation in path.Value.EnumerateObject()
            where operation.Name != "parameters"
            select $"{operation.Name.ToUpperInvariant()} {path.Name}";
        Assert.All(operations, operation => Assert.Contains(
            requests, request => Regex.IsMatch(request, $"^{Placeholder().Replace(operation, "[^/]+")}$")));
    }

    private static IEnumerable<CurlExample> ReadExamples() =>
        Pages.SelectMany(page => CurlExample.ReadAll(page, ReadSource("docs", page)));

    private static string ReadSource(params ReadOnlySpan<string> path) => File.ReadAllText(Path.Combine([Root(), .. path]));

    private static string Root([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", ".."));

    private static async Task SucceedAsync(NewUserShell shell, string command)
    {
        (int exitCode, string answer) = await shell.TypeAsync(command);
        Assert.True(exitCode == 0, $"{command} ended with {exitCode}: {answer}{shell.ReadErrors()}");
    }

    /// <summary>
    /// People type slower than this test: by their next command the node that they ask has what the last one stored, and whoever
    /// joined votes.
    /// </summary>
    private static Task WaitUntilDoneAsync(NewUserShell shell) => TestCluster.WaitUntilAsync(
        async () =>
        {
            (_, string read) = await shell.TypeAsync(
                "curl -s -w '%{http_code}' -o /dev/null 'localhost:9101/v1/topics/chat/messages?limit=1&consistency=linearizable'");
            (_, string members) = await shell.TypeAsync("curl -s localhost:9101/v1/nodes");
            return read.Trim() is "200" or "404"
                && members.Contains("\"committed\":true", StringComparison.Ordinal)
                && !members.Contains("\"joining\"", StringComparison.Ordinal);
        },
        "the last example to be done on all nodes");

    /// <summary>Responses have a history only after the leader of a new cluster has raised its version.</summary>
    private static Task WaitForHistoryAsync(NewUserShell shell) => TestCluster.WaitUntilAsync(
        async () =>
        {
            (_, string status) = await shell.TypeAsync("curl -s localhost:9101/v1/status");
            return Regex.IsMatch(status, "\"clusterVersion\":([3-9]|[0-9]{2})");
        },
        "cluster version 3 or later");

    /// <summary>By the time that people read about clocks, all nodes were measured since the last example that cut one off.</summary>
    private static Task WaitForClocksAsync(NewUserShell shell) => TestCluster.WaitUntilAsync(
        async () =>
        {
            (_, string members) = await shell.TypeAsync("curl -s localhost:9101/v1/nodes");
            (_, string clocks) = await shell.TypeAsync("curl -s localhost:9101/v1/time");
            return Regex.Count(clocks, "\"reached\":true") == Regex.Count(members, "\"id\":") - 1;
        },
        "the clocks of all nodes to be measured");

    [GeneratedRegex(@"\{\w+\}")]
    private static partial Regex Placeholder();
}
