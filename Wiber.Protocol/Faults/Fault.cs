using System.Text.Json.Serialization;

namespace Wiber.Client.Faults;

/// <summary>Describes a fault to inject, and the point at which it fires.</summary>
/// <param name="Kind">The effect of the fault.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record Fault([property: JsonRequired] FaultKind Kind)
{
    /// <summary>Gets the topic whose messages are counted, or null for the only topic of the group or cluster.</summary>
    public string? Topic { get; init; }

    /// <summary>Gets the consumer group or queue, or null for the only one that consumes the topic.</summary>
    public string? Group { get; init; }

    /// <summary>
    /// Gets the number of the message at which the fault fires, counted from now. With null, a fault that needs a message fires at
    /// the next one, and any other fault starts at once.
    /// </summary>
    public int? At { get; init; }

    /// <summary>Gets what <see cref="At"/> counts. The default is commits if <see cref="Group"/> is set, and otherwise messages.</summary>
    public FaultPoint? On { get; init; }

    /// <summary>
    /// Gets how long a cut, a delay, a dropped link or a full disk lasts. The default is one second at a point, and otherwise until
    /// the faults are cleared or a delivery check begins. For a lost acknowledgement, it is how long the client library's retries fail.
    /// </summary>
    [JsonIgnore]
    public TimeSpan? Duration
    {
        get => DurationMs * TimeSpan.FromMilliseconds(1);
        init => DurationMs = (long?)value?.TotalMilliseconds;
    }

    /// <summary>Gets the time that <see cref="FaultKind.Delay"/> adds to each request. The default is 500 ms.</summary>
    [JsonIgnore]
    public TimeSpan? Delay
    {
        get => DelayMs * TimeSpan.FromMilliseconds(1);
        init => DelayMs = (long?)value?.TotalMilliseconds;
    }

    /// <summary>Gets the node of a node fault. The default is the leader for a dropped link, and every node for a full disk.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the peer that <see cref="FaultKind.DropLink"/> keeps from hearing the node, or null for all peers.</summary>
    public string? To { get; init; }

    /// <summary>Gets the seed of <see cref="FaultKind.Random"/>.</summary>
    public int? Seed { get; init; }

    /// <summary>Gets code to run when the fault fires. The cluster holds the point until the code has returned.</summary>
    [JsonIgnore]
    public Func<CancellationToken, Task>? Run { get; init; }

    [JsonInclude]
    internal long? DurationMs { get; set; }

    [JsonInclude]
    internal long? DelayMs { get; set; }

    /// <summary>Whether the point is held until a client releases it.</summary>
    [JsonInclude]
    internal bool Hold { get; set; }

    /// <summary>Whether the effect continues after the fault has fired.</summary>
    internal bool IsLasting => Kind is FaultKind.Cut or FaultKind.Delay or FaultKind.DropLink or FaultKind.FillDisk;

    /// <summary>Returns text such as <c>LoseAck at message 7 of orders</c>.</summary>
    public override string ToString()
    {
        string node = (Node is null ? "" : $" of {Node}") + (To is null ? "" : $" to {To}");
        string point = On switch
        {
            FaultPoint.Message => $" at message {At} of {Topic}",
            FaultPoint.Delivery => $" at delivery {At} to {Group}",
            FaultPoint.Commit => $" at commit {At} of {Group}",
            _ => "",
        };
        return $"{Kind}{node}{point}{(Seed is null ? "" : $" (seed {Seed})")}";
    }
}

/// <summary>Specifies the effect of a <see cref="Fault"/>.</summary>
public enum FaultKind
{
    /// <summary>Only holds the point while <see cref="Fault.Run"/> runs.</summary>
    Hold,

    /// <summary>Stores a message, but withholds its acknowledgement, also from the client library's own retries.</summary>
    LoseAck,

    /// <summary>Ends a member's session just before its commit, so that its uncommitted messages are delivered again.</summary>
    Redeliver,

    /// <summary>Makes all members of a group join again.</summary>
    Rebalance,

    /// <summary>Closes the connections of producers and consumers, and accepts no new ones.</summary>
    Cut,

    /// <summary>Delays each request of producers and consumers.</summary>
    Delay,

    /// <summary>Drops what a node sends to its peers, while it still receives from them.</summary>
    DropLink,

    /// <summary>Leaves no disk space for messages.</summary>
    FillDisk,

    /// <summary>Kills a node, deletes its data, and starts it again.</summary>
    LoseDisk,

    /// <summary>Adds faults at message counts that <see cref="Fault.Seed"/> determines. Each ends by itself.</summary>
    Random,
}

/// <summary>Specifies what a <see cref="Fault"/> counts.</summary>
public enum FaultPoint
{
    /// <summary>Messages of the topic. The fault fires when the message is stored, before its acknowledgement.</summary>
    Message,

    /// <summary>First deliveries to the group. The fault fires before the message is sent.</summary>
    Delivery,

    /// <summary>Messages that the group has committed. The fault fires when the commit is stored, before its response.</summary>
    Commit,
}
