using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Admin.Setup;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Cluster;

/// <summary>Starts the local nodes of a cluster, waits for a leader, and connects the session to the cluster.</summary>
/// <remarks>
/// Running nodes are not affected, so the cmdlet is safe to run twice. The nodes keep running after the session ends; stop them with
/// Stop-WiberCluster. With -Ephemeral, each call creates another cluster in a temporary directory and on free ports. Its nodes and files
/// are removed when the session ends, even if PowerShell is killed. Subsequent cmdlets use this cluster unless you specify -Config.
/// If the start fails, they do not fall back to another cluster. Without -PassThru, the cmdlet reports the started nodes and the
/// leader in the information stream, which a terminal displays.
///
/// If some nodes are on other hosts, the cmdlet succeeds when the local nodes run, even without a leader. It waits up to 15 seconds
/// until /readyz succeeds on each node that it started, and otherwise writes a warning.
///
/// If cluster.toml has no id and no node has data, the cmdlet creates the cluster. In the admin directory of New-WiberCluster, it
/// starts no nodes: it waits until all of them respond, creates the cluster once, and records its id in cluster.toml. Clients of that
/// file reject any other cluster, even a restored one, until you specify -AcceptCluster.
///
/// If you specify -Nodes without -Config or -Ephemeral, the cmdlet ignores the current connection. It uses the file specified by
/// WIBER_CONFIG, or cluster.toml in the current directory, and prints its path.
/// </remarks>
/// <example>
/// <code>Start-WiberCluster -Nodes 3 -PassThru</code>
/// Starts the cluster defined by cluster.toml in the current directory. If the file does not exist, creates one for three nodes.
/// </example>
/// <example>
/// <code>Start-WiberCluster -Ephemeral -Verbose</code>
/// Starts a temporary three-node cluster that is removed when the session ends.
/// </example>
/// <example>
/// <code>$cluster = Start-WiberCluster -Ephemeral -Nodes 5 -PassThru</code>
/// Starts a temporary five-node cluster and stores it in a variable.
/// </example>
/// <example>
/// <code>(Start-WiberCluster -Ephemeral -Kafka -PassThru).Kafka</code>
/// Starts three nodes that also serve Kafka clients, and returns the bootstrap servers.
/// </example>
[Cmdlet(VerbsLifecycle.Start, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[Alias("sawc")]
[OutputType(typeof(WiberCluster))]
public sealed class StartWiberClusterCommand : ClusterCommand
{
    private const int NodesDefault = 3;

    private readonly ConnectionAttempt _attempt = new("Start-WiberCluster");

    /// <summary>
    /// Specifies the number of nodes. If the configuration file does not exist, it is created with this many nodes, on ports starting at
    /// 9101 or the next free ports. Default: the number in the file, or 3 with -Ephemeral.
    /// </summary>
    [Parameter]
    [ValidateRange(1, ClusterConfig.NodesMax)]
    public int? Nodes { get; set; }

    /// <summary>Creates a temporary cluster on free ports, which is removed when the session ends.</summary>
    [Parameter]
    public SwitchParameter Ephemeral { get; set; }

    /// <summary>
    /// Enables Kafka clients on a new cluster, on ports starting at 9092 or the next free ports. With -Ephemeral, any free ports are used.
    /// An existing configuration file must already have a kafka_port for each node.
    /// </summary>
    [Parameter]
    public SwitchParameter Kafka { get; set; }

    /// <summary>Writes long Raft timeouts to the cluster.toml of a new cluster, so that you can watch its elections.</summary>
    [Parameter]
    public SwitchParameter SlowMotion { get; set; }

    /// <summary>
    /// Specifies how long to wait for each node to start, and then for a leader, in seconds or as a duration such as 500ms or 2m.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 3_600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Creates a new, empty cluster if no node has data, even if one was created before. It deletes no data. The cmdlet fails until a
    /// cluster exists, so with several hosts only the last one succeeds.
    /// </summary>
    [Parameter]
    public SwitchParameter NewCluster { get; set; }

    /// <summary>Records the id of the running cluster in cluster.toml, as after a restore. It starts no nodes.</summary>
    [Parameter]
    public SwitchParameter AcceptCluster { get; set; }

    /// <summary>Returns the cluster.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => _attempt.Run(Start);

    internal override void DisposeConnections()
    {
        _attempt.FailIfNotRun();
        base.DisposeConnections();
    }

    private void Start()
    {
        if (Ephemeral && !string.IsNullOrEmpty(Config))
        {
            throw CommandException.InvalidArgument(
                "-Ephemeral cannot be used with -Config, because it creates its own configuration file",
                "Specify only one of them.",
                Config);
        }

        bool isChosenHere = Nodes is not null && !Ephemeral && string.IsNullOrEmpty(Config);
        ClusterTarget? target = Ephemeral ? null : isChosenHere ? Session.FindConfigured(CurrentFolder) : Target;
        _attempt.Wanted = target;
        string description = Ephemeral ? $"ephemeral cluster of {Nodes ?? NodesDefault} nodes" : $"cluster of {target}";
        if (!ShouldProcess(description, "Start"))
        {
            if (!ScriptSwitches.IsWhatIf(this))
            {
                Session.Fail("Start-WiberCluster was declined", target);
            }

            return;
        }

        string? ports = target is null ? null : WriteIfMissing(target);
        Config = target is null ? EphemeralClusters.Create(Nodes ?? NodesDefault, Kafka).FilePath : target.ToString();
        if (ports is not null)
        {
            Say($"wrote {target}: {ports}");
        }
        else if (isChosenHere)
        {
            Say($"cluster of {target}");
        }

        ClusterConnection connection = Connect();
        ClusterConfig config = connection.RequireConfig();
        if (Nodes is { } count && count != config.Nodes.Count)
        {
            throw CommandException.InvalidArgument(
                $"{config.FilePath} defines {config.Nodes.Count} nodes, but -Nodes is {count}",
                "Omit -Nodes. To resize a running cluster, use Add-WiberNode or Remove-WiberNode.",
                count);
        }

        if (Kafka && config.Nodes.All(node => node.KafkaPort is null))
        {
            throw CommandException.InvalidArgument(
                $"{config.FilePath} has no kafka_port for any node",
                "Add a kafka_port, such as 9092, to each [[node]] table and restart the nodes, or omit -Kafka.",
                config.FilePath);
        }

        if (SlowMotion)
        {
            Wiber.Admin.Lifecycle.SlowMotion.Apply(config);
        }

        ClusterStatus? status = null;
        IReadOnlyList<StartedNode> nodes;
        try
        {
            Task watch = Ephemeral ? EphemeralCluster.EndWithThisProcessAsync(config, StopToken) : Task.CompletedTask;
            var creation = new ClusterCreation(config, connection.Options, (TimeSpan)Timeout)
            {
                AllowsNewCluster = NewCluster,
                AcceptsCluster = AcceptCluster,
            };
            var notes = new List<string>();
            nodes = creation.Applies ? [] : StartNodes(config);
            status = creation.Applies ? Await(token => creation.RunAsync(notes.Add, token)) : WaitForLeader(connection, nodes);
            notes.ForEach(Say);
            var warnings = new List<string>();
            var readiness = new ReadinessWait(config, connection.Client, warnings.Add);
            Await(token => readiness.RunAsync(nodes, token));
            warnings.ForEach(WriteWarning);
            if (NewCluster)
            {
                Await(token => readiness.RequireClusterAsync(nodes, status, token));
            }

            Await(_ => watch);
        }
        finally
        {
            if (Ephemeral && status is null)
            {
                EphemeralClusters.Remove(config.FilePath);
            }
        }

        _attempt.Succeed(Target with { Token = Token?.Copy() ?? Target.Token });
        WarnOfRemoved(status);
        string leader = status.Leader is null ? "no leader is known yet" : $"{status.Leader} is the leader in term {status.Term}";
        Detail($"{leader}; the session is connected to {Target}");
        if (PassThru)
        {
            WriteObject(WiberCluster.Of(status, connection.ConfigOrAddresses));
        }
        else
        {
            Announce(nodes, $"{(Ephemeral ? "a temporary cluster" : $"cluster {config.Name}")}; {leader}");
        }
    }

    /// <summary>
    /// The host writes to standard output, so it must not show the line to a program that reads the script's results.
    /// </summary>
    private void Announce(IEnumerable<StartedNode> nodes, string cluster)
    {
        string started = string.Join(
            ", ", nodes.Where(each => each is { Error: null, Before: NodeRunState.Down }).Select(each => each.Node.Id));
        string text = started.Length == 0 ? $"Connected to {cluster}." : $"Started {started} of {cluster}.";
        if (Console.IsOutputRedirected)
        {
            WriteInformation(TerminalText.Escape(text), []);
        }
        else
        {
            Say(text);
        }
    }

    private void WarnOfRemoved(ClusterStatus status)
    {
        foreach (ClusterNodeStatus node in status.Nodes.Where(status.WasRemoved))
        {
            WriteWarning($"{node.Id} was removed from the cluster; run Stop-WiberNode {node.Id}, then delete it from {Target}");
        }
    }

    /// <summary>Writes the file of a new cluster and tells its ports; null if there is one, or none is to be made.</summary>
    private string? WriteIfMissing(ClusterTarget target) => Nodes is { } count && target.ConfigPath is { } path && !File.Exists(path)
        ? ClusterSetup.CreateLocal(path, count, Kafka, overwrite: false)
        : null;

    private IReadOnlyList<StartedNode> StartNodes(ClusterConfig config)
    {
        Progress($"Starting cluster {config.Name}", $"starting {string.Join(", ", config.Nodes.Select(node => node.Id))}");
        var options = new NodeProcessOptions { StartTimeout = (TimeSpan)Timeout };
        IReadOnlyList<StartedNode> nodes = Await(new ClusterControl(config, options) { AllowsNewCluster = NewCluster }.StartAsync);
        ClusterControl.ThrowIfOtherCluster(nodes);
        foreach (StartedNode node in nodes)
        {
            switch (node)
            {
                case { Error: { } error }:
                    Guard(node.Node.Id, () => throw error);
                    break;
                case { Before: NodeRunState.Suspended }:
                    WriteWarning($"{node.Node.Id} is suspended; run Resume-WiberNode {node.Node.Id} to resume it");
                    break;
                default:
                    Detail($"{node.Node.Id} {(node.Before == NodeRunState.Down ? "started" : "is already running")}");
                    break;
            }
        }

        return nodes;
    }

    private ClusterStatus WaitForLeader(ClusterConnection connection, IReadOnlyList<StartedNode> nodes)
    {
        var control = new ClusterControl(connection.Config!);
        if (nodes.Count < connection.Config!.Nodes.Count || control.IsHostWithoutToken(connection.Client))
        {
            return Await(token => control.WaitOnHostAsync(connection.Client, (TimeSpan)Timeout, token));
        }

        string[] failed = [.. nodes.Where(node => node.Error is not null).Select(node => node.Node.Id)];
        if (nodes.Count - failed.Length <= nodes.Count / 2)
        {
            // Waiting would only delay the error. A leader can exist anyway, if the failed nodes are not voters.
            ClusterStatus status = Await(token => ClusterControl.WaitForLeaderAsync(connection.Client, TimeSpan.Zero, token));
            return status.Leader is not null
                ? status
                : throw new TimeoutException($"the cluster has no leader, because {string.Join(", ", failed)} did not start");
        }

        var wait = new ClusterWait(
            connection.Client, missing => Progress($"Starting cluster {connection.Config!.Name}", missing));
        return Await(token => wait.ForLeaderAsync((TimeSpan)Timeout, token));
    }
}
