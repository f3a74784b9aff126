using System.Collections;
using System.Management.Automation;
using System.Net;
using System.Security;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Connection;

/// <summary>
/// A cmdlet that works with a cluster: the one of -Config, else the one that the session is connected to, else the one of
/// WIBER_CONFIG, else the cluster.toml here.
/// </summary>
public abstract class ClusterCommand : WiberCommand
{
    /// <summary>The name in <c>$PSDefaultParameterValues</c> under which a session has one token for all cmdlets.</summary>
    internal const string TokenDefault = "*-Wiber*:Token";

    private readonly Dictionary<string, ClusterConnection> _connections = new(StringComparer.Ordinal);
    private readonly List<PooledConnection> _rented = [];
    private ClusterTarget? _target;
    private string? _targetConfig;

    /// <summary>
    /// Specifies the cluster's configuration file, or node addresses such as 'http://10.0.0.1:9101, http://10.0.0.2:9101'. Objects from
    /// this module have a Config property, so a piped object selects its own cluster. Default: the connected cluster, then WIBER_CONFIG,
    /// then cluster.toml in the current directory, then that of this machine's services.
    /// </summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [ValidateNotNullOrEmpty]
    public string? Config { get; set; }

    /// <summary>
    /// Specifies the timeout for a request to the cluster, including all retries, in seconds or as a duration such as 500ms or 2m.
    /// If omitted, a request fails after 10 seconds without progress.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(100, 3_600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object RequestTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Specifies the timeout for each request to the cluster. It overrides -RequestTimeout. The cmdlets that declare, start or run jobs
    /// reject it, because it does not limit a job.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateRequestTimeout]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? Timeout { get; set; }

    /// <summary>
    /// Specifies the API token, if the cluster requires one. Default: the token the session connected with, then $env:WIBER_TOKEN, then the
    /// file named by $env:WIBER_TOKEN_FILE.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public SecureString? Token { get; set; }

    /// <summary>The cluster that is meant.</summary>
    internal ClusterTarget Target
    {
        get
        {
            // Asked for with every message of a pipeline, and to find the current location takes longer than to send one.
            if (_target is null || _targetConfig != Config)
            {
                _target = string.IsNullOrEmpty(Config) ? Session.ResolveDefault(CurrentFolder) : Session.Resolve(Config, ResolvePath);
                _targetConfig = Config;
            }

            return _target;
        }
    }

    /// <summary>Whether the cmdlet uses the <see cref="ConnectionPool"/>. Then nothing may use its client after it has ended.</summary>
    internal virtual bool PoolsConnections => false;

    private bool IsVerbose => MyInvocation.BoundParameters.ContainsKey("Verbose")
        || GetVariableValue("VerbosePreference") is not ActionPreference.SilentlyContinue;

    /// <summary>
    /// Whether a person has typed a cmdlet for messages or jobs that should not wait. A script, as at boot, waits for nodes that
    /// start.
    /// </summary>
    private bool ReportsStopAtOnce =>
        MyInvocation.CommandOrigin == CommandOrigin.Runspace
        && GetType().Namespace!.Split('.')[^1] is "Jobs" or "Groups" or "Schedules" or "Topics" or "Messages"
        && !GetType().Name.StartsWith(VerbsLifecycle.Wait, StringComparison.Ordinal)
        && !IsSpecified("Wait") && !IsSpecified(nameof(Timeout)) && !IsSpecified(nameof(RequestTimeout))
        && Display.HasPrompt(this);

    /// <summary>The connection to the cluster that is meant, kept until the cmdlet ends.</summary>
    internal ClusterConnection Connect()
    {
        ClusterTarget target = Target;
        if (!_connections.TryGetValue(target.ToString(), out ClusterConnection? connection))
        {
            // The bridge to a Kafka cluster can end, and its successor has another address.
            if (PoolsConnections && target.Kafka is null)
            {
                _rented.Add(ConnectionPool.Rent(target, IsVerbose ? ClientOptions : ClientOptions with { Report = null }));
                connection = _rented[^1].Connection;
            }

            connection ??= ClusterConnection.Open(target, ClientOptions);
            _connections.Add(target.ToString(), connection);
            Detail($"cluster: {target}");
            if (ReportsStopAtOnce && connection.Config is { } config && LocalCluster.IsStopped(config))
            {
                throw new WiberApiException(WiberErrorCodes.Unreachable, null, "the cluster is stopped");
            }
        }

        return connection;
    }

    /// <summary>The same, its client sending to the leader first: it knows what was acknowledged a moment ago.</summary>
    /// <param name="trustsPool">
    /// Whether the node that a pooled connection has just used will do, even if it no longer leads.
    /// </param>
    internal ClusterConnection ConnectToLeader(bool trustsPool = false)
    {
        int before = _connections.Count;
        ClusterConnection connection = Connect();
        if (_connections.Count > before
            && !(trustsPool && _rented.Exists(each => each.Connection == connection && each.IdleSince > 0)))
        {
            Await(connection.Client.PreferLeaderAsync);
        }

        return connection;
    }

    /// <summary>Call it in a cmdlet that declares, starts or runs jobs, where -Timeout looks like their time limit.</summary>
    internal void RejectTimeout()
    {
        // A default for -Timeout is for all cmdlets, so it means their requests. BoundParameters does not tell it from an argument.
        if (Timeout is TimeSpan timeout && !IsDefaultTimeout(timeout))
        {
            throw CommandException.InvalidArgument(
                $"{ValidateRequestTimeoutAttribute.Meaning}, and for requests, -RequestTimeout", "Replace -Timeout.");
        }
    }

    private bool IsDefaultTimeout(TimeSpan timeout) =>
        GetVariableValue("PSDefaultParameterValues") is IDictionary defaults && defaults.Keys.OfType<string>().Any(key =>
            key.EndsWith($":{nameof(Timeout)}", StringComparison.OrdinalIgnoreCase)
            && DurationTransformationAttribute.TryRead(Argument.Unwrap(defaults[key]), out TimeSpan value) && value == timeout);

    /// <summary>Asks all nodes for their status. Warns where there is more to say of one than that it does not answer.</summary>
    internal ClusterStatus AskStatus(ClusterConnection connection)
    {
        ClusterStatus status = Await(connection.Client.GetClusterStatusAsync);
        WarnOfProblems(status);
        return status;
    }

    /// <summary>Runs a request to one node. A node that does not respond does not end the pipeline, because others may.</summary>
    internal void GuardNode(NodeConfig node, Action action) => Guard(node.Id, () =>
    {
        try
        {
            action();
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Unreachable)
        {
            throw new CommandException(
                new Failure("Unreachable", ErrorCategory.ConnectionError, "Run Get-WiberNode to see which nodes are up."),
                $"{node.Id} does not respond: {error.Detail}",
                node.Id,
                error);
        }
    });

    internal void WarnOfProblems(ClusterStatus status)
    {
        foreach (string problem in status.FindProblems())
        {
            WriteWarning(problem);
        }
    }

    internal WiberClientOptions ClientOptions
    {
        get
        {
            var options = new WiberClientOptions
            {
                Report = Detail, ReportThrottling = Warn, Token = Reveal(Token), UsesShellRemedies = true, BaseDirectory = CurrentFolder,
                LocalReadOption = LocalReadOption,
                MetadataConsistency =
                    MyInvocation.BoundParameters.GetValueOrDefault("Consistency") as ReadConsistency? ?? ReadConsistency.Linearizable,
            };
            return Timeout is not null || MyInvocation.BoundParameters.ContainsKey(nameof(RequestTimeout))
                ? options with { CallTimeout = (TimeSpan)(Timeout ?? RequestTimeout) }
                : options;
        }
    }

    /// <summary>The text of a token; null for none.</summary>
    internal static string? Reveal(SecureString? token) => token is null ? null : new NetworkCredential("", token).Password;

    /// <summary>The folder in which the session is.</summary>
    internal string CurrentFolder
    {
        get
        {
            // ProviderPath validates the drive, which on Linux reads the mount table. A drive such as / or C: needs no translation.
            PathInfo location = SessionState.Path.CurrentFileSystemLocation;
            return location.Drive is { } drive && drive.Root.TrimEnd(':', '\\') == drive.Name && Path.IsPathFullyQualified(location.Path)
                ? location.Path
                : location.ProviderPath;
        }
    }

    /// <summary>An exported row names the cluster that it came from, but is often imported to fill another one.</summary>
    /// <exception cref="CommandException">The row names another cluster than the session's.</exception>
    internal void RejectRowOfOtherCluster()
    {
        if (Piped is { Current.BaseObject: PSCustomObject } && !Piped.IsArgument(nameof(Config)) && Config is not null
            && Target.ToString() != (Session.Current ?? Session.FindConfigured(CurrentFolder)).ToString())
        {
            throw CommandException.InvalidArgument(
                $"the Config column names the cluster of {Target}, which is not the session's; choose the cluster with -Config",
                "Specify -Config, or remove the column.",
                Config);
        }
    }

    internal override string SuggestRemedy(Failure failure) =>
        failure.Category is ErrorCategory.ConnectionError or ErrorCategory.OperationTimeout
        && _target is not null
        && _connections.GetValueOrDefault(_target.ToString())?.Config is { } config
        && LocalCluster.IsStopped(config)
            ? $" - no node of {config.FilePath} is running; start the cluster with Start-WiberCluster -Config '{config.FilePath}'"
            : "";

    internal override void DisposeConnections()
    {
        foreach (PooledConnection rented in _rented)
        {
            _connections.Remove(rented.Target.ToString());
            ConnectionPool.Return(rented);
        }

        _rented.Clear();
        foreach (ClusterConnection connection in _connections.Values)
        {
            connection.Dispose();
        }

        _connections.Clear();
    }
}
