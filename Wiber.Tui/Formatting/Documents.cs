using System.Text.Json.Serialization;
using Wiber.Admin.Members;
using Wiber.Client.Diagnostics;
using Wiber.Client.Lifecycle;
using Wiber.Client.Mirroring;
using Wiber.Platform.Backups;

namespace Wiber.Tui.Formatting;

/// <summary>Messages that took longer than those of the bar before, and at most so long.</summary>
internal sealed record BenchBar(double UpToMs, long Count);

/// <summary>How fast a cluster acknowledged a load, as JSON.</summary>
internal sealed record BenchDocument
{
    public required string Topic { get; init; }

    public required string Acks { get; init; }

    public required int PayloadBytes { get; init; }

    public required int Producers { get; init; }

    public required int MessagesPerRequest { get; init; }

    /// <summary>What was asked for; null for as many as were acknowledged.</summary>
    public required double? Rate { get; init; }

    /// <summary>False if it was ended before its time.</summary>
    public required bool IsComplete { get; init; }

    public required double DurationMs { get; init; }

    public required long AcknowledgedCount { get; init; }

    /// <summary>Messages that were not acknowledged, after all retries.</summary>
    public required long FailedCount { get; init; }

    public required double MessagesPerSecond { get; init; }

    public required double BytesPerSecond { get; init; }

    public required double P50Ms { get; init; }

    public required double P90Ms { get; init; }

    public required double P99Ms { get; init; }

    public required double P999Ms { get; init; }

    public required double MaxMs { get; init; }

    /// <summary>The messages by how long they took.</summary>
    public required IReadOnlyList<BenchBar> Histogram { get; init; }
}

/// <summary>What <c>wiber cert --json</c> prints.</summary>
/// <param name="Authority">Path of the authority's certificate.</param>
/// <param name="Made">Paths of the files that were made.</param>
/// <param name="Kept">Names whose certificates were there before.</param>
/// <param name="Written">Whether cluster.toml has been changed.</param>
internal sealed record CertificatesDocument(
    string Authority, IReadOnlyList<string> Made, IReadOnlyList<string> Kept, bool Written);

/// <summary>The clocks of all nodes: the document of <c>wiber time --json</c>.</summary>
/// <param name="Nodes">Those that answered.</param>
/// <param name="Unreached">The ids of the others.</param>
internal sealed record ClusterTimeDocument(IReadOnlyList<NodeTime> Nodes, IReadOnlyList<string> Unreached);

/// <summary>How the clocks of all nodes have done: the document of <c>wiber time stats --json</c>.</summary>
/// <param name="Nodes">Those that answered.</param>
/// <param name="Unreached">The ids of the others.</param>
internal sealed record ClusterTimeStatisticsDocument(IReadOnlyList<NodeTimeStatistics> Nodes, IReadOnlyList<string> Unreached);

/// <summary>What a demo measured and verified, as JSON.</summary>
internal sealed record DemoDocument
{
    public required bool Passed { get; init; }

    public required int AcknowledgedCount { get; init; }

    public required int ProducerCount { get; init; }

    /// <summary>Messages a second, the failover included.</summary>
    public required double MessagesPerSecond { get; init; }

    public required string KilledNode { get; init; }

    public required string? LeaderAfter { get; init; }

    /// <summary>From the kill to the first acknowledgement of a message sent after it.</summary>
    public required double? FailoverMs { get; init; }

    /// <summary>How long the killed node took from its restart to the others' log.</summary>
    public required double? CatchUpMs { get; init; }

    /// <summary>Index up to which the nodes' logs were compared.</summary>
    public required long? LogIndex { get; init; }

    /// <summary>Hash of all entries up to that index, the same on all nodes; null if it was not.</summary>
    public required string? LogHash { get; init; }

    public required double DurationMs { get; init; }

    /// <summary>What is wrong; empty if the demo passed.</summary>
    public required IReadOnlyList<string> Findings { get; init; }
}

/// <summary>What <c>wiber doctor</c> found, as JSON.</summary>
/// <param name="Ok">Nothing failed.</param>
/// <param name="Findings">A finding a check, and one for each thing that is wrong.</param>
internal sealed record DoctorDocument(bool Ok, IReadOnlyList<DoctorFinding> Findings)
{
    public static DoctorDocument Of(IReadOnlyList<ClusterFinding> findings) => new(
        findings.All(finding => finding.Severity != FindingSeverity.Error),
        [
            .. findings.Select(finding => new DoctorFinding(
                DoctorText.ResultOf(finding.Severity), finding.Check, finding.Target, finding.Message, finding.Action,
                finding.Key)),
        ]);
}

/// <summary>A finding within a <see cref="DoctorDocument"/>.</summary>
/// <param name="Result"><c>ok</c>, <c>warn</c> or <c>fail</c>.</param>
/// <param name="Check">What was looked at.</param>
/// <param name="Target">The node, cluster or machine.</param>
/// <param name="Message">What was found.</param>
/// <param name="Action">What to do; null if nothing.</param>
/// <param name="Key">Identifies a problem while its message changes.</param>
internal sealed record DoctorFinding(string Result, string Check, string Target, string Message, string? Action, string Key);

/// <summary>What <c>wiber gateway --json</c> prints.</summary>
internal sealed record GatewayDocument(string Url);

/// <summary>The result of <c>wiber diagnostics</c>.</summary>
internal sealed record DiagnosticsDocument(string File, IReadOnlyList<string> Missing);

/// <summary>What <c>init</c> wrote, as JSON.</summary>
internal sealed record InitDocument(string File, bool Overwritten, IReadOnlyList<int> Ports)
{
    /// <summary>The ports for Kafka clients, if there are any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? KafkaPorts { get; init; }
}

/// <summary>A line of a node's log, as JSON.</summary>
internal sealed record LogLineDocument(string Node, string Line);

/// <summary>What <c>wiber mirror --json</c> prints.</summary>
internal sealed record MirrorDocument
{
    /// <summary>What the comparison brought, for each partition; empty if there was none.</summary>
    public required IReadOnlyList<MirrorCheck> Topics { get; init; }

    public required long CopiedCount { get; init; }

    /// <summary>The consumer groups that go on at the target.</summary>
    public required IReadOnlyList<string> Groups { get; init; }

    public required IReadOnlyList<string> Warnings { get; init; }
}

/// <summary>What <c>wiber token create --json</c> prints.</summary>
internal sealed record NewTokenDocument(
    string Name, string Role, string Token, DateTimeOffset? ExpiresAt, string Source, IReadOnlyList<UnconfirmedNode> Unconfirmed)
{
    /// <summary>Without the token.</summary>
    public override string ToString() => $"{Name} {Role}";
}

/// <summary>What <c>start</c>, <c>stop</c>, <c>kill</c> and <c>restart</c> did, as JSON.</summary>
/// <param name="Id">The node.</param>
/// <param name="Outcome"><c>started</c>, <c>stopped</c>, <c>killed</c>, <c>restarted</c>, <c>was_up</c> or
/// <c>was_down</c>.</param>
/// <param name="Pid">The process that runs now; null if none does.</param>
internal sealed record NodeActionResult(string Id, string Outcome, int? Pid);

/// <summary>A node as a service of the system.</summary>
/// <param name="Id">The node.</param>
/// <param name="Service">What the system calls its service.</param>
/// <param name="State">Its state in the system's word; <c>none</c> if there is none.</param>
internal sealed record ServiceDocument(string Id, string Service, string State)
{
    public string? Account { get; init; }

    public string? Config { get; init; }

    public string? DataDirectory { get; init; }

    public string? Program { get; init; }

    public string? Version { get; init; }
}

/// <summary>The output of <c>wiber backup schedule --json</c>.</summary>
internal sealed record ScheduleDocument(string Id, string Outcome);

/// <summary>The output of <c>wiber reclaim --json</c>.</summary>
internal sealed record ReclaimDocument(long FreedBytes, IReadOnlyList<NodeReclaim> Nodes);

/// <summary>A node that <c>wiber restart --rolling</c> restarted, as JSON.</summary>
/// <param name="Id">The node.</param>
/// <param name="WasLeader">It led, and handed leadership over first.</param>
/// <param name="DurationMs">From the stop until it had caught up.</param>
internal sealed record RestartDocument(string Id, bool WasLeader, long DurationMs);

/// <summary>What <c>wiber restore</c> did, as JSON.</summary>
/// <param name="Node">The node whose folder was made.</param>
/// <param name="DataDirectory">That folder.</param>
/// <param name="Manifest">What the backup is of.</param>
internal sealed record RestoreDocument(string Node, string DataDirectory, BackupManifest Manifest);

internal sealed record QueueDocument(
    string Queue, string Status, long Waiting, long Postponed, int Running, int Retrying, long Dead, long Done, int Workers);

internal sealed record QueueListDocument(QueueDocument[] Queues);

/// <summary>The oldest unfinished message of a group.</summary>
internal sealed record OldestDocument(string Topic, int Partition, long Offset, DateTimeOffset? Timestamp);

/// <summary>Writes the console's own documents without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(NodeActionResult))]
[JsonSerializable(typeof(ServiceDocument))]
[JsonSerializable(typeof(ScheduleDocument))]
[JsonSerializable(typeof(MemberChangeResult))]
[JsonSerializable(typeof(LogLineDocument))]
[JsonSerializable(typeof(DiagnosticsDocument))]
[JsonSerializable(typeof(GatewayDocument))]
[JsonSerializable(typeof(InitDocument))]
[JsonSerializable(typeof(CertificatesDocument))]
[JsonSerializable(typeof(MirrorDocument))]
[JsonSerializable(typeof(CutoverReport))]
[JsonSerializable(typeof(NewTokenDocument))]
[JsonSerializable(typeof(TokenList))]
[JsonSerializable(typeof(TokenChange))]
[JsonSerializable(typeof(DemoDocument))]
[JsonSerializable(typeof(BenchDocument))]
[JsonSerializable(typeof(DoctorDocument))]
[JsonSerializable(typeof(BackupSummary))]
[JsonSerializable(typeof(RestoreDocument))]
[JsonSerializable(typeof(ReclaimDocument))]
[JsonSerializable(typeof(RestartDocument))]
[JsonSerializable(typeof(JobLine))]
[JsonSerializable(typeof(QueueHour))]
[JsonSerializable(typeof(QueueListDocument))]
[JsonSerializable(typeof(OldestDocument))]
[JsonSerializable(typeof(ClusterTimeDocument))]
[JsonSerializable(typeof(ClusterTimeStatisticsDocument))]
internal sealed partial class TuiJsonContext : JsonSerializerContext;
