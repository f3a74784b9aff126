using System.Diagnostics;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Health;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using CommitLatency = Wiber.Node.Replica.CommitLatency;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/status</c>: what this node is and knows. Answered from memory, without asking anyone.</summary>
internal sealed class StatusEndpoint(
    NodeId self, ClusterConfig clusterConfig, MessageBroker broker, ReplicaLoop loop, Leadership leadership,
    NodeAddresses addresses, PeerNetwork network, ClockSynchronizer clocks, NodeSecurity security, UsageMeter usageMeter,
    RetiredPeers retiredPeers, NodeHealth health, JobRunner jobs, InjectedFaults faults, StorageStatusWriter storageStatus,
    WorkStatusWriter workStatus)
{
    private readonly long _started = Stopwatch.GetTimestamp();

    public Task HandleAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context.Response, json => Write(json, Caller.Of(context.Request)));

    private void Write(Utf8JsonWriter json, Caller caller)
    {
        Node.Broker.LogHash applied = broker.Applied;
        ReplicaStatus status = loop.Status;
        json.WriteStartObject();
        json.WriteString("cluster"u8, clusterConfig.Name);
        json.WriteString("node"u8, self.Value);
        json.WriteString("role"u8, RoleText.Of(status, self));
        json.WriteNumber("term"u8, status.Term.Value);
        json.WriteString("leader"u8, status.Leader?.Value);
        json.WriteString("leaderUrl"u8, leadership.ClientUri(status.Leader) is { } leader ? JsonText.BaseAddress(leader) : null);
        json.WriteNumber("commitIndex"u8, Math.Max(status.CommitIndex.Value, applied.Index.Value));
        json.WriteNumber("appliedIndex"u8, applied.Index.Value);
        json.WriteNumber("lastLogIndex"u8, Math.Max(status.LastIndex.Value, applied.Index.Value));
        json.WriteBoolean("awaitsSnapshot"u8, status.AwaitsSnapshot);
        json.WriteNumber("receivedBytesPerSecond"u8, network.Received.Measure(Environment.TickCount64));
        if (security.Tls is { } tls)
        {
            json.WriteString("certificateExpiresAt"u8, TimestampConverter.ToText(tls.ExpiresAt));
        }

        WriteHealth(json);
        storageStatus.Write(json, caller);
        json.WriteStartObject("logHash"u8);
        json.WriteNumber("index"u8, applied.Index.Value);
        json.WriteString("hash"u8, applied.Hash.ToString("x16", System.Globalization.CultureInfo.InvariantCulture));
        json.WriteEndObject();
        json.WriteStartObject("clock"u8);
        TimeDocument.WriteSummaryFields(json, clocks.Status);
        json.WriteEndObject();
        WriteCommitLatency(json, status);
        WriteIsolation(json);
        workStatus.Write(json, caller);
        WritePeers(json, status);
        WriteMembers(json, "members"u8, status.Membership.Members.Select(member => MemberDocument.Of(member, addresses)));
        if (retiredPeers.List(status.Membership, Environment.TickCount64) is { Length: > 0 } retired)
        {
            WriteMembers(json, "retiredMembers"u8, retired);
        }

        json.WriteString("version"u8, ProgramVersion.Text);
        json.WriteNumber("messageVersion"u8, network.CommonVersion);
        json.WriteNumber("clusterVersion"u8, broker.ClusterVersion);
        json.WriteNumber("uptimeMs"u8, (long)Stopwatch.GetElapsedTime(_started).TotalMilliseconds);
        json.WriteEndObject();
    }

    private void WriteHealth(Utf8JsonWriter json)
    {
        json.WriteString("health"u8, health.Verdict.Code());
        json.WriteBoolean("countsAsMargin"u8, health.CountsAsMargin);
        if (health.RecoveryWait() is { } wait)
        {
            json.WriteString("recoveryWait"u8, wait);
        }

        json.WriteStartArray("failingJobs"u8);
        foreach (string job in jobs.FailingJobs)
        {
            json.WriteStringValue(job);
        }

        json.WriteEndArray();
    }

    private void WriteCommitLatency(Utf8JsonWriter json, ReplicaStatus status)
    {
        if (status.Role != Role.Leader || loop.CommitLatency.Recent is not { } recent)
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
        if (faults.Slowdown is { } slowdown)
        {
            json.WritePropertyName("slowdown"u8);
            JsonSerializer.Serialize(json, slowdown, WiberJsonContext.Default.NodeSlowdown);
        }

        if (faults.ClockSkewMs is not 0 and var skewMs)
        {
            json.WriteNumber("clockSkewMs"u8, skewMs);
        }

        json.WriteStartArray("isolatedFrom"u8);
        foreach (string peer in faults.IsolatedFrom)
        {
            json.WriteStringValue(peer);
        }

        json.WriteEndArray();
    }

    private void WritePeers(Utf8JsonWriter json, ReplicaStatus status)
    {
        json.WriteStartArray("peers"u8);
        foreach (Member peer in status.Membership.Members.Where(each => each.Id != self))
        {
            json.WriteStartObject();
            json.WriteString("id"u8, peer.Id.Value);
            json.WriteString("url"u8, JsonText.BaseAddress(addresses.ClientUri(peer)));
            json.WriteBoolean("connected"u8, network.IsConnected(peer.Id));
            if (network.FindProblem(peer.Id) is { } problem)
            {
                json.WriteString("problem"u8, problem);
            }

            // Only a leader knows how far its followers are.
            foreach (FollowerStatus follower in status.Followers.Where(each => each.Id == peer.Id))
            {
                json.WriteNumber("matchIndex"u8, follower.Match.Value);
                if (follower.IsLagKnown)
                {
                    json.WriteNumber("lagBytes"u8, usageMeter.MeasureLag(follower, status.CommitIndex));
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
