using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// On the leader, leads Kafka clients through the rebalances of their groups: has each request meet the rules of its group
/// (<see cref="CoordinatedGroup"/>), brings into the log what comes of it, and looks at the time. When this node no longer leads, all who wait
/// are sent to look for the next coordinator, which goes on from the log.
/// </summary>
/// <param name="broker">The groups, as this node has applied them.</param>
/// <param name="loop">Knows who leads.</param>
/// <param name="proposer">Brings changes into the log.</param>
/// <param name="gate">Tells whether this node is behind.</param>
/// <param name="fatal">Told when a rule of the node's own is broken.</param>
internal sealed class GroupCoordinator(
    MessageBroker broker, ReplicaLoop loop, LogProposer proposer, ReadGate gate, FatalErrors fatal) : IAsyncDisposable
{
    /// <summary>Members that wait for each other are looked at this often on the leader, the others every tenth time.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>More time between two looks means that this process stood still and could not hear anybody.</summary>
    private const int PauseMsMax = 2_000;

    private readonly ConcurrentDictionary<string, RunningGroup> _running = new(StringComparer.Ordinal);
    private readonly Lock _termGate = new();
    private readonly CancellationTokenSource _stop = new();
    private Term? _term;
    private Task _run = Task.CompletedTask;

    /// <summary>
    /// Whether this node has loaded the groups as the leader. It may have been deposed since, so this suffices only for a request whose
    /// result comes from the log. Every other request calls <see cref="EnterAsync"/>.
    /// </summary>
    public bool IsActive => loop.Status is { Role: Role.Leader } status && broker.IsWritable && IsIn(status.Term);

    private static long NowMs => Environment.TickCount64;

    /// <summary>Begins to look at the time.</summary>
    public void Start() => _run = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        Resign();
        _stop.Dispose();
    }

    /// <summary>Confirms with a majority that this node is the coordinator, and has applied every acknowledged entry.</summary>
    public async ValueTask<KafkaError> EnterAsync(CancellationToken ended)
    {
        // Until a restored cluster is writable, its groups have the members of the backup.
        ReplicaStatus status = loop.Status;
        if (status.Role != Role.Leader || !broker.IsWritable)
        {
            // Even without a leader: only NOT_COORDINATOR makes every client look up the coordinator again.
            return status.Role == Role.Leader ? KafkaError.CoordinatorNotAvailable : KafkaError.NotCoordinator;
        }

        try
        {
            await gate.ConfirmAsync(ended);
            return TryBegin(status.Term) ? KafkaError.None : KafkaError.NotCoordinator;
        }
        catch (ProblemException)
        {
            return KafkaError.NotCoordinator;
        }
    }

    /// <summary>
    /// The error of a list request for which <see cref="EnterAsync"/> failed. Tools merge the lists of all nodes, so an empty list is
    /// true only if another node is the leader.
    /// </summary>
    public KafkaError FindListError() =>
        loop.Status is { Role: not Role.Leader, Leader: not null } ? KafkaError.None : KafkaError.CoordinatorNotAvailable;

    /// <summary>
    /// Asks the rules of a group that has Kafka clients, or to which some are on their way; false if it has none. To be called when
    /// <see cref="EnterAsync"/> has said that this node answers for groups.
    /// </summary>
    /// <param name="name">The group's name.</param>
    /// <param name="ask">The question, with the time.</param>
    /// <param name="answer">The answer.</param>
    public bool TryAsk<T>(string name, Func<CoordinatedGroup, long, T> ask, [MaybeNullWhen(false)] out T answer)
    {
        while (_running.TryGetValue(name, out RunningGroup? group)
            || (broker.Groups.FindClassic(name) is { State.Members.Count: > 0 } && Open(name, out group)))
        {
            if (group.TryAsk(ask, NowMs, out answer))
            {
                return true;
            }
        }

        answer = default;
        return false;
    }

    /// <summary>A client joins a group, which need not be there.</summary>
    public Task<JoinGroupResponse> Join(JoinGroupRequest request, short version, KafkaClient client)
    {
        Task<JoinGroupResponse>? answer;
        do
        {
            Open(request.GroupId, out RunningGroup group);
            group.TryAsk((rules, nowMs) => rules.Join(request, version, client, nowMs), NowMs, out answer);
        }
        while (answer is null);

        return answer;
    }

    /// <summary>Commits a static member's id before its client learns it. The next leader would fence any other id.</summary>
    public async ValueTask<KafkaError> CommitIdAsync(string name, string id, CancellationToken ended)
    {
        await WriteAsync(name);

        // A write with an unknown outcome can still commit an older id, unless this node is the leader.
        bool isCommitted = await EnterAsync(ended) == KafkaError.None
            && TryAsk(name, (group, _) => group.SurvivesFailover(id), out bool survives)
            && survives;
        return isCommitted ? KafkaError.None : KafkaError.NotCoordinator;
    }

    /// <summary>The groups in their first rebalance, which the log does not have yet.</summary>
    public IEnumerable<GroupListing> ListForming()
    {
        foreach ((string name, RunningGroup group) in _running)
        {
            if (group.IsWaiting && !broker.Groups.HasGroup(name)
                && group.TryAsk((rules, _) => rules.Describe(), NowMs, out var forming))
            {
                yield return new GroupListing(
                    name, GroupPhase.Rebalancing, 0, forming.Members.Count, 0) { ProtocolType = forming.ProtocolType };
            }
        }
    }

    /// <summary>The members that the log will get when their rebalances end.</summary>
    public IEnumerable<(string Group, int Count)> ListUnlogged() => _running.Where(each => each.Value.IsWaiting)
        .Select(each => (each.Key, each.Value.TryAsk((rules, _) => rules.CountUnlogged(), NowMs, out int count) ? count : 0));

    /// <summary>Removes a member of either protocol from the log: admin clients also use LeaveGroup for KIP-848 members.</summary>
    public async ValueTask<KafkaError> LeaveAsync(string name, string id, string? instanceId)
    {
        if (broker.Groups.FindKafkaMember(name, id, instanceId) is not { } member)
        {
            if (!TryAsk(name, (group, nowMs) => group.Leave(id, instanceId, nowMs), out KafkaError error))
            {
                return KafkaError.UnknownMemberId;
            }

            await WriteAsync(name);
            bool isInLog = broker.Groups.FindClassic(name)?.State.Members
                .Any(each => id.Length > 0 ? each.Id == id : each.InstanceId == instanceId) == true;
            return error == KafkaError.None && isInLog ? KafkaError.CoordinatorNotAvailable : error;
        }

        return id.Length > 0 && id != member.Kafka!.Profile.Id ? KafkaError.FencedInstanceId
            : await ProposeAsync(new LeaveGroup(name, member.Name, member.JoinedAt, LeaveReason.Left)) is null
                ? KafkaError.CoordinatorNotAvailable
            : KafkaError.None;
    }

    /// <summary>Brings into the log what it does not know of a group; completes when it does, or when that failed.</summary>
    public Task WriteAsync(string name) =>
        _running.TryGetValue(name, out RunningGroup? group) ? group.WriteAsync(ProposeAsync, () => NowMs) : Task.CompletedTask;

    /// <summary>
    /// Whether the limits allow a join. The log enforces them too, but only at SyncGroup, whose errors librdkafka does not report.
    /// </summary>
    public bool HasRoom(JoinGroupRequest request, int groupsMax) =>
        (broker.Groups.HasGroup(request.GroupId) || broker.Groups.Count < groupsMax)
        && (_running.Count < GroupLimits.MembersMax || _running.ContainsKey(request.GroupId))
        && _running.Values.Sum(group => group.DataBytes) + request.Protocols.Sum(protocol => (long)protocol.Metadata.Length)
            <= ClassicLimits.DataBytesOfAllMax;

    /// <summary>Finds or makes the rules of a group; always true.</summary>
    private bool Open(string name, out RunningGroup group)
    {
        group = _running.GetOrAdd(name, _ =>
        {
            var rules = new CoordinatedGroup(name, () => broker.Groups.FindClassic(name), NowMs, findCreation: broker.FindCreation);
            rules.Inherit(broker.Groups.Silence);
            return new RunningGroup(rules);
        });
        return true;
    }

    private bool IsIn(Term term)
    {
        lock (_termGate)
        {
            return _term == term;
        }
    }

    /// <summary>Begins a term from what the log has, unless it is over already.</summary>
    private bool TryBegin(Term term)
    {
        lock (_termGate)
        {
            if (loop.Status is not { Role: Role.Leader } status || status.Term != term)
            {
                return false;
            }

            if (_term != term)
            {
                Drop();
                _term = term;
            }

            return true;
        }
    }

    /// <summary>This node does not lead.</summary>
    private void Resign()
    {
        lock (_termGate)
        {
            _term = null;
            Drop();
        }
    }

    private void Drop()
    {
        broker.Groups.ClassicSilence = null;
        foreach ((string name, RunningGroup group) in _running)
        {
            _running.TryRemove(KeyValuePair.Create(name, group));
            group.Close(KafkaError.NotCoordinator);
        }
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(IdleInterval);
        long lookedMs = NowMs;
        long allLookedMs = NowMs;
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                bool isLeading = IsActive || await EnterAsync(_stop.Token) == KafkaError.None;
                long nowMs = NowMs;
                bool isForgiving = nowMs - lookedMs > PauseMsMax;
                bool isForAll = nowMs - allLookedMs >= IdleInterval.TotalMilliseconds;
                lookedMs = nowMs;
                allLookedMs = isForAll ? nowMs : allLookedMs;
                if (isLeading)
                {
                    Look(isForAll, isForgiving);
                }
                else
                {
                    Resign();
                }

                timer.Period = isLeading ? Interval : IdleInterval;
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node stops.
        }
        catch (InvariantException exception)
        {
            fatal.Stop(exception);
        }
    }

    private void Look(bool isForAll, bool isForgiving)
    {
        // Members of whom nothing was heard since this node leads may have gone with the last leader.
        foreach (string name in isForAll ? broker.Groups.ListClassic() : [])
        {
            Open(name, out _);
        }

        foreach ((string name, RunningGroup group) in _running)
        {
            if (!isForAll && !group.IsWaiting && !isForgiving)
            {
                continue;
            }

            if (group.Tick(NowMs, isForgiving))
            {
                _running.TryRemove(KeyValuePair.Create(name, group));
            }
            else
            {
                _ = group.WriteAsync(ProposeAsync, () => NowMs);
            }
        }

        if (isForAll)
        {
            broker.Groups.ClassicSilence =
            [
                .. _running.Values.SelectMany(
                    each => each.TryAsk((rules, nowMs) => rules.ListSilent(nowMs), NowMs, out var silent) ? silent : []),
            ];
        }
    }

    private async Task<GroupStatus?> ProposeAsync(GroupCommand command)
    {
        try
        {
            return (await proposer.ProposeAsync(command, Caller.Cluster)).Group!.Status;
        }
        catch (ProblemException exception)
        {
            return exception.Problem.Code == WiberErrorCodes.TooManyInGroup ? GroupStatus.TooManyGroups : null;
        }
    }
}
