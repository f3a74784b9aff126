using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.Client.Processes;

namespace Wiber.Testing.Requests;

/// <summary>The properties that must hold for a cluster whatever requests it has received.</summary>
internal sealed partial class ClusterChecks(TestCluster cluster, RequestReport report)
{
    private const int LogLinesShown = 10;

    /// <summary>The limits of replicated state, which outlasts the requests that stored it.</summary>
    private const string StateLimits = "offset_metadata_bytes|member_metadata_bytes|transaction_offset_bytes";

    /// <summary>Reports the nodes that have stopped. Returns true if all are running.</summary>
    public bool CheckProcesses()
    {
        string[] stopped = [.. cluster.NodeIds.Where(id => cluster.Node(id).GetState().State != NodeRunState.Up)];
        foreach (string id in stopped)
        {
            report.AddFailure($"{id} stopped", string.Join("\n  ", cluster.LogLines(id, "").TakeLast(2 * LogLinesShown)));
        }

        return stopped.Length == 0;
    }

    /// <summary>Reports stack traces and out-of-memory errors in the logs.</summary>
    public void CheckLogs()
    {
        foreach (string id in cluster.NodeIds)
        {
            string[] lines = [.. cluster.LogLines(id, "")];
            for (int i = 0; i < lines.Length; i++)
            {
                if (ExceptionName().Match(lines[i]) is { Success: true } match)
                {
                    string[] context = [.. lines.Skip(i - 1).Take(LogLinesShown).Select(Excerpt.Of)];
                    string frame = context.Select(line => OwnFrame().Match(line).Value).FirstOrDefault(found => found.Length > 0, "");
                    report.AddFailure($"a node logged {match.Value} {frame}", string.Join("\n  ", context));
                }
            }
        }
    }

    /// <summary>Checks that the cluster stores and returns a message, the nodes agree, and no memory is still reserved.</summary>
    public async Task CheckRecoveryAsync()
    {
        const string Topic = "after-generated-requests";
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("still here"));
        await cluster.WaitForEqualHashesAsync();
        using HttpClient http = cluster.CreateHttpClient();
        foreach (string id in cluster.NodeIds)
        {
            IReadOnlyList<Message> messages = await cluster.ReadAllAsync(id, Topic);
            if (messages is not [var only] || only.GetText() != "still here")
            {
                report.AddFailure($"{id} did not return the last message", $"it returned {messages.Count} messages");
            }

            var metrics = new Uri(cluster.Address(id).ClientUri, "/metrics");
            string[] reserved = [];
            await TestCluster.WaitUntilAsync(
                async () =>
                {
                    MatchCollection limits = RequestLimit().Matches(await http.GetStringAsync(metrics));
                    reserved = [.. limits.Where(limit => limit.Groups["used"].Value != "0").Select(limit => limit.Value)];
                    return limits.Count > 0 && reserved.Length == 0;
                },
                $"{id} to release what the requests reserved",
                () => Task.FromResult(string.Join(", ", reserved)));
        }
    }

    [GeneratedRegex(@"\w+(\.\w+)+Exception|(?i:out of memory)")]
    private static partial Regex ExceptionName();

    [GeneratedRegex(@"at Wiber\.[\w.]+")]
    private static partial Regex OwnFrame();

    [GeneratedRegex(
        """^wiber_limit_used\{.*limit="(?!""" + StateLimits + """)(\w+_bytes|streams|forwarded_requests)".*\} (?<used>\S+)""",
        RegexOptions.Multiline)]
    private static partial Regex RequestLimit();
}
