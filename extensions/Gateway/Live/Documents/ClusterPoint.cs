using Wiber.Client.Problems;

namespace Wiber.Gateway.Live.Documents;

/// <summary>A moment of the cluster, as charts and timelines need it.</summary>
internal sealed record ClusterPoint
{
    /// <summary>When, in milliseconds since 1970.</summary>
    public required long At { get; init; }

    /// <summary>How many messages all topics have had; null if nobody said.</summary>
    public long? Published { get; init; }

    /// <summary>When that was counted.</summary>
    public long? PublishedAt { get; init; }

    /// <summary>How long half of the leader's commits of late took; null without commits.</summary>
    public double? CommitP50Ms { get; init; }

    /// <summary>How long 99 of 100 of them took.</summary>
    public double? CommitP99Ms { get; init; }

    /// <summary>The nodes' parts, in their order.</summary>
    public required IReadOnlyList<NodePoint> Nodes { get; init; }
}

/// <summary>A node's part in a <see cref="ClusterPoint"/>.</summary>
internal sealed record NodePoint
{
    public required string Id { get; init; }

    /// <summary>
    /// Its role; <c>down</c>, <c>suspended</c> or <c>silent</c> if it has none to tell,
    /// <c>unknown</c> if it has only just been asked.
    /// </summary>
    public required string Role { get; init; }

    public long? Term { get; init; }

    /// <summary>Log entries that are committed and not applied here.</summary>
    public long? Lag { get; init; }

    /// <summary>How far the wall clock is ahead of cluster time, in microseconds.</summary>
    public long? OffsetUs { get; init; }

    /// <summary>How far the synchronized clock can be from cluster time, in microseconds.</summary>
    public long? BoundUs { get; init; }
}

/// <summary>A node as a page shows it.</summary>
internal sealed record NodeView
{
    public required string Id { get; init; }

    /// <summary>Base address of its client API.</summary>
    public required string Url { get; init; }

    /// <summary>Where Kafka clients reach it, <c>host:port</c>; null if it does not serve them.</summary>
    public string? Kafka { get; init; }

    /// <summary><c>up</c>, <c>down</c> or <c>suspended</c>.</summary>
    public required string State { get; init; }

    /// <summary>Its process id; null if it is down or runs on another machine.</summary>
    public int? Pid { get; init; }

    /// <summary>False for a member of the cluster that cluster.toml does not name: it cannot be steered from here.</summary>
    public required bool Configured { get; init; }

    /// <summary>For how long it has not answered; 0 while it does.</summary>
    public required long SilentMs { get; init; }

    /// <summary>What is at its address instead, if that is a node of another cluster; else null.</summary>
    public string? Occupant { get; init; }

    /// <summary>The reason that the node returns instead of its status, such as corrupt data.</summary>
    public string? Problem { get; init; }

    /// <summary>What it last said of itself; null if it did not, or not since it is down.</summary>
    public NodeStatus? Status { get; init; }

    public NodeLoss? Loss { get; init; }
}

/// <summary>The effect of stopping, suspending or isolating a node.</summary>
internal sealed record NodeLoss(bool LacksMajority, string Text);

/// <summary>The counts of a <see cref="ClusterMargin"/>.</summary>
internal sealed record MarginView(int Voters, int Usable, int Healthy, int Spare);
