using System.Globalization;
using Wiber.Admin.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>Runs the cluster checks of <c>wiber doctor</c> in a loop, without the cost of a process for each run.</summary>
internal static class DoctorClient
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    public static async Task RunAsync(string folder)
    {
        string path = Path.Combine(folder, EnduranceCluster.Admin, ClusterConfig.DefaultFileName);
        using var recorder = new Recorder(folder, Diagnosis.Client);
        while (true)
        {
            // The real command has a new client each time. This one is reused until it may have a dead connection or an old file.
            DateTime written = File.GetLastWriteTimeUtc(path);
            using var client = new WiberClient(ClusterConfig.Load(path));
            for (bool isReusable = true; isReusable && File.GetLastWriteTimeUtc(path) == written; await Task.Delay(Interval))
            {
                long start = Recorder.Now;
                ClusterStatus status = await client.GetClusterStatusAsync();
                IReadOnlyList<NodeStatus> responses = await NodeAnswers.AskAsync(client, status, CancellationToken.None);
                recorder.Write(Diagnose(start, status, responses).ToObservation());
                isReusable = responses.Count == status.Nodes.Count && status.Nodes.All(node => node is { Role: not null, Via: null });
            }
        }
    }

    private static Diagnosis Diagnose(long start, ClusterStatus status, IReadOnlyList<NodeStatus> responses)
    {
        ClusterFinding[] findings = [.. new ClusterCheck(status, responses, new NoAdvice()).Run()];
        int margin = findings.Where(finding => finding is { Check: "Margin", Severity: FindingSeverity.Ok })
            .Sum(finding => int.Parse(string.Concat(finding.Message.Where(char.IsAsciiDigit)), CultureInfo.InvariantCulture));

        // The trial's certificates always expire within minutes, and the greedy teams are always at their quotas.
        IEnumerable<Alarm> alarms = findings
            .Where(finding =>
                finding is not ({ Severity: FindingSeverity.Ok } or { Check: "Certificate", Severity: FindingSeverity.Warning }))
            .Where(finding => finding.Check != "Quota" || GreedyTeam.All.All(team => team.Name != finding.Target))
            .Select(finding =>
                new Alarm(finding.Check, finding.Target == status.Cluster ? Observation.Any : finding.Target, finding.Message));
        return new Diagnosis(start, Recorder.Now, margin, responses.Select(node => node.Term).DefaultIfEmpty().Max(), [.. alarms]);
    }

    private sealed class NoAdvice : IClusterAdvice
    {
        public string StartCluster => "";

        public string AddNode => "";

        public string KeepEvidence => "";

        public string ShowTime => "";

        public string Start(string node) => "";

        public string Resume(string node) => "";

        public string ShowLog(string node) => "";

        public string Restart(string node) => "";

        public string Heal(string node) => "";

        public string TakeIn(string node) => "";
    }
}
