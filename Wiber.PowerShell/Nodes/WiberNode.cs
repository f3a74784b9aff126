using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Nodes;

/// <summary>
/// A node of a cluster, as it and the others see it. What only the node itself knows is null if it did not answer.
/// </summary>
public sealed class WiberNode
{
    /// <summary>The node's id.</summary>
    public string? Id { get; init; }

    /// <summary>The cluster's name.</summary>
    public string? Cluster { get; init; }

    /// <summary>Whether its process runs.</summary>
    public NodeState State { get; init; }

    /// <summary>What it is in the cluster.</summary>
    public NodeRole Role { get; init; }

    /// <summary>Its current term.</summary>
    public long? Term { get; init; }

    /// <summary>Last log index known to be committed.</summary>
    public long? CommitIndex { get; init; }

    /// <summary>Last log index applied.</summary>
    public long? AppliedIndex { get; init; }

    /// <summary>Last log index it holds.</summary>
    public long? LastLogIndex { get; init; }

    /// <summary>Committed entries that it has not applied, seen from the node that knows most.</summary>
    public long? Lag { get; init; }

    /// <summary>How long commits took in the last seconds; null if it does not lead or committed nothing.</summary>
    public CommitLatency? CommitLatency { get; init; }

    /// <summary>The free space and the reserve of the node's disk; null if the node does not report them.</summary>
    public DiskStatus? Disk { get; init; }

    /// <summary>
    /// The sizes of the node's log and archive, and the state of the archive; null if the node does not report them.
    /// </summary>
    public StorageStatus? Storage { get; init; }

    /// <summary>The space that the node uses: <see cref="DiskBytes"/> and its state store.</summary>
    public long? UsedBytes => Storage?.DiskBytes + Storage?.StateBytes;

    /// <summary>The part of <see cref="DiskBytes"/> that holds readable messages.</summary>
    public long? LiveBytes => Storage?.LiveBytes;

    /// <summary>The size of the node's log and archive.</summary>
    public long? DiskBytes => Storage?.DiskBytes;

    /// <summary>The rest of <see cref="DiskBytes"/>, which Optimize-WiberCluster frees.</summary>
    public long? ReclaimableBytes => Storage?.ReclaimableBytes;

    /// <summary>Ids of the nodes that it is cut off from; null if it did not answer.</summary>
    public IReadOnlyList<string>? IsolatedFrom { get; init; }

    /// <summary>The delay and rate that Limit-WiberNode set; null if there are none.</summary>
    public NodeSlowdown? Slowdown { get; init; }

    /// <summary>How far Set-WiberClock set the wall clock ahead, or back if negative; null if it did not.</summary>
    public TimeSpan? ClockSkew { get; init; }

    /// <summary>
    /// The health verdict: ok, retired, diverged, repairing, disk_full, disk_stalled, rebuilding, catching_up, data_missing,
    /// joining or disk_unreliable; null if unknown.
    /// </summary>
    public string? Health { get; init; }

    /// <summary>The remaining bytes, the rate and the time left while the node is catching up; otherwise, null.</summary>
    public CatchUpStatus? CatchUp { get; init; }

    /// <summary>Base address of its client API.</summary>
    public required Uri Uri { get; init; }

    /// <summary>Its process on this machine; null if it is down or elsewhere.</summary>
    public int? ProcessId { get; init; }

    /// <summary>Whether it is a member of the cluster; null if no node answered that knows.</summary>
    public bool? IsMember { get; init; }

    /// <summary>False for a member that the cluster's file does not name.</summary>
    public bool IsConfigured { get; init; }

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public required string Config { get; init; }

    /// <summary>The node's id.</summary>
    public override string ToString() => Id ?? Uri.ToString();

    internal static IReadOnlyList<WiberNode> ListOf(ClusterStatus status, string config)
    {
        long? end = status.Nodes.Max(node => node.CommitIndex);
        return status.Nodes.Select(node => Of(node, status.Cluster, end, config)).ToArray();
    }

    private static WiberNode Of(ClusterNodeStatus node, string? cluster, long? end, string config) => new()
    {
        Id = node.Id,
        Cluster = cluster,
        State = Enum.Parse<NodeState>(node.State, ignoreCase: true),
        Role = Enum.TryParse(node.Role, ignoreCase: true, out NodeRole role) ? role : NodeRole.Unknown,
        Term = node.Term,
        CommitIndex = node.CommitIndex,
        AppliedIndex = node.AppliedIndex,
        LastLogIndex = node.LastLogIndex,
        Lag = end - node.AppliedIndex,
        CommitLatency = node.CommitLatency,
        Disk = node.Disk,
        Storage = node.Storage,
        IsolatedFrom = node.IsolatedFrom,
        Slowdown = node.Slowdown,
        ClockSkew = node.ClockSkewMs == 0 ? null : TimeSpan.FromMilliseconds(node.ClockSkewMs),
        Health = node.Health,
        CatchUp = node.CatchUp,
        Uri = new Uri(node.Url),
        ProcessId = node.Pid,
        IsMember = node.Member,
        IsConfigured = node.Configured,
        Config = config,
    };
}

/// <summary>What a node is in its cluster.</summary>
public enum NodeRole
{
    /// <summary>It did not answer.</summary>
    Unknown,

    /// <summary>It takes writes.</summary>
    Leader,

    /// <summary>It follows a leader and votes.</summary>
    Follower,

    /// <summary>It asks for votes.</summary>
    Candidate,

    /// <summary>It gets the log and will vote when it has it.</summary>
    Joining,

    /// <summary>It gets the log and never votes.</summary>
    Learner,

    /// <summary>It is not a member, or not yet.</summary>
    Waiting,
}

/// <summary>Whether a node's process runs.</summary>
public enum NodeState
{
    /// <summary>It does not, or cannot be reached.</summary>
    Down,

    /// <summary>It runs.</summary>
    Up,

    /// <summary>It is there and halted.</summary>
    Suspended,
}

/// <summary>Gets the nodes of a cluster with their state, role and replication progress.</summary>
/// <remarks>
/// All nodes are queried in parallel. A node that does not respond within a second is returned with the information that is available
/// locally. Members that are not in the configuration file are also included.
/// </remarks>
/// <example>
/// <code>Get-WiberNode</code>
/// Gets all nodes.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object Role -eq Leader | Select-Object -ExpandProperty Uri</code>
/// Gets the address of the leader.
/// </example>
/// <example>
/// <code>Get-WiberNode n* | Sort-Object Lag | Format-Table Id, Lag, LastLogIndex</code>
/// Lists nodes by replication lag.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberNode")]
[Alias("gwn")]
[OutputType(typeof(WiberNode))]
public sealed class GetWiberNodeCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterStatus status = connection.Kafka is null ? AskStatus(connection) : Await(connection.Client.GetKafkaBrokersAsync);
        IReadOnlyList<WiberNode> nodes = WiberNode.ListOf(status, connection.ConfigOrAddresses);
        var pattern = new NamePattern(Id);
        WriteObject(nodes.Where(node => pattern.IsMatch(node.Id ?? "")), enumerateCollection: true);
        if (pattern.FindMissing(nodes.Select(node => node.Id ?? "")) is { } missing)
        {
            Guard(missing, () => throw CommandException.UnknownNode(
                missing, nodes.Select(node => node.Id ?? node.Uri.Authority)));
        }
    }
}
