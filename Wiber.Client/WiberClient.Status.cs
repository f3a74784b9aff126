using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Starts a <see cref="ClusterNodeStatus.Problem"/> whose rest is only for local users.</summary>
    internal const string AddressTaken = "another cluster is using the address";

    /// <summary>How long the first status waits to learn which members are reachable directly.</summary>
    private const int FirstVerificationMs = 250;

    /// <summary>The error code of a running node that cannot report its status, such as one with corrupt data.</summary>
    private const string NotReady = "not_ready";

    private static readonly TimeSpan CommandTimeoutMin = TimeSpan.FromSeconds(4);

    /// <summary>A status table can omit a busy node, but a command for that node must wait for it.</summary>
    private TimeSpan CommandTimeout =>
        _options.StatusTimeout > TimeSpan.Zero && _options.StatusTimeout < CommandTimeoutMin ? CommandTimeoutMin : _options.StatusTimeout;

    /// <summary>Gets the status of one node, without failover.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<NodeStatus> GetStatusAsync(Uri node, CancellationToken cancellationToken = default)
    {
        ApiRequest request = Get("/v1/status", TimeSpan.Zero) with { AttemptTimeout = _options.StatusTimeout };
        return AskOneAsync(node, request, WiberJsonContext.Default.NodeStatus, cancellationToken);
    }

    /// <summary>
    /// Like <see cref="GetStatusAsync"/>, but also gets the status of a configured node that belongs to another cluster of the same name.
    /// A client is bound to the first cluster that responds, so that takes a new one.
    /// </summary>
    internal async Task<NodeStatus> GetStatusOfAnyClusterAsync(Uri node, CancellationToken cancellationToken)
    {
        try
        {
            return await GetStatusAsync(node, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error is { Code: WiberErrorCodes.OtherCluster, LocalDetail: null }
            && _config is { Addresses: null } && _nodes.Contains(node) && _guard is not null)
        {
            // The filter excludes a client from WithToken, whose token is not in the options.
            using var unbound = new WiberClient(_config, _options);
            NodeStatus status = await unbound.GetStatusAsync(node, cancellationToken).ConfigureAwait(false);
            if (status.Cluster != _config.Name)
            {
                throw;
            }

            return status;
        }
    }

    /// <summary>Gets the status of one node with a longer timeout, for a command that fails without it.</summary>
    internal Task<NodeStatus> RequireStatusAsync(Uri node, CancellationToken cancellationToken)
    {
        ApiRequest request = Get("/v1/status", TimeSpan.Zero) with { AttemptTimeout = CommandTimeout };
        return AskOneAsync(node, request, WiberJsonContext.Default.NodeStatus, cancellationToken);
    }

    /// <summary>Gets the status of any node, with the failover and the timeout of an ordinary call.</summary>
    internal async Task<NodeStatus> GetAnyStatusAsync(CancellationToken cancellationToken) => Read(
        await _sender.SendAsync(Get("/v1/status", TimeSpan.Zero), cancellationToken).ConfigureAwait(false), WiberJsonContext.Default.NodeStatus);

    /// <summary>Makes a node reread its cluster.toml and apply the settings that do not require a restart.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The node might still reload.</param>
    /// <exception cref="WiberApiException">The file is invalid, or the node did not respond in time.</exception>
    public Task<ReloadAnswer> ReloadAsync(Uri node, CancellationToken cancellationToken = default)
    {
        ApiRequest request = Change(HttpMethod.Post, "/v1/reload", default) with { AttemptTimeout = CommandTimeout };
        return AskOneAsync(node, request, WiberJsonContext.Default.ReloadAnswer, cancellationToken);
    }

    /// <summary>Asks the first node to create the cluster of these nodes.</summary>
    internal async Task RequestBootstrapAsync(IReadOnlyList<NodeConfig> nodes, CancellationToken cancellationToken)
    {
        string path = $"/v1/bootstrap?nodes={string.Join(',', nodes.Select(node => node.Id))}";
        ApiRequest request = Change(HttpMethod.Post, path, default) with { AttemptTimeout = CommandTimeout };
        if (await _sender.TryAsync(request, nodes[0].ClientUri, cancellationToken).ConfigureAwait(false) is { Error: { } error })
        {
            throw error;
        }
    }

    /// <summary>The same for nothing but where nodes are, which changes when one is added.</summary>
    internal Task<ReloadAnswer> ReloadNodesAsync(Uri node, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(HttpMethod.Post, "/v1/reload?settings=nodes", default) with
        {
            AttemptTimeout = _options.StatusTimeout,
        };
        return AskOneAsync(node, request, WiberJsonContext.Default.ReloadAnswer, cancellationToken);
    }

    /// <summary>
    /// Queries all nodes concurrently, including members that are not in the configuration, and adds the state of local node
    /// processes. A member that this client cannot reach is queried through another node.
    /// </summary>
    /// <returns>The cluster status. A node that does not respond in time is included with the information available.</returns>
    public async Task<ClusterStatus> GetClusterStatusAsync(CancellationToken cancellationToken = default) =>
        (await SurveyAsync(skipsDisconnected: false, cancellationToken).ConfigureAwait(false)).Status;

    /// <summary>Returns the result of <see cref="GetClusterStatusAsync"/>, and the response of each node.</summary>
    internal async Task<(ClusterStatus Status, NodeStatus[] Responses)> SurveyAsync(
        bool skipsDisconnected, CancellationToken cancellationToken)
    {
        var survey = new Survey { SkipsDisconnected = skipsDisconnected };
        bool isFirst = View is null;
        NodeStatus?[] answers = await AskAllAsync(_nodes, survey, cancellationToken).ConfigureAwait(false);
        ThrowIfShutOut(answers, survey);
        NodeStatus?[] first = answers;
        answers = await Task.WhenAll(
            _nodes.Select((node, i) => AskThroughOthersAsync(node, first[i], first, survey, cancellationToken)))
            .ConfigureAwait(false);
        IReadOnlyList<ClusterMember>? members = FindMembers([.. answers, .. first]);
        ClusterMember[] others = members?.Where(member => IsUnheardOf(member, answers) || HasMoved(member, answers)).ToArray() ?? [];
        NodeStatus?[] otherAnswers = await AskAllAsync(
            others.Select(member => member.Url!), survey, cancellationToken).ConfigureAwait(false);
        otherAnswers = await Task.WhenAll(others.Zip(otherAnswers, (member, answer) =>
            AskThroughOthersAsync(member.Url!, answer, first, survey, cancellationToken))).ConfigureAwait(false);
        await _sender.Policy.WaitAsync(
            policy => !isFirst || !others.Any(member => policy.Links[member.Url!].IsVerifying(FirstVerificationMs)),
            cancellationToken).ConfigureAwait(false);
        (ClusterMember Member, NodeStatus? Answer)[] elsewhere = [.. others.Zip(otherAnswers)];
        NodeStatus[] all = answers.Concat(otherAnswers).OfType<NodeStatus>().ToArray();
        NodeStatus? leader = all.Where(answer => answer.Role == "leader").MaxBy(answer => answer.Term);
        var status = new ClusterStatus
        {
            Cluster = _config?.Name ?? all.FirstOrDefault()?.Cluster,
            Leader = leader?.Node,
            Term = leader?.Term ?? (all.Length == 0 ? null : all.Max(answer => answer.Term)),
            Kafka = _config is null ? null : KafkaAddress.BootstrapOf(_config.Nodes),
            Nodes = answers.Select((answer, i) => Describe(_nodes[i], _config?.Nodes[i], answer, elsewhere))
                .Where(node => _config is not null || !others.Any(member => member.Id == node.Id))
                .Concat(elsewhere.Where(each => _config?.FindNode(each.Member.Id) is null)
                    .Select(each => Describe(each.Member, each.Answer)))
                .Select(node => node with
                {
                    Via = FindEntry(node),
                    CatchUp = CatchUpStatus.Of(Array.FindLast(all, answer => answer.Node == node.Id), leader),
                    Configured = node.Configured || (_config is null && _nodes.Any(IsAlias)),
                    Member = members?.Any(member => member.Id == node.Id),
                    Problem = survey.Refusals.GetValueOrDefault(new Uri(node.Url)) is { } refusal ? Describe(refusal) : null,
                    RejectsClusterId = survey.Refusals.GetValueOrDefault(new Uri(node.Url))
                        is { Code: WiberErrorCodes.OtherCluster, LocalDetail: null },
                })
                .ToArray(),
        };
        return (status, all.GroupBy(answer => answer.Node).Select(same => same.Last()).ToArray());
    }

    /// <summary>
    /// Queries all nodes concurrently to find the leader, and sends subsequent calls to it first, because a follower might not
    /// have the most recently acknowledged writes. Has no effect if there is no leader.
    /// </summary>
    public async Task PreferLeaderAsync(CancellationToken cancellationToken = default)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var survey = new Survey();
        List<Task<(Uri Node, NodeStatus? Status)>> open =
            _nodes.Select(node => AskForLeaderAsync(node, survey, enough.Token)).ToList();
        await foreach (Task<(Uri Node, NodeStatus? Status)> first in Task.WhenEach(open).ConfigureAwait(false))
        {
            (Uri node, NodeStatus? status) = await first.ConfigureAwait(false);
            if (WithLinks(links => links.FindAddress(status?.Leader)) is { } leader && FindMemberAt(node) != status!.Node)
            {
                // A load balancer may pick another node for the next request.
                Prefer(leader);
                break;
            }

            if (status?.Role == "leader")
            {
                Prefer(node);
                break;
            }
        }

        // Nobody waits for a node that is halted once the leader has answered.
        await enough.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(open).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task<(Uri Node, NodeStatus? Status)> AskForLeaderAsync(
        Uri node, Survey survey, CancellationToken cancellationToken)
    {
        try
        {
            return (node, await AskAsync(node, survey, cancellationToken).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            return (node, null);
        }
    }

    /// <summary>Asks one node once.</summary>
    private async Task<T> AskOneAsync<T>(
        Uri node, ApiRequest request, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        Attempt attempt = await _sender.TryAsync(request, node, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return attempt.Outcome == AttemptOutcome.Answered
            ? Read(attempt.Answer, type)
            : throw attempt.Error ?? NotOfThisApi(null);
    }

    private Task<NodeStatus?[]> AskAllAsync(
        IEnumerable<Uri> nodes, Survey survey, CancellationToken cancellationToken) =>
        Task.WhenAll(nodes.Select(node => AskAsync(node, survey, cancellationToken)));

    /// <summary>
    /// Nodes that refuse this client are not down: it has the wrong token, or trusts the wrong authority. Where another cluster
    /// answers, they are.
    /// </summary>
    private static void ThrowIfShutOut(NodeStatus?[] answers, Survey survey)
    {
        if (answers.All(answer => answer is null)
            && survey.Refusals.Values.FirstOrDefault(error => error.Code is not (WiberErrorCodes.OtherCluster or NotReady))
                is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>The members, as the node has them that knows most of the log.</summary>
    private static IReadOnlyList<ClusterMember>? FindMembers(NodeStatus?[] answers) =>
        answers.Where(answer => answer?.Members is { Count: > 0 }).MaxBy(answer => answer!.CommitIndex)?.Members;

    /// <summary>True for a member whose address this client was not given.</summary>
    private bool IsUnheardOf(ClusterMember member, NodeStatus?[] answers) =>
        member.Url is not null && !_nodes.Contains(member.Url) && _config?.FindNode(member.Id) is null
        && (View is not null || answers.All(answer => answer?.Node != member.Id));

    /// <summary>Whether no member advertises an address, which may then stand for any of them.</summary>
    private bool IsAlias(Uri address) => View is not null && FindMemberAt(address) is null;

    private string? FindMemberAt(Uri address) => WithLinks(links => links.FindMember(address));

    private Route FindRoute(Uri node) => WithLinks(links => links.Resolve(node));

    private string? FindEntry(ClusterNodeStatus node) =>
        node.Role is not null && FindRoute(new Uri(node.Url)) is { IsIndirect: true } route ? NodeAddress.Format(route.Address) : null;

    /// <summary>Queries a member again if its address led to another member, or failed although its peers are connected to it.</summary>
    private async Task<NodeStatus?> AskThroughOthersAsync(
        Uri node, NodeStatus? answer, NodeStatus?[] peers, Survey survey, CancellationToken cancellationToken)
    {
        if (FindMemberAt(node) is not { } id || answer?.Node == id || survey.Refusals.ContainsKey(node))
        {
            return answer;
        }

        if (answer is null)
        {
            bool isLocal = _config?.FindNode(id) is { } own && Directory.Exists(own.DataDirectory);
            if (isLocal || FindRoute(node).IsIndirect || !peers.Any(peer => peer is not null && ClusterLinks.IsConnected(peer, id)))
            {
                return null;
            }

            _sender.Policy.Run(policy => policy.Links[node].NoteReachedByPeers());
        }

        return await AskAsync(node, survey, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// True for a member that does not answer where the configuration has it, and that the others know elsewhere.
    /// </summary>
    private bool HasMoved(ClusterMember member, NodeStatus?[] answers)
    {
        int i = _config?.Nodes.TakeWhile(node => node.Id != member.Id).Count() ?? answers.Length;
        return i < answers.Length && answers[i] is null or { Health: "retired" } && member.Url is not null && member.Url != _nodes[i];
    }

    private async Task<NodeStatus?> AskAsync(
        Uri node, Survey survey, CancellationToken cancellationToken)
    {
        try
        {
            return survey.SkipsDisconnected
                ? await AskUnlessDisconnectedAsync(node, survey.Leader, cancellationToken).ConfigureAwait(false)
                : await GetStatusAsync(node, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error)
        {
            // That it does not answer is its status.
            if (error.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden or WiberErrorCodes.Untrusted
                or WiberErrorCodes.OtherCluster or NotReady)
            {
                survey.Refusals[node] = error;
            }

            return null;
        }
    }

    private async Task<NodeStatus?> AskUnlessDisconnectedAsync(
        Uri node, TaskCompletionSource<NodeStatus> leader, CancellationToken cancellationToken)
    {
        using var grace = new LinkedTimeout(Time, cancellationToken);
        Task<NodeStatus> asking = GetStatusAsync(node, grace.Token);
        if (await Task.WhenAny(asking, leader.Task).ConfigureAwait(false) != asking
            && await leader.Task.ConfigureAwait(false) is var witness
            && WithLinks(links => links.FindMember(node) ?? links[node].Responder) is { } id
            && id != witness.Node && !ClusterLinks.IsConnected(witness, id))
        {
            grace.Restart(TimeSpan.FromMilliseconds(Timing.StepMs));
        }

        try
        {
            NodeStatus status = await asking.ConfigureAwait(false);
            if (status.Role == "leader")
            {
                leader.TrySetResult(status);
            }

            return status;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Without the address, which the node's status has: what is true of several nodes is the same text.</summary>
    private static string Describe(WiberApiException refusal) =>
        refusal.LocalDetail is { } whose ? $"{AddressTaken}, {whose}" : refusal.Detail;

    private ClusterNodeStatus Describe(
        Uri address, NodeConfig? node, NodeStatus? answer, IEnumerable<(ClusterMember Member, NodeStatus? Answer)> elsewhere)
    {
        if (elsewhere.FirstOrDefault(each => each.Member.Id == node?.Id) is { Answer: { } moved, Member.Url: { } url })
        {
            return Describe(url, node, moved, []) with { ConfiguredUrl = NodeAddress.Format(address) };
        }

        NodeProcessState process = node is null ? default : NodeProcessState.Of(NodePidFile.FindCurrent(node.DataDirectory));

        // A node on another machine has no process here, but it answers.
        NodeRunState state = process.State == NodeRunState.Down && answer is not null ? NodeRunState.Up : process.State;
        return Describe(node?.Id ?? answer?.Node, address, state, answer) with { Pid = process.Pid };
    }

    private static ClusterNodeStatus Describe(ClusterMember member, NodeStatus? answer) => Describe(
        member.Id, member.Url!, answer is null ? NodeRunState.Down : NodeRunState.Up, answer) with { Configured = false };

    private static ClusterNodeStatus Describe(string? id, Uri address, NodeRunState state, NodeStatus? answer) => new()
    {
        Id = id,
        Url = NodeAddress.Format(address),
        State = state.ToString().ToLowerInvariant(),
        Version = answer?.Version,
        Role = answer?.Role,
        Term = answer?.Term,
        CommitIndex = answer?.CommitIndex,
        AppliedIndex = answer?.AppliedIndex,
        LastLogIndex = answer?.LastLogIndex,
        Clock = answer?.Clock,
        CommitLatency = answer?.CommitLatency,
        IsolatedFrom = answer?.IsolatedFrom,
        Slowdown = answer?.Slowdown,
        ClockSkewMs = answer?.ClockSkewMs ?? 0,
        Health = answer?.Health,
        DiskFull = answer?.DiskFull,
        Disk = answer?.Disk,
        Storage = answer?.Storage,
    };

    /// <summary>The state that the concurrent status requests of one call share.</summary>
    private sealed class Survey
    {
        /// <summary>Whether to wait only briefly for a node that the leader has lost. A diagnosis needs its status.</summary>
        public bool SkipsDisconnected { get; init; }

        public ConcurrentDictionary<Uri, WiberApiException> Refusals { get; } = new();

        public TaskCompletionSource<NodeStatus> Leader { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

public sealed partial class WiberClient
{
    private const string IsolationPath = "/v1/isolation";

    /// <summary>
    /// Isolates a node from other nodes to simulate a network partition. Traffic between them is dropped in both directions
    /// until <see cref="HealAsync"/> is called or the node restarts. Clients are not affected. The call replaces any previous
    /// isolation.
    /// </summary>
    /// <param name="node">
    /// The base address of the node's client API. The node accepts this request only from its own machine.
    /// </param>
    /// <param name="peers">The IDs of the nodes to isolate it from, or null for all.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or the node did not respond in time.</exception>
    public Task<NodeIsolation> IsolateAsync(
        Uri node, IReadOnlyList<string>? peers = null, CancellationToken cancellationToken = default)
    {
        var request = new IsolationRequest { Peers = peers };
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(request, WiberJsonContext.Default.IsolationRequest);
        return InjectAsync(node, HttpMethod.Put, IsolationPath, body, cancellationToken);
    }

    /// <summary>Ends the isolation, the slowdown and the clock skew of a node.</summary>
    /// <param name="node">
    /// The base address of the node's client API. The node accepts this request only from its own machine.
    /// </param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or the node did not respond in time.</exception>
    public Task<NodeIsolation> HealAsync(Uri node, CancellationToken cancellationToken = default) =>
        InjectAsync(node, HttpMethod.Delete, IsolationPath, default, cancellationToken);
}

public sealed partial class WiberClient
{
    /// <summary>
    /// Gets the recent Raft messages between one node and its peers. The node records them only for one minute after each such
    /// request, so poll at least that often and pass the <see cref="PeerMessageList.Next"/> of the previous response.
    /// </summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="after">The sequence number to continue after, or null to start with the oldest message.</param>
    /// <param name="limit">The maximum number of messages to return, up to 2,048.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<PeerMessageList> GetPeerMessagesAsync(
        Uri node, long? after = null, int limit = 500, CancellationToken cancellationToken = default)
    {
        string start = after is null ? "" : string.Create(CultureInfo.InvariantCulture, $"after={after}&");
        string path = string.Create(CultureInfo.InvariantCulture, $"/v1/peer-messages?{start}limit={limit}");
        ApiRequest request = Get(path, TimeSpan.Zero) with { AttemptTimeout = _options.StatusTimeout };
        return AskOneAsync(node, request, WiberJsonContext.Default.PeerMessageList, cancellationToken);
    }

    /// <summary>
    /// Gets one node's record of its elections, votes, discarded entries and catch-ups. The node keeps its last 1,024 events in memory.
    /// </summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="after">The <see cref="RaftEventList.Next"/> of the previous response, or 0 for all events.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<RaftEventList> GetRaftEventsAsync(Uri node, long after = 0, CancellationToken cancellationToken = default)
    {
        string path = string.Create(CultureInfo.InvariantCulture, $"/v1/raft-events?after={after}");
        ApiRequest request = Get(path, TimeSpan.Zero) with { AttemptTimeout = _options.StatusTimeout };
        return AskOneAsync(node, request, WiberJsonContext.Default.RaftEventList, cancellationToken);
    }
}

public sealed partial class WiberClient
{
    /// <summary>Gets the buffer state and counters of one node's timestamp-ordered reads.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<OrderingStatus> GetOrderingAsync(Uri node, CancellationToken cancellationToken = default) => AskOneAsync(
        node,
        Get("/v1/ordering", TimeSpan.Zero) with { AttemptTimeout = _options.StatusTimeout },
        WiberJsonContext.Default.OrderingStatus,
        cancellationToken);

    /// <summary>Gets the clients that are connected to one node.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<ClientList> GetClientsAsync(Uri node, CancellationToken cancellationToken = default) => AskOneAsync(
        node,
        Get("/v1/clients", TimeSpan.Zero) with { AttemptTimeout = _options.StatusTimeout },
        WiberJsonContext.Default.ClientList,
        cancellationToken);

    /// <summary>Releases all messages that one node's timestamp-ordered reads are holding back.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="topic">The topic to release, or null for all topics.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The node did not respond in time.</exception>
    public Task<ForcedMessages> ForceOrderingAsync(
        Uri node, string? topic = null, CancellationToken cancellationToken = default)
    {
        string query = topic is null ? "" : $"?topic={Uri.EscapeDataString(topic)}";
        return AskOneAsync(
            node,
            Get($"/v1/ordering/force{query}", TimeSpan.Zero) with
            {
                Method = HttpMethod.Post,
                AttemptTimeout = _options.StatusTimeout,
            },
            WiberJsonContext.Default.ForcedMessages,
            cancellationToken);
    }
}
