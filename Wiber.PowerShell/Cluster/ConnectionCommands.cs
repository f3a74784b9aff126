using System.Collections;
using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Kafka;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Cluster;

/// <summary>Connects the session to a Wiber cluster, by node addresses or configuration file, or to an Apache Kafka cluster.</summary>
/// <remarks>
/// Subsequent cmdlets use this cluster unless you specify -Config. If you connect by address, you need only some of the nodes, and the
/// others are discovered. Cmdlets that need a node's host, such as Start-WiberNode, do not work over such a connection.
///
/// The session keeps -Token for this cluster. If the cmdlet fails, subsequent cmdlets do not fall back to another cluster.
///
/// With -Kafka, the cmdlets for messages, topics and consumer groups operate on a Kafka cluster. This requires the Wiber.Kafka tool: dotnet
/// tool install --global Wiber.Kafka --source out/packages. Features that only Wiber supports report an error.
/// </remarks>
/// <example>
/// <code>Connect-WiberCluster -Config ./cluster.toml</code>
/// Uses this cluster from now on, even if the current directory changes.
/// </example>
/// <example>
/// <code>Connect-WiberCluster -Uri (Get-WiberNode).Uri -PassThru</code>
/// Connects by node addresses and returns the cluster.
/// </example>
/// <example>
/// <code>
/// $other = Start-WiberCluster -Ephemeral -Nodes 1 -Kafka -PassThru
/// Connect-WiberCluster -Kafka $other.Kafka
/// 'hello' | Send-WiberMessage orders -PassThru
/// Disconnect-WiberCluster
/// Stop-WiberCluster -Config $other.Config -Force
/// </code>
/// Connects to a Kafka cluster, here a Wiber node that serves Kafka clients. For a real Kafka cluster, specify the brokers and credentials:
/// -Kafka broker1:9092, broker2:9092 -Credential (Get-Credential) -Tls.
/// </example>
[Cmdlet(VerbsCommunications.Connect, "WiberCluster", DefaultParameterSetName = ByUri)]
[OutputType(typeof(WiberCluster))]
public sealed class ConnectWiberClusterCommand : ClusterCommand
{
    private const string ByUri = "Uri";
    private const string OfKafka = "Kafka";

    private readonly ConnectionAttempt _attempt = new("Connect-WiberCluster");

    /// <summary>
    /// Specifies node addresses, such as https://10.0.0.1:9101 or 10.0.0.1. An address without a port or a path uses port 9101. One without
    /// a scheme uses https if $env:WIBER_CA is set, and otherwise http.
    /// </summary>
    [Parameter(Position = 0, ParameterSetName = ByUri)]
    [NodeUriTransformation]
    [ValidateNotNullOrEmpty]
    [ValidateCount(1, 64)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public Uri[]? Uri { get; set; }

    /// <summary>
    /// Specifies the brokers of an Apache Kafka cluster, such as broker1:9092, broker2:9092, or a librdkafka properties file with one
    /// name=value pair per line.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = OfKafka)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[] Kafka { get; set; } = [];

    /// <summary>Specifies the user name and password for the Kafka cluster. SASL PLAIN is used unless -Setting overrides it.</summary>
    [Parameter(ParameterSetName = OfKafka)]
    [Credential]
    [ArgumentCompleter(typeof(NoCompleter))]
    public PSCredential? Credential { get; set; }

    /// <summary>Connects to the brokers over TLS.</summary>
    [Parameter(ParameterSetName = OfKafka)]
    public SwitchParameter Tls { get; set; }

    /// <summary>
    /// Specifies additional librdkafka settings, such as @{ 'ssl.ca.location' = 'ca.pem'; 'sasl.mechanism' = 'SCRAM-SHA-512' }.
    /// </summary>
    [Parameter(ParameterSetName = OfKafka)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public Hashtable? Setting { get; set; }

    /// <summary>Returns the cluster.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => _attempt.Run(ConnectSession);

    internal override void DisposeConnections()
    {
        _attempt.FailIfNotRun();
        base.DisposeConnections();
    }

    private void ConnectSession()
    {
        if (ParameterSetName == OfKafka)
        {
            ConnectToKafka();
            return;
        }

        if (Uri is not null && !string.IsNullOrEmpty(Config))
        {
            throw CommandException.InvalidArgument(
                "-Uri and -Config cannot be used together", "Specify only one of them.", Config);
        }

        ClusterTarget target = Uri is null ? Target with { Discovered = null, Token = null } : ClusterTarget.OfNodes(Uri);
        _attempt.Wanted = target;

        // The first attempt has the short status timeout, so that one silent node does not delay the cmdlet.
        if (!TryConnect(target, ClientOptions)
            && !TryConnect(target, ClientOptions with { StatusTimeout = (TimeSpan)(Timeout ?? RequestTimeout) }))
        {
            throw new WiberApiException(
                WiberErrorCodes.Unreachable, null, $"no node responded at {target}; check the address, and that the nodes are running");
        }
    }

    private bool TryConnect(ClusterTarget target, WiberClientOptions options)
    {
        using ClusterConnection connection = ClusterConnection.Open(target, options);
        ClusterStatus status = AskStatus(connection);
        if (connection is { Config: null, Kafka: null })
        {
            if (status.Nodes.All(node => node.Role is null))
            {
                return false;
            }

            target = ClusterTarget.OfNodes(FindAddresses(status, target)) with { Discovered = Await(connection.DiscoverAsync) };
        }

        _attempt.Succeed(target with { Token = Token?.Copy() });
        Detail($"the session is connected to {target}");
        if (PassThru)
        {
            WriteObject(WiberCluster.Of(status, target.ToString()));
        }

        return true;
    }

    private void ConnectToKafka()
    {
        KafkaPlace place = ClusterTarget.ReadKafka(Kafka is [var one] && KafkaPlace.IsPlace(one) ? ResolveFile(one) : string.Join(',', Kafka));
        ClusterTarget target = ClusterTarget.OfKafka(place with { Settings = KafkaLogin.Of(place, Credential, Tls, Setting) });
        KafkaBridges.Set(target.Kafka!);
        using ClusterConnection connection = ClusterConnection.Open(target, ClientOptions);

        // It says what is wrong, where a question for its status alone does not.
        Await(connection.Client.GetTopicsAsync);
        _attempt.Succeed(target);
        Detail($"the session is connected to {target}");
        if (PassThru)
        {
            WriteObject(WiberCluster.OfKafka(Await(connection.Client.GetKafkaBrokersAsync), target.Kafka!));
        }
    }

    private string ResolveFile(string text) => text.StartsWith(KafkaPlace.Scheme, StringComparison.OrdinalIgnoreCase) ? text : ResolvePath(text);

    /// <summary>
    /// The addresses for the Config property, which scripts pass to other sessions: those of all members, because the specified ones
    /// may be down later. Behind a proxy, only the specified ones are usable.
    /// </summary>
    private static Uri[] FindAddresses(ClusterStatus status, ClusterTarget given) => status.Nodes.Any(node => node.Via is not null)
        ? [.. given.Nodes]
        : [.. status.Nodes.DistinctBy(node => node.Id ?? node.Url).Select(node => new Uri(node.Url))];
}

/// <summary>Disconnects the session from its cluster.</summary>
/// <remarks>
/// The nodes keep running. Subsequent cmdlets use the cluster specified by WIBER_CONFIG, or by cluster.toml in the current directory.
/// </remarks>
/// <example>
/// <code>Disconnect-WiberCluster</code>
/// Disconnects the session.
/// </example>
/// <example>
/// <code>Disconnect-WiberCluster -Verbose</code>
/// Disconnects the session and reports which cluster it was connected to.
/// </example>
[Cmdlet(VerbsCommunications.Disconnect, "WiberCluster")]
public sealed class DisconnectWiberClusterCommand : WiberCommand
{
    internal override void ProcessInput()
    {
        Detail(Session.Current is { } current ? $"was connected to {current}" : "was not connected");
        if (Session.Current?.Kafka is { } kafka)
        {
            KafkaBridges.End(kafka);
        }

        Session.Current = null;
    }
}

/// <summary>Gets the status of a cluster: its availability, its leader, and the number of nodes that are up.</summary>
/// <remarks>All nodes are queried in parallel. If no node responds, the cluster is reported as down, without an error.</remarks>
/// <example>
/// <code>Get-WiberCluster</code>
/// Gets the cluster that the session is connected to, or the one defined by cluster.toml in the current directory.
/// </example>
/// <example>
/// <code>(Get-WiberCluster).Leader</code>
/// Gets the ID of the leader.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberCluster")]
[Alias("gwc")]
[OutputType(typeof(WiberCluster))]
public sealed class GetWiberClusterCommand : ClusterCommand
{
    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        WriteObject(connection.Kafka is { } kafka
            ? WiberCluster.OfKafka(Await(connection.Client.GetKafkaBrokersAsync), kafka)
            : WiberCluster.Of(AskStatus(connection), connection.ConfigOrAddresses));
    }
}

/// <summary>Waits until a cluster accepts messages.</summary>
/// <remarks>
/// Returns when a leader has replicated an entry to a majority and applied all committed entries. With -AllNodes, it also waits until every
/// node is up and has applied the entries that were committed when the leader was first seen. If the timeout expires, the error reports
/// which condition was not met.
/// </remarks>
/// <example>
/// <code>Wait-WiberCluster -Timeout 30</code>
/// Waits up to 30 seconds for a leader.
/// </example>
/// <example>
/// <code>Wait-WiberCluster -AllNodes -PassThru | Format-List</code>
/// Waits until all nodes have caught up, and shows the cluster.
/// </example>
[Cmdlet(VerbsLifecycle.Wait, "WiberCluster")]
[Alias("wwc")]
[OutputType(typeof(WiberCluster))]
public sealed class WaitWiberClusterCommand : ClusterCommand
{
    /// <summary>Specifies how long to wait, in seconds or as a duration such as 500ms or 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Waits for all nodes, not only for a leader.</summary>
    [Parameter]
    public SwitchParameter AllNodes { get; set; }

    /// <summary>Returns the cluster.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var wait = new ClusterWait(connection.Client, missing => Progress("Waiting for the cluster", missing));
        var status = Await(token => wait.WaitAsync((TimeSpan)Timeout, _ => AllNodes, token));
        if (PassThru)
        {
            WriteObject(connection.Kafka is { } kafka
                ? WiberCluster.OfKafka(Await(connection.Client.GetKafkaBrokersAsync), kafka)
                : WiberCluster.Of(status, connection.ConfigOrAddresses));
        }
    }
}
