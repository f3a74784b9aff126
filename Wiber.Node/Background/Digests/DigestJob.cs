using System.Collections.Concurrent;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Digests;

/// <summary>
/// Compares this node's state digests with those of the voters. Each node judges only itself. The public members other than
/// <see cref="Run"/> are thread-safe. The design is in docs/internals/digests.md.
/// </summary>
internal sealed class DigestJob(DigestParts parts, ILogger logger) : IBackgroundTask
{
    /// <summary>A node that diverges again within this time after a rebuild would probably do so indefinitely.</summary>
    public const long RebuildIntervalMs = 24 * 60 * 60 * 1_000;

    /// <summary>A leader that lacks a confirmation for this long reports that its retention is paused.</summary>
    private const int UnconfirmedMsMax = 60_000;

    private const int PollMs = 1_000;

    /// <summary>The interval while the whole state is confirmed.</summary>
    private const int RelaxedPollMs = 5_000;

    private const int BallotsMax = 2 * MessageBroker.RecentDigestsMax;

    private readonly DigestReports _reports = new(parts);

    /// <summary>The undecided ballots, oldest first.</summary>
    private readonly List<DigestBallot> _ballots = [];

    private readonly ConcurrentDictionary<int, long> _confirmedTopics = new();
    private volatile bool _wasConfirmed;
    private volatile StateDigest? _disputed;
    private volatile StateDigest? _outvoted;
    private long _outvotedMs;
    private long? _disputedMs;
    private long? _unconfirmedMs;
    private long? _polledMs;
    private LogIndex _lastRecent;
    private uint _turn;
    private bool _isSliced;

    public string Name => "state_digest";

    /// <summary>Whether a majority has outvoted this node. Only a restart resets it.</summary>
    public bool IsDiverged => _outvoted is not null;

    /// <summary>Whether a voter has another digest, and no majority agrees.</summary>
    public bool IsDisputed => _disputed is not null && !IsDiverged;

    /// <summary>Whether other nodes must not copy this node's data, or give up theirs in reliance on it.</summary>
    public bool IsInDoubt => _disputed is not null || IsDiverged;

    /// <summary>Whether a majority has confirmed the state since startup, and no voter disputes it.</summary>
    public bool IsConfirmed => !IsDiverged && (IsOnlyVoter || (_wasConfirmed && _disputed is null));

    /// <summary>Why the node should rebuild; null if it has not diverged, or has already been rebuilt for that.</summary>
    public string? RebuildCause => _outvoted is { } outvoted && MayRebuild
        ? $"this node's state at log index {outvoted.Index} differs from that of the majority"
        : null;

    private bool MayRebuild => _outvotedMs >= parts.RebuildAllowedAtMs;

    private bool IsOnlyVoter => parts.Status().Membership.Voters is [var voter] && voter == parts.Self;

    /// <summary>Whether <see cref="IsConfirmed"/> includes the retention settings that a topic has now.</summary>
    public bool IsTopicConfirmed(int topic) =>
        IsConfirmed && (IsOnlyVoter || (_confirmedTopics.TryGetValue(topic, out long hash) && hash == parts.Broker.HashRetention(topic)));

    public bool IsPeerDiverged(NodeId voter) => _reports.Find(voter) is { IsDiverged: true };

    public PeerDigests Report(PeerDigestsRequest request, bool isHealthyAndComplete)
    {
        IEnumerable<PeerDigest> digests = parts.Broker.RecentDigests
            .Append(parts.Broker.TryDigest(new LogIndex(request.Index), request.Turn))
            .OfType<StateDigest>()
            .Select(digest => new PeerDigest(digest.Index.Value, digest.Turn, digest.Hash));
        return new PeerDigests(StateDigest.Version, parts.Self.Disk, [.. digests])
        {
            IsDiverged = IsDiverged,
            IsGoodCopy = IsConfirmed && isHealthyAndComplete,
        };
    }

    /// <exception cref="UnconfirmedStateException">No majority confirms the state.</exception>
    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        ReplicaStatus status = parts.Status();
        if (status.Membership.Members.Count < 2 || status.Membership.Find(parts.Self) is null)
        {
            _disputed = null;
            return [];
        }

        parts.Broker.AllowDigests();
        _reports.Receive(_ballots);
        CountBallots(status.Membership, nowMs);

        bool isCurrent = IsConfirmed && parts.Broker.MatchesRetention(_confirmedTopics);
        if (_polledMs is null || nowMs - _polledMs >= (isCurrent && !_isSliced ? RelaxedPollMs : PollMs))
        {
            Poll(status.Membership, nowMs);
        }

        _disputedMs = IsDisputed ? _disputedMs ?? nowMs : null;
        _unconfirmedMs = status.Role == Role.Leader && !isCurrent ? _unconfirmedMs ?? nowMs : null;

        // The deciding vote usually arrives a moment after the differing one.
        string? problem = nowMs - _disputedMs >= PollMs
            ? $"this node's state at log index {_disputed!.Index} differs from another node's, and no majority agrees"
            : nowMs - _unconfirmedMs >= UnconfirmedMsMax ? "too few voters have returned a digest that this node can compare"
            : null;
        return problem is null ? [] : throw new UnconfirmedStateException($"{problem}; retention is paused");
    }

    /// <summary>Under load, the recent digests are comparable. In an idle cluster, the one at the current index is.</summary>
    private void Poll(Membership members, long nowMs)
    {
        List<StateDigest> digests = [.. parts.Broker.RecentDigests.Where(digest => digest.Index > _lastRecent)];
        _lastRecent = digests is [.., var last] ? last.Index : _lastRecent;

        // Under load, a second digest of a large state is not worth its pause.
        if (digests is not [.., { IsPartial: true }]
            && parts.Broker.TryDigest(parts.Broker.AppliedIndex, _disputed?.Turn ?? _turn++) is { } current)
        {
            digests.Add(current);
        }

        if (digests is not [.., var newest])
        {
            return;
        }

        _isSliced = newest.IsPartial;
        _ballots.AddRange(digests.Select(digest => new DigestBallot(parts.Self, digest)));
        _ballots.RemoveRange(0, Math.Max(0, _ballots.Count - BallotsMax));
        _polledMs = nowMs;
        _reports.Poll(members, new PeerDigestsRequest(newest.Index.Value, newest.Turn));
    }

    private void CountBallots(Membership members, long nowMs)
    {
        foreach (DigestBallot ballot in _ballots.ToArray().TakeWhile(_ => !IsDiverged))
        {
            switch (ballot.Count(members, _reports.Abstains, parts.IsConnected))
            {
                case BallotResult.Confirmed:
                    Confirm(ballot);
                    break;
                case BallotResult.Disputed:
                    _disputed = ballot.Digest;
                    break;
                case BallotResult.Outvoted:
                    (_outvotedMs, _outvoted) = (nowMs, ballot.Digest);
                    logger.LogError(
                        "DIVERGED -> this node's state at log index {Index} differs from that of the majority; {Remedy}",
                        ballot.Digest.Index,
                        MayRebuild
                            ? "it will rebuild when a majority without it is healthy"
                            : "it will not rebuild automatically; check the hardware of this node and of the leader, and restart this node");
                    break;
            }
        }
    }

    /// <summary>A confirmation also settles the earlier ballots of its slice.</summary>
    private void Confirm(DigestBallot ballot)
    {
        StateDigest digest = ballot.Digest;
        HashSet<DigestBallot> settled = [.. _ballots.Take(_ballots.IndexOf(ballot) + 1).Where(each => digest.Supersedes(each.Digest))];
        _ballots.RemoveAll(settled.Contains);
        foreach ((int topic, _) in _confirmedTopics.Where(each => digest.TopicShard.Contains(each.Key) && !digest.Topics.ContainsKey(each.Key)))
        {
            _confirmedTopics.TryRemove(topic, out _);
        }

        foreach ((int topic, long hash) in digest.Topics)
        {
            _confirmedTopics[topic] = hash;
        }

        _wasConfirmed = true;
        _unconfirmedMs = null;
        if (_disputed is { } disputed && disputed.Index <= digest.Index && digest.Supersedes(disputed))
        {
            _disputed = null;
        }
    }
}

/// <summary>The dependencies of the <see cref="DigestJob"/>.</summary>
internal sealed record DigestParts(NodeId Self, MessageBroker Broker)
{
    public required Func<ReplicaStatus> Status { get; init; }

    public required Func<NodeId, bool> IsConnected { get; init; }

    /// <summary>Sends a request without blocking. The callback runs once on any thread, with null after a failure.</summary>
    public required Action<Member, PeerDigestsRequest, Action<PeerDigests?>> Poll { get; init; }

    /// <summary>A node that is outvoted before this monotonic time keeps its data until it restarts.</summary>
    public long RebuildAllowedAtMs { get; init; }
}

/// <summary>No majority confirms this node's state. It fails the job, which doctor and the alerts report.</summary>
internal sealed class UnconfirmedStateException(string message) : Exception(message);
