using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Runtime.CompilerServices;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Connection;

/// <summary>
/// The cluster that cmdlets of a session mean where they are not told another one. A process may have several sessions, each
/// with a runspace of its own: thread jobs, tabs of an editor, ForEach-Object -Parallel. One that is begun by another one begins with
/// its cluster: what is sent there must not go elsewhere than what is sent here.
/// </summary>
internal static class Session
{
    /// <summary>Forgets a session's cluster with its runspace.</summary>
    private static readonly ConditionalWeakTable<object, Connection> Connections = new();

    /// <summary>Goes from a thread to those that it starts.</summary>
    private static readonly AsyncLocal<Connection?> Inherited = new();

    /// <summary>For threads that belong to no session.</summary>
    private static readonly object NoRunspace = new();

    private static readonly Failure NotConnected = new(
        "NotConnected", ErrorCategory.InvalidOperation, "Start a cluster or connect to one, or specify -Config.", EndsPipeline: true);

    /// <summary>The cluster that the session of this thread last connected to. Setting it clears a failure.</summary>
    public static ClusterTarget? Current
    {
        get => State.Target;

        // A handler sets it for each message, and a new value of an AsyncLocal copies the execution context.
        set => State = State is { Problem: null, WasDeleted: false } state && ReferenceEquals(state.Target, value) ? state : new(value);
    }

    /// <summary>Tells the session of this thread from others.</summary>
    public static Guid Id => Runspace.DefaultRunspace?.InstanceId ?? Guid.Empty;

    private static object Key => (object?)Runspace.DefaultRunspace ?? NoRunspace;

    private static Connection State
    {
        get => Connections.TryGetValue(Key, out Connection? own) ? own : Inherited.Value ?? new Connection(Target: null);
        set
        {
            Connections.AddOrUpdate(Key, value);
            Inherited.Value = value;
        }
    }

    /// <summary>Records a failed start or connect. The rest of the script is meant for that cluster, and must reach no other.</summary>
    public static void Fail(string problem, ClusterTarget? wanted) => State = new Connection(Current, problem, wanted);

    /// <summary>Disconnects the session from its ephemeral cluster, which was deleted. A failure remains.</summary>
    public static void ForgetDeleted() => State = State with { Target = null, WasDeleted = true };

    /// <summary>Keeps a test's second clean-up from stopping the default cluster.</summary>
    /// <exception cref="CommandException">The session's last cluster was deleted.</exception>
    public static void RequireNotDeleted()
    {
        if (State.WasDeleted)
        {
            throw new CommandException(
                NotConnected, "the ephemeral cluster of this session is already deleted; to stop another cluster, specify -Config");
        }
    }

    /// <summary>Returns the cluster of a cmdlet without -Config.</summary>
    /// <exception cref="CommandException">The session failed to connect to a different cluster.</exception>
    public static ClusterTarget ResolveDefault(string currentFolder)
    {
        Connection state = State;
        ClusterTarget target = state.Target
            ?? (InstalledService.FindDefaultConfig(currentFolder) is { } installed
                ? ClusterTarget.Read(installed, path => path)
                : FindConfigured(currentFolder));
        return state.Problem is null || state.Wanted?.ToString() == target.ToString() ? target : throw new CommandException(
            NotConnected,
            $"this session has no cluster, because {state.Problem}; specify -Config, connect with -Config or -Uri, "
            + "or run Disconnect-WiberCluster to use the default cluster");
    }

    /// <summary>Returns the cluster of -Config. If the session is connected to it, that includes its token and its members.</summary>
    public static ClusterTarget Resolve(string config, Func<string, string> resolvePath)
    {
        ClusterTarget target = ClusterTarget.Read(config, resolvePath);
        return Current is { Kafka: null } connected && connected.ToString() == target.ToString() ? connected : target;
    }

    /// <summary>Returns the cluster of WIBER_CONFIG, or else of cluster.toml in a folder.</summary>
    public static ClusterTarget FindConfigured(string folder) => ClusterTarget.Read(
        Environment.GetEnvironmentVariable(ClusterConfig.PathVariable) is { Length: > 0 } named ? named : ClusterConfig.DefaultFileName,
        path => Path.Combine(folder, path));

    /// <param name="Target">The cluster; null after the session was disconnected.</param>
    /// <param name="Problem">Why the session has since lost its cluster, or null.</param>
    /// <param name="Wanted">The cluster of the failed attempt, if it is known.</param>
    private sealed record Connection(ClusterTarget? Target, string? Problem = null, ClusterTarget? Wanted = null)
    {
        public bool WasDeleted { get; init; }
    }
}
