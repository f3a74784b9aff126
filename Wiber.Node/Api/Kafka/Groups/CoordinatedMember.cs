using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>A Kafka client in a group, as the leader knows it.</summary>
/// <param name="id">Given to it by the leader.</param>
/// <param name="instanceId">Its name, if it is a static member.</param>
internal sealed class CoordinatedMember(string id, string? instanceId)
{
    private const int ClientCharsMax = 128;

    private string _clientId = "";
    private string _clientHost = "";

    public string Id => id;

    public string? InstanceId => instanceId;

    public int SessionTimeoutMs { get; private set; }

    public int RebalanceTimeoutMs { get; private set; }

    /// <summary>The ways of sharing that it knows, the best first, and what it tells the leader in each.</summary>
    public IReadOnlyList<(string Name, ReadOnlyMemory<byte> Metadata)> Protocols { get; private set; } = [];

    /// <summary>What it got in the last rebalance.</summary>
    public ReadOnlyMemory<byte> Assignment { get; set; }

    /// <summary>For each assigned topic, the log entry that created the topic that the member first got under this name.</summary>
    public Dictionary<string, LogIndex> TopicCreations { get; set; } = [];

    /// <summary>When it last gave a sign of life.</summary>
    public long HeardMs
    {
        get;
        set
        {
            field = value;
            InheritedMs = null;
        }
    }

    /// <summary>How long earlier leaders waited for it; null once it has contacted this one.</summary>
    public long? InheritedMs { get; set; }

    /// <summary>Its join that waits for the others.</summary>
    public TaskCompletionSource<JoinGroupResponse>? Joining { get; set; }

    /// <summary>Its request for its assignment, which waits for the leader of the group.</summary>
    public TaskCompletionSource<SyncGroupResponse>? Syncing { get; set; }

    /// <summary>Whether it has yet to ask for what it gets in this rebalance.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>Whether its id was never told to it, so that it cannot come back by it.</summary>
    public bool IsNameless { get; set; }

    /// <summary>Bytes that it makes the leader keep.</summary>
    public long DataBytes => Protocols.Sum(protocol => (long)protocol.Metadata.Length) + Assignment.Length;

    /// <summary>What a client calls itself, as it may be kept.</summary>
    public static string Shorten(string text)
    {
        string whole = text.Replace('\0', '?');
        int end = Math.Min(whole.Length, ClientCharsMax);
        return whole[..(end > 0 && char.IsHighSurrogate(whole[end - 1]) ? end - 1 : end)];
    }

    /// <summary>A member as the log has it.</summary>
    public static CoordinatedMember Of(ClassicMember logged, string protocol, long nowMs) => new(logged.Id, logged.InstanceId)
    {
        _clientId = logged.ClientId,
        _clientHost = logged.ClientHost,
        SessionTimeoutMs = logged.SessionTimeoutMs,
        RebalanceTimeoutMs = logged.RebalanceTimeoutMs,
        Protocols = [(protocol, logged.Metadata)],
        Assignment = logged.Assignment,
        HeardMs = nowMs,
    };

    /// <summary>A member as the log is to have it.</summary>
    public ClassicMember ToLogged(string protocol) => new(
        id, instanceId, _clientId, _clientHost, SessionTimeoutMs, RebalanceTimeoutMs, MetadataFor(protocol), Assignment);

    /// <summary>Applies the rule of Wiber's own groups: one timeout under this leader, or two under successive leaders.</summary>
    public bool IsExpired(long nowMs) => nowMs - HeardMs > SessionTimeoutMs || nowMs - HeardMs + InheritedMs > 2L * SessionTimeoutMs;

    public bool Knows(string protocol) => Protocols.Any(each => each.Name == protocol);

    public ReadOnlyMemory<byte> MetadataFor(string protocol) => Protocols.FirstOrDefault(each => each.Name == protocol).Metadata;

    /// <summary>Takes over what a join says. The request's memory is used again, so what stays is copied.</summary>
    public void Update(JoinGroupRequest request, KafkaClient client)
    {
        _clientId = Shorten(client.Id);
        _clientHost = Shorten(client.Address);
        SessionTimeoutMs = request.SessionTimeoutMs;
        RebalanceTimeoutMs = request.RebalanceTimeoutMs > 0 ? request.RebalanceTimeoutMs : request.SessionTimeoutMs;
        Protocols = [.. request.Protocols.Select(each => (each.Name, (ReadOnlyMemory<byte>)each.Metadata.ToArray()))];
    }

    /// <summary>The same client under another id, with all that it has.</summary>
    public CoordinatedMember Rename(string other) => new(other, instanceId)
    {
        _clientId = _clientId,
        _clientHost = _clientHost,
        SessionTimeoutMs = SessionTimeoutMs,
        RebalanceTimeoutMs = RebalanceTimeoutMs,
        Protocols = Protocols,
        Assignment = Assignment,
    };

    /// <summary>
    /// Responds to a waiting SyncGroup, and restarts the session, because the member could send no heartbeats meanwhile.
    /// </summary>
    public void CompleteSync(SyncGroupResponse response, long nowMs)
    {
        if (Syncing is not null)
        {
            Syncing.TrySetResult(response);
            Syncing = null;
            HeardMs = nowMs;
        }
    }

    /// <summary>Fails its waiting requests. The error omits a static member's id, which may not be committed.</summary>
    public void Refuse(KafkaError error)
    {
        Joining?.TrySetResult(CoordinatedGroup.RefuseJoin(instanceId is null ? id : "", error));
        Syncing?.TrySetResult(CoordinatedGroup.RefuseSync(error));
        Joining = null;
        Syncing = null;
    }
}
