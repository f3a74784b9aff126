using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Jobs;

/// <summary>
/// Finds a node its place while it has none: asks the others who they are, and founds the cluster, asks to be taken in again, or
/// waits, as <see cref="FoundingRule"/> says. A member that hears of no leader for long asks too: it may have been removed while
/// it was away, and nobody else tells it.
/// </summary>
internal sealed class Founder : IJob, IAsyncDisposable
{
    private const int PollMsMin = 10;
    private const int PollMsMax = 1_000;
    private const int SettledPollMs = 500;
    private const int LeaderlessMsMax = 5_000;

    private static readonly TimeSpan ConnectPatience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectPoll = TimeSpan.FromMilliseconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly ClusterConfig _cluster;
    private readonly NodeId _self;
    private readonly FoundingRule _rule;
    private readonly ReplicaLoop _loop;
    private readonly PeerNetwork _network;
    private readonly PeerClient _peers;
    private readonly Retirement _retirement;
    private readonly ILogger _logger;
    private readonly JobRequests _attempt = new();

    private string? _lastLine;
    private bool _hasChanged;
    private volatile bool _isNameTaken;
    private long? _leaderSeenMs;

    public Founder(
        ClusterConfig cluster,
        NodeId self,
        LogIndex restoredTo,
        ReplicaLoop loop,
        PeerNetwork network,
        PeerClient peers,
        Retirement retirement,
        Func<bool> isDataMissing,
        ILogger logger)
    {
        _cluster = cluster;
        _self = self;
        _rule = new FoundingRule(cluster, self, isRestored: restoredTo > LogIndex.Zero) { IsDataMissing = isDataMissing };
        _loop = loop;
        _network = network;
        _peers = peers;
        _retirement = retirement;
        _logger = logger;
    }

    public JobSignal Signal { get; } = new();

    public string Name => "bootstrap";

    public int IntervalMs { get; private set; }

    /// <summary>A node whose name is taken presents itself as replaced, even with an empty disk, so that its peers report it.</summary>
    public MembershipClaim? Claim
    {
        get
        {
            ReplicaStatus status = _loop.Status;
            return _isNameTaken
                ? new MembershipClaim(_cluster.Name, _self, status.MembershipIndex, WasAdmitted: true)
                : MembershipClaim.Of(_cluster.Name, _self, new(status.MembershipIndex, status.Membership), status.IsMembershipCommitted);
        }
    }

    /// <summary>A leader stays connected only to members, so this outweighs the word of any other node.</summary>
    private bool HasLeader => _loop.Status.Leader is { } leader && (leader == _self || _network.IsConnected(leader));

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        UpdateRetirement();
        StartAttemptIfDue(nowMs);

        // Last, so that a marker file that cannot be written does not keep the node from rejoining.
        _retirement.Store();
        return [];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _attempt.DrainAsync();
        _stop.Dispose();
    }

    private void StartAttemptIfDue(long nowMs)
    {
        // The interval backs off until the decision changes.
        bool hasChanged = Interlocked.Exchange(ref _hasChanged, false);
        IntervalMs = hasChanged ? PollMsMin : Math.Clamp(IntervalMs * 3 / 2, PollMsMin, PollMsMax);
        if (hasChanged || !_attempt.IsIdle())
        {
            return;
        }

        if (HasPlace(nowMs))
        {
            IntervalMs = SettledPollMs;
            return;
        }

        _attempt.Start(AttemptAsync());
    }

    private void UpdateRetirement()
    {
        bool isFenced = _network.TakeFenced();
        if (HasLeader)
        {
            _isNameTaken = false;
            _retirement.End();
        }
        else if (isFenced)
        {
            Retire();
        }
    }

    private void Retire()
    {
        if (!HasLeader && !_retirement.IsRetired)
        {
            _retirement.Begin();
            _logger.LogWarning("[{Node}] RETIRED: {Verdict}, and no longer serves clients", _self, HealthVerdict.Retired.Describe());
        }
    }

    private async Task AttemptAsync()
    {
        try
        {
            await ActAsync(await AskAllAsync());
        }
        catch (ChannelClosedException)
        {
            // The node is stopping.
        }
    }

    /// <summary>A member of a group that has had a leader not long ago.</summary>
    private bool HasPlace(long nowMs)
    {
        ReplicaStatus status = _loop.Status;
        if (HasLeader || _leaderSeenMs is null)
        {
            _leaderSeenMs = nowMs;
        }

        return !_retirement.IsRetired && status.Membership.Find(_self) is not null && nowMs - _leaderSeenMs < LeaderlessMsMax;
    }

    private async Task<Dictionary<string, PeerIdentity>> AskAllAsync()
    {
        IEnumerable<NodeConfig> others = _cluster.Nodes.Where(each => each.Id != _self.Value);
        (string Id, PeerIdentity? Answer)[] answers = await Task.WhenAll(others.Select(AskAsync));
        return answers.Where(pair => pair.Answer is not null).ToDictionary(pair => pair.Id, pair => pair.Answer!);
    }

    private async Task<(string Id, PeerIdentity? Answer)> AskAsync(NodeConfig node)
    {
        try
        {
            return (node.Id, await _peers.GetIdentityAsync(node.PeerUri, _stop.Token));
        }
        catch (PeerAnswerException)
        {
            // Who does not answer is waited for; the decision says so.
            return (node.Id, null);
        }
    }

    private async Task ActAsync(Dictionary<string, PeerIdentity> answers)
    {
        ReplicaStatus status = _loop.Status;
        FoundingStep step = _rule.Decide(
            new PlacedMembership(status.MembershipIndex, status.Membership), answers, status.IsMembershipCommitted);
        switch (step)
        {
            case FoundingStep.Wait wait:
                Log(wait.Reason);
                break;
            case FoundingStep.Retire retire:
                Retire();
                Log(retire.Reason);
                break;
            case FoundingStep.Found found:
                await FoundAsync(found.Membership);
                break;
            case FoundingStep.Join join when !_isNameTaken:
                await JoinAsync(join.Leader);
                break;
        }
    }

    /// <summary>
    /// The first election is over in an instant if the questions and answers find their way at once, so the connections come
    /// first.
    /// </summary>
    private async Task FoundAsync(Membership membership)
    {
        Log($"{_self} bootstraps cluster {_cluster.Name} with {membership}");
        _network.Update(membership);
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < ConnectPatience
            && !membership.Voters.All(id => id == _self || _network.IsConnected(id)))
        {
            await Task.Delay(ConnectPoll, _stop.Token);
        }

        await _loop.BringAsync(new ReplicaEvent.Founded(membership), _stop.Token);
    }

    private async Task JoinAsync(Uri leader)
    {
        try
        {
            var request = new JoinRequest(_cluster.Name, _self.Value, DiskText.Of(_self.Disk));
            if (await _peers.TryJoinAsync(leader, request, _stop.Token))
            {
                Log($"{_self} lost its data and is rejoining the cluster");
                return;
            }

            // A retry would evict the member during its next restart.
            _isNameTaken = true;
            Retire();
            Log($"another node is the member {_self}; to replace it, stop it, and restart this node with an empty data folder");
        }
        catch (PeerAnswerException exception)
        {
            Log($"{_self} lost its data and cannot rejoin the cluster yet: {exception.Message}");
        }
    }

    /// <summary>One line for each change, not for each try.</summary>
    private void Log(string line)
    {
        if (line != _lastLine)
        {
            _lastLine = line;
            _hasChanged = true;
            Signal.Set();
            _logger.LogInformation("[{Node}] {Line}", _self, line);
        }
    }
}
