using System.Diagnostics;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Backups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using CommitLatency = Wiber.Node.Replica.CommitLatency;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/status</c>: what this node is and knows. Answered from memory, without asking anyone.</summary>
internal sealed class StatusEndpoint(NodeContext node)
{
    private const int NamesMax = 20;

    private readonly long _started = Stopwatch.GetTimestamp();

    public Task HandleAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context.Response, json => Write(json, Caller.Of(context.Request)));

    private void Write(Utf8JsonWriter json, Caller caller)
    {
        Node.Broker.LogHash applied = node.Broker.Applied;
        ReplicaStatus status = node.Loop.Status;
        json.WriteStartObject();
        json.WriteString("cluster"u8, node.Cluster.Name);
        json.WriteString("node"u8, node.Node.Id);
        json.WriteString("role"u8, RoleText.Of(status, node.Self));
        json.WriteNumber("term"u8, status.Term.Value);
        json.WriteString("leader"u8, status.Leader?.Value);
        json.WriteString("leaderUrl"u8, node.Leadership.ClientUri(status.Leader) is { } leader ? JsonText.BaseAddress(leader) : null);
        json.WriteNumber("commitIndex"u8, Math.Max(status.CommitIndex.Value, applied.Index.Value));
        json.WriteNumber("appliedIndex"u8, applied.Index.Value);
        json.WriteNumber("lastLogIndex"u8, Math.Max(status.LastIndex.Value, applied.Index.Value));
        json.WriteBoolean("awaitsSnapshot"u8, status.AwaitsSnapshot);
        json.WriteNumber("receivedBytesPerSecond"u8, node.Peers.Received.Measure(Environment.TickCount64));
        if (node.IsDiskFull())
        {
            json.WriteBoolean("diskFull"u8, true);
        }

        if (node.Security.Tls is { } tls)
        {
            json.WriteString("certificateExpiresAt"u8, TimestampConverter.ToText(tls.ExpiresAt));
        }

        WriteHealth(json);
        WriteDisk(json);
        WriteNearLimits(json, caller);
        WriteStorage(json, caller);
        json.WriteStartObject("logHash"u8);
        json.WriteNumber("index"u8, applied.Index.Value);
        json.WriteString("hash"u8, applied.Hash.ToString("x16", System.Globalization.CultureInfo.InvariantCulture));
        json.WriteEndObject();
        json.WriteStartObject("clock"u8);
        TimeDocument.WriteSummaryFields(json, node.Clocks.Status);
        json.WriteEndObject();
        WriteCommitLatency(json, status);
        WriteIsolation(json);
        if (node.Delays.Late.LateMs is > 0 and var lateMs)
        {
            json.WriteNumber("delaysLateMs"u8, lateMs);
        }

        new ScheduleJsonWriter(node, caller).WriteBlocked(json);
        WriteGroups(json, "overtakenGroups"u8, node.Broker.Groups.ListOvertaken(), caller);
        WriteWorkProblems(json, caller);
        WriteGroups(json, "unattendedQueues"u8, node.Consumers.UnattendedQueues, caller);
        WriteGroups(json, "stuckGroups"u8, node.Consumers.StuckGroups, caller);
        WriteBackupSchedule(json);
        WriteNames(json, "unclaimedTopics"u8, node.Broker.ListUnclaimed().Where(topic => caller.May(ClientAction.DescribeTopic, topic)));
        WritePeers(json, status);
        WriteMembers(json, "members"u8, status.Membership.Members.Select(member => MemberDocument.Of(member, node.Addresses)));
        if (node.RetiredPeers.List(status.Membership, Environment.TickCount64) is { Length: > 0 } retired)
        {
            WriteMembers(json, "retiredMembers"u8, retired);
        }

        json.WriteString("version"u8, ProgramVersion.Text);
        json.WriteNumber("messageVersion"u8, node.Peers.CommonVersion);
        json.WriteNumber("clusterVersion"u8, node.Broker.ClusterVersion);
        json.WriteNumber("uptimeMs"u8, (long)Stopwatch.GetElapsedTime(_started).TotalMilliseconds);
        json.WriteEndObject();
    }

    private void WriteHealth(Utf8JsonWriter json)
    {
        json.WriteString("health"u8, node.Health.Code());
        if (node.RecoveryWait() is { } wait)
        {
            json.WriteString("recoveryWait"u8, wait);
        }

        if (node.FastestWriteMs() is { } writeMs)
        {
            json.WriteNumber("logWriteMs"u8, writeMs);
        }
        else
        {
            json.WriteNull("logWriteMs"u8);
        }

        json.WriteStartArray("failingJobs"u8);
        foreach (string job in node.Jobs.FailingJobs)
        {
            json.WriteStringValue(job);
        }

        json.WriteEndArray();
    }

    private void WriteWorkProblems(Utf8JsonWriter json, Caller caller)
    {
        if (new WorkProblemReader(node, caller).List(NamesMax) is [_, ..] problems)
        {
            json.WritePropertyName("workProblems"u8);
            JsonSerializer.Serialize(json, problems, WiberJsonContext.Default.IReadOnlyListWorkProblem);

            // This list degrades the health check of an older client, which dead jobs must not do.
            WriteNames(json, "failingQueues"u8, problems.Where(each => each.Kind == WorkProblem.FailingJobs).Select(each => each.Name));
        }
    }

    private void WriteBackupSchedule(Utf8JsonWriter json)
    {
        if (node.BackupReports.Last is { } report)
        {
            json.WriteString("backupSchedule"u8, report.State);
            json.WriteNumber("backupScheduleAgeMs"u8, Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - report.UnixMs));
        }
    }

    private static void WriteGroups(Utf8JsonWriter json, ReadOnlySpan<byte> field, string[] names, Caller caller) =>
        WriteNames(json, field, names.Where(group => caller.May(ClientAction.DescribeGroup, group)));

    private static void WriteNames(Utf8JsonWriter json, ReadOnlySpan<byte> field, IEnumerable<string> names)
    {
        if (names.Take(NamesMax).ToArray() is [_, ..] shown)
        {
            json.WriteStartArray(field);
            Array.ForEach(shown, json.WriteStringValue);
            json.WriteEndArray();
        }
    }

    private void WriteNearLimits(Utf8JsonWriter json, Caller caller)
    {
        IEnumerable<(string Name, long Used, long Max)> limits = node.Limits.All
            .Select(each => (each.Name, each.Limit.Used, each.Limit.Max))
            .Concat(node.Admission.Limits.All)
            .Concat(node.Limits.Files is { } files ? [("open_files", OpenFiles.Count(), files.UsableMax)] : []);
        LimitUsage[] near =
        [
            .. limits.Select(each => new LimitUsage { Resource = each.Name, Used = each.Used, Max = each.Max })
                .Concat(node.Admission.Quotas.Usage.ListQuotas())
                .Where(usage => usage.IsNearMax && Authorization.MaySeeOwner(caller.Grant, usage.Owner)),
        ];
        if (near.Length > 0)
        {
            json.WritePropertyName("nearLimits"u8);
            JsonSerializer.Serialize(json, near, WiberJsonContext.Default.IReadOnlyListLimitUsage);
        }
    }

    private void WriteStorage(Utf8JsonWriter json, Caller caller)
    {
        const int BlocksMax = 1_000;
        LostOffsets[] corrupt =
            [.. node.Archiver.CorruptOffsets.Where(range => caller.May(ClientAction.DescribeTopic, range.Topic)).Take(BlocksMax)];
        json.WritePropertyName("storage"u8);
        JsonSerializer.Serialize(
            json, node.Usage.Status with { CorruptOffsets = corrupt is [] ? null : corrupt }, WiberJsonContext.Default.StorageStatus);
    }

    private void WriteDisk(Utf8JsonWriter json)
    {
        if (node.Disk.Space.Measure() is not { } usage)
        {
            return;
        }

        json.WriteStartObject("disk"u8);
        json.WriteNumber("freeBytes"u8, usage.FreeBytes);
        json.WriteNumber("totalBytes"u8, usage.TotalBytes);
        json.WriteNumber("reserveBytes"u8, usage.ReserveBytes);
        json.WriteBoolean("low"u8, usage.IsLow);
        json.WriteString("fullNode"u8, node.Disk.Budget.FullDisk?.Id.Value);
        json.WriteEndObject();
    }

    private void WriteCommitLatency(Utf8JsonWriter json, ReplicaStatus status)
    {
        if (status.Role != Role.Leader || node.Loop.CommitLatency.Recent is not { } recent)
        {
            json.WriteNull("commitLatency"u8);
            return;
        }

        var latency = new Client.Api.CommitLatency
        {
            P50Ms = recent.Percentile(0.5).TotalMilliseconds,
            P99Ms = recent.Percentile(0.99).TotalMilliseconds,
            Count = recent.Count,
            WindowMs = CommitLatency.WindowMs,
        };
        json.WritePropertyName("commitLatency"u8);
        JsonSerializer.Serialize(json, latency, WiberJsonContext.Default.CommitLatency);
    }

    private void WriteIsolation(Utf8JsonWriter json)
    {
        if (SlowdownDocument.Of(node) is { } slowdown)
        {
            json.WritePropertyName("slowdown"u8);
            JsonSerializer.Serialize(json, slowdown, WiberJsonContext.Default.NodeSlowdown);
        }

        json.WriteStartArray("isolatedFrom"u8);
        foreach (string peer in node.IsolatedFrom)
        {
            json.WriteStringValue(peer);
        }

        json.WriteEndArray();
    }

    private void WritePeers(Utf8JsonWriter json, ReplicaStatus status)
    {
        json.WriteStartArray("peers"u8);
        foreach (Member peer in status.Membership.Members.Where(each => each.Id != node.Self))
        {
            json.WriteStartObject();
            json.WriteString("id"u8, peer.Id.Value);
            json.WriteString("url"u8, JsonText.BaseAddress(node.Addresses.ClientUri(peer)));
            json.WriteBoolean("connected"u8, node.Peers.IsConnected(peer.Id));
            if (node.Peers.FindProblem(peer.Id) is { } problem)
            {
                json.WriteString("problem"u8, problem);
            }

            // Only a leader knows how far its followers are.
            foreach (FollowerStatus follower in status.Followers.Where(each => each.Id == peer.Id))
            {
                json.WriteNumber("matchIndex"u8, follower.Match.Value);

                // A new leader does not know the log of a follower that has not replied yet.
                if (follower.IsActive || follower.Match > LogIndex.Zero)
                {
                    json.WriteNumber("lagBytes"u8, node.Usage.MeasureLag(follower, status.CommitIndex));
                }

                if (follower.SnapshotBytesSent is { } sent)
                {
                    json.WriteNumber("snapshotBytesSent"u8, sent);
                    json.WriteNumber("snapshotBytes"u8, follower.SnapshotBytesTotal!.Value);
                }
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteMembers(Utf8JsonWriter json, ReadOnlySpan<byte> name, IEnumerable<ClusterMember> members)
    {
        json.WriteStartArray(name);
        foreach (ClusterMember member in members)
        {
            JsonSerializer.Serialize(json, member, WiberJsonContext.Default.ClusterMember);
        }

        json.WriteEndArray();
    }
}
