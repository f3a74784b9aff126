using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A worker of the queue, together with the leader's part in its requests. It leases jobs and acknowledges, fails or releases
/// them, repeats requests whose outcome is unknown, falls silent, crashes, leaves, and pauses the queue.
/// </summary>
internal sealed class QueueWorker
{
    private const string Group = QueueModel.Name;

    private readonly World _world;
    private readonly string _member;
    private readonly Random _random;
    private readonly LeaderCall _call;
    private readonly int _restUsMax;
    private readonly List<JobId> _held = [];
    private LogIndex _joinedAt;
    private LogIndex _after;
    private GroupCommand? _unconfirmed;
    private bool _isInFlight;
    private bool _isPaused;
    private long _nextUs;

    public QueueWorker(World world, string member, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _member = member;
        _random = new Random(world.Random.Next());
        _call = new LeaderCall(world, _random, nodes, nodes[0]);
        _restUsMax = _random.Next(50_000, 500_000);
    }

    /// <summary>Falls silent when everything is healed, so that its session expires.</summary>
    public void Step()
    {
        if (_world.IsHealed || _world.Events.NowUs < _nextUs)
        {
            return;
        }

        if (_isInFlight)
        {
            Poll();
            return;
        }

        _nextUs = _world.Events.NowUs + _random.Next(10_000, _restUsMax);
        SimulatedNode leader = _call.Leader;
        if (!leader.IsUp || leader.Broker.ClusterVersion < ClusterVersion.Archive)
        {
            _call.LookElsewhere();
            return;
        }

        if (_joinedAt != LogIndex.Zero && leader.Core.Role == Role.Leader)
        {
            leader.Heartbeat(Group, _member, _joinedAt);
        }

        _unconfirmed = _unconfirmed is ExchangeJobs repeated ? Repeat(repeated, leader) : Choose();
        GroupCommand command = _unconfirmed is ExchangeJobs exchange
            ? exchange with { Scan = Scan(exchange, leader) } : _unconfirmed;
        _isInFlight = true;
        _call.Begin(Proposal.Of(EntryKind.Command, command.Encode()));
    }

    private ExchangeJobs Repeat(ExchangeJobs command, SimulatedNode leader) =>
        _world.Mutant == Mutant.LostLeaseNotRepeated ? command with { After = leader.AppliedIndex } : command;

    private GroupCommand Choose()
    {
        int choice = _random.Next(60);
        if (_joinedAt == LogIndex.Zero || choice is 0 or 1)
        {
            // After a crash or a request to leave, the worker knows nothing of its session.
            LogIndex ended = _joinedAt;
            _joinedAt = LogIndex.Zero;
            return choice == 1 && ended != LogIndex.Zero
                ? new LeaveGroup(Group, _member, ended, LeaveReason.Left)
                : new JoinGroup(Group, _member, "", _random.Next(2_000, 5_000), _world.Oracle.Topics) { IsQueue = true };
        }

        if (choice == 2 || (_isPaused && choice < 30))
        {
            return new PauseGroup(Group, !_isPaused);
        }

        _nextUs += choice == 3 ? _random.Next(8_000_000) : 0;
        JobId[] ending = [.. _held.Where(_ => _random.Next(4) > 0)];
        _held.RemoveAll(ending.Contains);
        ILookup<bool, JobId> byFailure = ending.ToLookup(_ => _random.Next(6) == 0);
        return new ExchangeJobs(Group, _member, _joinedAt, _after)
        {
            Max = _random.Next(30),
            IsolatesSuspects = _random.Next(4) == 0,
            Backoff = new RetryBackoff(_random.Next(300), 1_000),
            Results =
            [
                .. _held.Take(1).Select(id => new JobResult(id, 1, JobResultKind.Started)),
                .. byFailure[false].Select(
                    id => new JobResult(id, 1, _random.Next(8) == 0 ? JobResultKind.Released : JobResultKind.Acknowledged)),
            ],
            Failures = [.. byFailure[true].Select(id => new FailedAttempt(id, AttemptsMax: 0))],
        };
    }

    /// <summary>Scans on the node that is taken for the leader, whose state may be stale.</summary>
    private JobScan? Scan(ExchangeJobs command, SimulatedNode leader)
    {
        JobScan? scan = null;
        if (leader.Broker.Groups.Foresee(command, nowUs: 0, out _) is { Backlogs: [_, ..] backlogs })
        {
            TopicBacklog backlog = backlogs[_random.Next(backlogs.Count)];
            int count = _random.Next(1, 40);
            leader.TryServe(() => scan = backlog.ReadyCount < 50 ? leader.Broker.ScanJobs(Group, backlog, count) : null);
        }

        return scan is null ? null : _world.Mutant switch
        {
            Mutant.ScanSkipsJob => scan with { Runs = [.. scan.Runs.Skip(1)] },
            Mutant.ScanOmitsKeys => scan with { Runs = [.. scan.Runs.Select(run => run with { Key = 0 })] },
            _ => scan,
        };
    }

    private void Poll()
    {
        CallProgress progress = _call.Poll();
        _isInFlight = progress == CallProgress.Waiting;
        if (progress == CallProgress.Failed)
        {
            _nextUs = _world.Events.NowUs + _call.RetryUs;
        }
        else if (progress == CallProgress.Answered)
        {
            Receive(_call.Pending[0].Task.Result.Outcome!);
        }
    }

    private void Receive(ApplyOutcome outcome)
    {
        _world.Oracle.Told($"{_member} of {Group}", outcome);
        GroupOutcome response = outcome.Group!;
        _world.Tally.Add($"queue: {response.Status}");
        _isPaused = response.Queue?.IsPaused ?? _unconfirmed is PauseGroup { IsPaused: true };
        _unconfirmed = null;
        if (response.Queue is { } leased)
        {
            QueueModel model = _world.Oracle.Queue;
            foreach ((JobId id, _) in leased.Jobs)
            {
                Check.That(!model.IsFinishedAt(id, outcome.Entry.Index), $"{_member} received {id} after its acknowledgement");
                _held.Add(id);
            }

            _after = LogIndex.Max(_after, leased.Lease);
            _world.Tally.Add("jobs leased", leased.Jobs.Count);
            _world.Tally.Add("suspects leased alone", leased.IsAlone ? 1 : 0);
            foreach (JobId id in model.FindHeld(outcome.Entry.Index, upTo: _after))
            {
                Check.That(_held.Contains(id), $"{_member} holds {id} after entry {outcome.Entry.Index}, but never received it");
            }
        }
        else if (response.Status != GroupStatus.PauseSet)
        {
            (_joinedAt, _after) = (response.JoinedAt, LogIndex.Zero);
            _held.Clear();
        }
    }
}
