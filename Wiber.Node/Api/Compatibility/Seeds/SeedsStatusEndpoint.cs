using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>
/// <c>GET /status</c> and <c>GET /heartbeat</c>. What the seeds measured and this node does not is 0 or null, never made up.
/// </summary>
internal sealed class SeedsStatusEndpoint(
    NodeId self, NodeConfig nodeConfig, MessageBroker broker, ReplicaLoop loop, Leadership leadership, NodeAddresses addresses,
    PeerNetwork network, ClockSynchronizer clocks, StoreLatency latency)
{
    private const int DeliveriesMax = 5;

    public Task HandleHeartbeatAsync(HttpContext context) => JsonAnswer.WriteAsync(context.Response, json =>
    {
        json.WriteStartObject();
        json.WriteString("status"u8, "ok"u8);
        json.WriteString("node_id"u8, nodeConfig.Id);
        json.WriteNumber("time"u8, Now);
        json.WriteEndObject();
    });

    public Task HandleStatusAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context.Response, json => Write(json, Caller.Of(context.Request)));

    private double Now => SeedsTopic.Seconds(clocks.Clock.Read().TimeUs);

    private void Write(Utf8JsonWriter json, Caller caller)
    {
        ReplicaStatus status = loop.Status;
        string role = Role(status);
        long committed = caller.May(ClientAction.DescribeTopic, SeedsTopic.Name) ? FindCommitted() : 0;
        json.WriteStartObject();
        json.WriteString("node_id"u8, nodeConfig.Id);
        json.WriteString("host"u8, nodeConfig.Host);
        json.WriteNumber("port"u8, nodeConfig.Port);
        json.WriteString("state"u8, role);
        WritePeers(json, status);
        json.WriteString("replication_mode"u8, "sync_quorum"u8);
        json.WriteNumber("quorum"u8, status.Membership.Voters is { Count: > 0 } voters ? Quorum.Size(voters.Count) : 0);
        json.WriteNumber("committed_seq"u8, committed);
        json.WriteNumber("next_seq"u8, committed + 1);
        json.WriteNumber("commit_index"u8, Math.Max(status.CommitIndex.Value, broker.AppliedIndex.Value));
        WriteMetrics(json);
        WriteDeliveries(json, caller.May(ClientAction.ReadTopic, SeedsTopic.Name));
        WriteConsensus(json, status, role);
        json.WritePropertyName("time_sync"u8);
        SeedsTimeDocument.WriteSync(json, loop, addresses, clocks.Status);
        json.WriteEndObject();
    }

    /// <summary>The number of the last message that is stored for good; 0 if there is none.</summary>
    private long FindCommitted()
    {
        TopicDescription? topic = broker.FindTopic(SeedsTopic.Name);
        return topic?.Partitions[SeedsTopic.Partition].EndOffset ?? 0;
    }

    /// <summary>Leader, Follower or Candidate; a node that does not vote says what it is, also with a capital letter.</summary>
    private string Role(ReplicaStatus status)
    {
        string role = RoleText.Of(status, self);
        return char.ToUpperInvariant(role[0]) + role[1..];
    }

    private void WritePeers(Utf8JsonWriter json, ReplicaStatus status)
    {
        (string Url, bool IsConnected)[] peers = [.. status.Membership.Members
            .Where(member => member.Id != self)
            .Select(member => (Url(member), network.IsConnected(member.Id)))];
        json.WriteStartArray("peers"u8);
        foreach ((string url, _) in peers)
        {
            json.WriteStringValue(url);
        }

        json.WriteEndArray();
        json.WriteStartObject("peer_status"u8);
        foreach ((string url, bool isConnected) in peers)
        {
            json.WriteStartObject(url);
            if (isConnected)
            {
                // The connection stands at this moment, and that is when it was last seen.
                json.WriteNumber("last_ok"u8, Now);
            }
            else
            {
                json.WriteNull("last_ok"u8);
            }

            json.WriteBoolean("alive"u8, isConnected);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private string Url(Member member) => JsonText.BaseAddress(addresses.ClientUri(member));

    private void WriteMetrics(Utf8JsonWriter json)
    {
        json.WriteStartObject("metrics"u8);
        json.WriteNumber("average_store_latency"u8, latency.AverageSeconds);
        json.WriteNumber("average_correction_magnitude"u8, 0.0);
        json.WriteNull("last_recovery_time"u8);
        json.WriteEndObject();
    }

    private void WriteDeliveries(Utf8JsonWriter json, bool mayRead)
    {
        var read = new TopicRead
        {
            Topic = SeedsTopic.Name,
            Partition = SeedsTopic.Partition,
            MessagesMax = DeliveriesMax,
            BytesMax = ApiLimits.AnswerBytesMax,
        };
        json.WriteStartArray("recent_deliveries"u8);
        foreach (StoredMessage message in mayRead ? broker.ReadLast(read, LogPlace.End).Messages : [])
        {
            SeedMessageWriter.WriteDelivery(json, message);
        }

        json.WriteEndArray();
    }

    private void WriteConsensus(Utf8JsonWriter json, ReplicaStatus status, string role)
    {
        json.WriteStartObject("consensus"u8);
        json.WriteString("role"u8, role);
        json.WriteNumber("current_term"u8, status.Term.Value);
        json.WriteString("voted_for"u8, status.VotedFor?.Value);
        json.WriteString("leader_id"u8, status.Leader?.Value);
        json.WriteString("leader_url"u8, leadership.ClientUri(status.Leader) is { } leader ? JsonText.BaseAddress(leader) : null);
        json.WriteEndObject();
    }
}

/// <summary>
/// <c>POST /request_vote</c> and <c>POST /append_entries</c>: always refused, whatever they say. Anyone can send them, and nodes
/// talk to each other on a port of their own; so they tell this node's term and change nothing.
/// </summary>
internal sealed class SeedsPeerEndpoint(ReplicaLoop loop)
{
    public Task HandleRequestVoteAsync(HttpContext context) => JsonAnswer.WriteAsync(context.Response, json =>
    {
        json.WriteStartObject();
        json.WriteNumber("term"u8, Term.Value);
        json.WriteBoolean("voteGranted"u8, false);
        json.WriteEndObject();
    });

    public Task HandleAppendEntriesAsync(HttpContext context) => JsonAnswer.WriteAsync(context.Response, json =>
    {
        json.WriteStartObject();
        json.WriteNumber("term"u8, Term.Value);
        json.WriteBoolean("success"u8, false);
        json.WriteNumber("matchIndex"u8, 0);
        json.WriteEndObject();
    });

    private Term Term => loop.Status.Term;
}

/// <summary>
/// <c>GET /ordering/status</c> and <c>POST /ordering/force_delivery</c>: what the ordered reads of this node hold. To look at it
/// changes nothing.
/// </summary>
internal sealed class SeedsOrderingEndpoint(OrderedReads ordered)
{
    private const int SampleMax = 5;
    private const int ListedMax = 1_000;

    public Task HandleStatusAsync(HttpContext context)
    {
        ReorderStatus status = ordered.Status;
        IReadOnlyList<HeldMessage> sample = ordered.ListHeld(Caller.Of(context.Request), SampleMax);
        return JsonAnswer.WriteAsync(context.Response, json =>
        {
            json.WriteStartObject();
            json.WriteString("status"u8, "ok"u8);
            json.WritePropertyName("ordering_status"u8);
            WriteStatus(json, status, sample);
            json.WriteEndObject();
        });
    }

    public Task HandleForceAsync(HttpContext context)
    {
        IReadOnlyList<HeldMessage> forced = ordered.Force(topic: null);
        return JsonAnswer.WriteAsync(context.Response, json =>
        {
            json.WriteStartObject();
            json.WriteString("status"u8, "ok"u8);
            json.WriteString("message"u8, "All buffered messages forced for delivery"u8);
            json.WriteNumber("delivered_count"u8, forced.Count);
            json.WriteStartArray("delivered_messages"u8);
            foreach (HeldMessage held in forced.Take(ListedMax))
            {
                SeedMessageWriter.WriteForced(json, held.Message);
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }

    /// <summary>Part of the messages delivered that others had overtaken.</summary>
    public static double ReorderRate(ReorderStatus status) =>
        status.Delivered == 0 ? 0 : (double)status.Reordered / status.Delivered;

    /// <summary>Of the messages held, in seconds.</summary>
    public static double AverageAge(ReorderStatus status) =>
        status.Held == 0 ? 0 : SeedsTopic.Seconds(status.AgeSumUs) / status.Held;

    /// <summary>Writes the document of the buffers, all of the node's as if they were one.</summary>
    public static void WriteStatus(Utf8JsonWriter json, ReorderStatus status, IReadOnlyList<HeldMessage> sample)
    {
        json.WriteStartObject();
        json.WriteNumber("buffer_size"u8, status.Held);
        json.WriteNumber("max_buffer_size"u8, status.Readers == 0 ? ReorderLimits.CountDefault : status.HeldMax);
        json.WriteNumber("buffer_utilization"u8, status.Utilization);
        json.WriteNumber("average_message_age"u8, AverageAge(status));
        json.WriteNumber("max_message_age"u8, SeedsTopic.Seconds(status.OldestAgeUs));
        json.WriteNumber("messages_buffered"u8, status.Held + status.Delivered - status.Late);
        json.WriteNumber("messages_reordered"u8, status.Reordered);
        json.WriteNumber("messages_delivered"u8, status.Delivered);
        json.WriteNumber("messages_dropped"u8, 0);
        json.WriteNumber("reorder_rate"u8, ReorderRate(status));
        json.WriteNumber("delivered_tracking_size"u8, 0);
        json.WriteNumber("deliverable_messages_count"u8, status.Deliverable);
        if (sample.Count > 0)
        {
            json.WriteStartArray("sample_deliverable_messages"u8);
            foreach (HeldMessage held in sample)
            {
                SeedMessageWriter.WriteSample(json, held.Message);
            }

            json.WriteEndArray();
        }

        json.WriteEndObject();
    }
}
