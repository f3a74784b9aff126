using Wiber.Client.Api.Groups;
using Wiber.Client.Transport;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Jobs;
using Wiber.Simulation.Clients.Transport;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A worker of the queue. It leases jobs and acknowledges, fails, postpones or releases them, repeats requests whose outcome is
/// unknown, falls silent, crashes and leaves. It also declares, pauses and limits the queue, and cancels and retries jobs.
/// </summary>
internal sealed class QueueWorker
{
    private const string Group = QueueChecker.Name;

    private readonly World _world;
    private readonly JobClient _user;
    private readonly int _number;
    private readonly string _member;
    private readonly string[] _topics;
    private readonly Random _random;
    private readonly ClusterClient _client;
    private readonly IReadOnlyList<SimulatedNode> _nodes;
    private readonly int _restUsMax;
    private readonly int? _attemptsMax;
    private readonly List<JobId> _held = [];
    private LogIndex _joinedAt;
    private LogIndex _after;
    private GroupCommand? _unconfirmed;
    private SimulatedCall? _call;
    private Action? _receive;
    private int _attempts;
    private int _records;
    private bool _isPaused;
    private bool _wasRejected;
    private long _nextUs;
    private int _crashesLeft = 3;

    public QueueWorker(World world, int number, string[] topics, IReadOnlyList<SimulatedNode> nodes, JobClient user)
    {
        _user = user;
        _world = world;
        _number = number;
        _member = $"worker{number}";
        _topics = topics;
        _random = new Random(world.Random.Next());
        _nodes = nodes;
        _client = new ClusterClient(world, _random, nodes);
        _restUsMax = _random.Next(50_000, 500_000);
        _attemptsMax = _random.Next(2) == 0 ? null : _random.Next(1, 4);
    }

    /// <summary>Falls silent when everything is healed, so that its session expires.</summary>
    public void Step()
    {
        if (_world.IsHealed)
        {
            return;
        }

        _client.Step();
        if (_world.Events.NowUs < _nextUs || _call is { End: null })
        {
            return;
        }

        if (_call?.End is { Result: not null })
        {
            _receive!();
        }

        (_call, _nextUs) = (null, _world.Events.NowUs + _random.Next(10_000, _restUsMax));
        SimulatedNode leader = _client.Preferred;
        if (!leader.IsUp || !leader.Broker.IsWritable)
        {
            _client.Preferred = _nodes[_random.Next(_nodes.Count)];
            return;
        }

        // A worker reads the topics of its queue, but one of release 0.8.0 named its own.
        string[] known = leader.Broker.Jobs.ListTopics(Group);
        string[] topics = known is [] || _world.JoinsCreateQueue ? _topics : known;

        // The declaration of a missing queue mostly follows the publishers, whose topics have more varied settings.
        bool isMissing = _wasRejected && known is [] && leader.Broker.FindTopic(_topics[0]) is not null;
        _wasRejected = false;
        if ((isMissing || _random.Next(40) == 0) && leader.Core.Role == Role.Leader)
        {
            leader.Do(leader.Life, () => Declare(leader));
        }

        if (_unconfirmed is not ExchangeJobs)
        {
            if (_user.StopsWorkers && _joinedAt == LogIndex.Zero)
            {
                return;
            }

            (_unconfirmed, _attempts) = (Choose(topics), 0);
        }

        int waitMs = _random.Next(2) * _random.Next(500);
        _call = _unconfirmed is ExchangeJobs exchange
            ? _client.Begin(HttpMethod.Post, node => Lease(node, exchange, waitMs), waitMs)
            : _client.Begin(HttpMethod.Post, Propose);
    }

    private void Declare(SimulatedNode leader)
    {
        int attempts = _random.Next(5);
        var backoff = new RetryBackoff(_random.Next(1_000), 8_000);
        int startsPerSecond = QueueChecker.StartsPerSecond * (_world.Mutant == Mutant.RateLimitDoubled ? 2 : 1);
        var declaration = new QueueDeclaration(leader.Broker, Group, policy => policy with
        {
            Attempts = attempts,
            Backoff = backoff,
            Rate = backoff.FirstMs % 3 == 0 ? new(startsPerSecond, 1_000) : default,
            StartWithinMs = backoff.FirstMs % 2 == 0 ? QueueChecker.StartWithinMs : 0,
        })
        {
            Topic = _topics[0],
            RunsExisting = true,
            RetentionMs = _random.Next(3) == 0 ? null : _random.Next(_random.Next(2) == 0 ? 2_000 : 20_000),
        };

        // A stored queue must begin with a join.
        bool awaitsJoin = _world.JoinsCreateQueue && leader.Broker.Groups.DescribeGroup(Group) is not { Members.Count: > 0 };
        IEnumerable<QueueStep> steps = awaitsJoin ? [] : declaration.Run();
        new SimulatedSteps(_world, leader, $"{_member} of {Group}").Run(
            steps, _ => _world.Tally.Add("declarations", declaration.Status == GroupStatus.Steered ? 1 : 0));
    }

    /// <summary>A record has no id, so each try of a request stores a message of its own.</summary>
    private JobOutput[] ListOutputs(MessageBroker broker, ExchangeJobs exchange) => broker.Jobs.FindPolicy(Group) is null ? [] :
    [
        .. from id in exchange.Results.Select(result => result.First).Concat(exchange.Failures.Select(failure => failure.Job)).Take(3)
           select new JobOutput
           {
               Job = new()
               {
                   Topic = broker.FindTopicName(id.Partition.Topic) ?? "", Partition = id.Partition.Partition, Offset = id.Offset
               },
               Payload = BitConverter.GetBytes(ClientOracle.NumberOf(_number, ++_records, 0)),
           },
    ];

    private Func<Attempt?> Propose(SimulatedNode node)
    {
        var pending = new RejectableProposal(Proposal.Of(EntryKind.Command, JobMutants.Change(_world.Mutant, _unconfirmed!).Encode()));
        _receive = () => Receive(pending);
        Func<Attempt?> poll = _client.Propose(node, [pending]);
        return () => pending.IsRejected ? SimulatedTransport.Success : poll();
    }

    private Func<Attempt?> Lease(SimulatedNode node, ExchangeJobs exchange, int waitMs)
    {
        foreach (JobResult result in exchange.Results.Where(result => result.Kind == JobResultKind.Acknowledged))
        {
            _world.Oracle.Queue.NoteCompleted(result.First);
        }

        _world.Oracle.Queue.NoteLimit(_member, _attemptsMax);
        bool skipsLostLease = _attempts++ > 0 && _world.Mutant == Mutant.LostLeaseNotRepeated;
        var request = new SimulatedLease(
            _world, node, skipsLostLease ? exchange with { After = node.AppliedIndex } : exchange, _attemptsMax)
        {
            Outputs = ListOutputs(node.Broker, exchange),
        };
        bool isLeader = node.Core.Role == Role.Leader;
        _receive = () => Receive(request);
        request.Send(_client.TravelUs(), waitMs);
        return () => !request.HasEnded ? null
            : request.IsFenced || request.Result is not null ? SimulatedTransport.Success
            : isLeader ? ClusterClient.Unknown
            : _client.Redirect(node.Leader);
    }

    private GroupCommand Choose(string[] topics)
    {
        // Crashes come in series, as with a job that kills its worker.
        int choice = _user.StopsWorkers ? 1 : _held.Count > 0 && _crashesLeft > 0 && _random.Next(2) == 0 ? 0 : _random.Next(60);
        _crashesLeft = choice != 0 ? _crashesLeft : _crashesLeft > 0 ? _crashesLeft - 1 : _random.Next(6);
        if (_joinedAt == LogIndex.Zero || choice is 0 or 1)
        {
            // After a crash or a request to leave, the worker knows nothing of its session.
            LogIndex ended = _joinedAt;
            _joinedAt = LogIndex.Zero;
            return choice == 1 && ended != LogIndex.Zero
                ? new LeaveGroup(Group, _member, ended, LeaveReason.Left)
                : new JoinGroup(Group, _member, "", _random.Next(2_000, 5_000), topics) { IsQueue = true };
        }

        if (choice == 2 || (_isPaused && choice < 30))
        {
            return new PauseGroup(Group, !_isPaused);
        }

        if (choice is 4 or 5)
        {
            return new LimitQueue(Group, _random.Next(2) * _random.Next(1, 4) * QueueChecker.LimitStep);
        }

        if (choice is >= 6 and < 12 && _world.Oracle.Queue.ListUnfinished() is { Length: > 0 } jobs)
        {
            JobId[] dead = _world.Oracle.Queue.ListDead();
            return new SteerJobs(Group)
            {
                Cancelled =
                [
                    .. _random.GetItems(jobs, 2), .. _held.Take(_random.Next(2)), .. jobs.TakeLast(_random.Next(4)),
                    .. dead.Take(_random.Next(4) / 3),
                ],
                Retried = [.. jobs.Take(_random.Next(8)), .. dead.Where(_ => _random.Next(3) == 0)],
                By = _member,
            };
        }

        _nextUs += choice == 3 ? _random.Next(8_000_000) : 0;
        JobId[] ending = [.. _held.Where(_ => _random.Next(4) > 0)];
        _held.RemoveAll(ending.Contains);
        ILookup<bool, JobId> byFailure = ending.ToLookup(_ => _random.Next(6) == 0);
        bool isPermanent = _random.Next(4) == 0;
        return new ExchangeJobs(Group, _member, _joinedAt, _after)
        {
            Max = _random.Next(30),
            IsolatesSuspects = _attemptsMax is not null,
            Backoff = new RetryBackoff(_random.Next(300), 1_000),
            Results =
            [
                .. _held.Take(1).Select(id => new JobResult(id, 1, JobResultKind.Started)),
                .. byFailure[false].Select(id => _random.Next(16) switch
                {
                    0 => new JobResult(id, 1, JobResultKind.Postponed) { DelayMs = QueueChecker.PostponeMs },
                    1 => new JobResult(id, 1, JobResultKind.Released),
                    _ => new JobResult(id, 1, JobResultKind.Acknowledged),
                }),
            ],
            Failures = [.. byFailure[true].Select(id => new FailedAttempt(id, isPermanent ? 1 : _attemptsMax ?? 0) { Error = "failed" })],
            UsesPolicy = !isPermanent && byFailure[true].Any() && _random.Next(4) == 0,
        };
    }

    private void Receive(SimulatedLease request)
    {
        if (request.IsFenced)
        {
            (_joinedAt, _unconfirmed) = (LogIndex.Zero, null);
        }
        else
        {
            Receive(request.Result!, request.LastEntry);
        }
    }

    private void Receive(RejectableProposal pending)
    {
        if (pending.IsRejected)
        {
            (_joinedAt, _unconfirmed, _wasRejected) = (LogIndex.Zero, null, true);
        }
        else
        {
            Receive(pending.Task.Result.Outcome!);
        }
    }

    private void Receive(ApplyOutcome outcome)
    {
        _world.Oracle.Told($"{_member} of {Group}", outcome);
        GroupOutcome response = outcome.Group!;
        _world.Tally.Add($"queue: {response.Status}");
        if (_unconfirmed is SteerJobs steer && response.Status == GroupStatus.Steered)
        {
            _world.Oracle.Queue.CheckCancelled(steer.Cancelled);
        }

        _isPaused = _unconfirmed is PauseGroup { IsPaused: true };
        _unconfirmed = null;
        if (response.Status is not (GroupStatus.PauseSet or GroupStatus.Steered))
        {
            (_joinedAt, _after) = (response.JoinedAt, LogIndex.Zero);
            _held.Clear();
        }
    }

    private void Receive(LeaseResult result, LogIndex entry)
    {
        QueueChecker model = _world.Oracle.Queue;
        (_isPaused, _after, _unconfirmed) = (result.IsPaused, new LogIndex((ulong)result.Lease), null);
        foreach (StoredMessage message in result.Messages)
        {
            var id = new JobId(new TopicPartition(result.Topic!.Value.Number, message.Partition), message.Offset);
            Check.That(!model.IsFinishedAt(id, _after), $"{_member} received {id} after its acknowledgement");
            string? addressee = SentBackMark.FindAddressee(message.Open(), result.Topic.Value.Name);
            Check.That(addressee is null or Group, $"{_member} received {id}, which was sent back to another group");
            _held.Add(id);
        }

        _world.Tally.Add("jobs leased", result.Messages.Count);
        _world.Tally.Add("jobs leased without a policy", model.HasPolicy ? 0 : result.Messages.Count);
        _world.Tally.Add("suspects leased alone", result.IsAlone ? 1 : 0);
        foreach (JobId id in entry == LogIndex.Zero ? [] : model.FindHeld(entry, upTo: _after))
        {
            Check.That(_held.Contains(id), $"{_member} holds {id} after entry {entry}, but never received it");
        }
    }
}
