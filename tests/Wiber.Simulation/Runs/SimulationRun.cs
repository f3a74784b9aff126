using Wiber.Node;
using Wiber.Node.Background.Health;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Clients;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Events;
using Wiber.Simulation.Faults;
using Wiber.Simulation.Members;
using Wiber.Simulation.Network;
using Wiber.Simulation.Quotas;

namespace Wiber.Simulation.Runs;

/// <summary>
/// One simulation: a phase in which faults and clients do what the seed says and only safety counts, then a phase in which
/// everything is healed and the cluster
/// has to commit something new and come to rest with one history on all nodes.
/// </summary>
public sealed partial class SimulationRun
{
    /// <summary>
    /// Within this time after healing every client must have stored something new and all nodes must be equal. The time that a
    /// node spends copying its backlog is added: see <see cref="WaitFor"/>.
    /// </summary>
    private const int HealedTicksMax = 6_000;

    /// <summary>Machines beside the first members, to be added while the cluster runs.</summary>
    private const int SpareMachines = 2;

    /// <summary>Producers of Kafka have numbers of their own among the clients, from here on.</summary>
    private const int FirstProducer = 100;
    private const int FirstTransactional = 200;
    private const int DelayedClient = 300;
    private const int FirstConditional = 400;
    private const int FirstWorker = 450;
    private const int JobClientNumber = 460;

    private readonly SimulationOptions _options;
    private readonly World _world;
    private readonly SimulatedNetwork _network;
    private readonly SafetyChecker _checker;
    private readonly List<SimulatedNode> _nodes = [];
    private readonly List<SimulatedClient> _clients = [];
    private readonly FaultInjector _faults;
    private readonly ClusterOperator _operator;
    private readonly BootstrapDrill? _bootstrap;
    private readonly List<GroupConsumer> _consumers = [];
    private readonly List<KafkaProducer> _producers = [];
    private readonly List<HeartbeatConsumer> _heartbeatConsumers = [];
    private readonly List<KafkaConsumer> _kafkaConsumers = [];
    private readonly List<QueueWorker> _workers = [];
    private readonly List<TransactionalClient> _transactional = [];
    private readonly List<ConditionalWriter> _conditional = [];
    private readonly List<WriteClient> _writers = [];
    private readonly DelayedProducer? _delayed;
    private readonly ScheduleClient? _scheduler;
    private readonly OwnerClient? _owner;
    private readonly SendBackClient? _sender;
    private readonly JobClient? _jobClient;
    private readonly FillingProducer? _filler;
    private readonly TopicKeeper? _keeper;
    private readonly LogModel _model = new();
    private readonly int _electionTimeoutUs;
    private long _tick;

    private SimulationRun(SimulationOptions options, TextWriter? trace)
    {
        _options = options;
        var random = new Random(options.Seed);
        var events = new EventQueue();
        int voters = options.Nodes > 0 ? options.Nodes
            : options.IsBootstrapDrill ? Math.Max(1, random.Next(-3, 4))
            : random.Next(3) == 0 ? 5 : 3;
        var plan = new FaultPlan(random)
        {
            BytesPerSecond = options.Seed % 4 == 0 ? random.Next(8_000, 60_000) : 0,
            RevertInterval = options.Seed % 5 == 0 ? random.Next(50, 300) : 0,
        };
        var load = new LoadPlan(random)
        {
            FillsDisks = options.Seed % 10 == 9 && !options.IsClockDrill && !options.IsBootstrapDrill && !options.IsWriteDrill,
            AttacksWrites = options.IsWriteDrill,
            SynchronizesClocks = options.IsClockDrill,

            // A stored queue on one topic soon gets a policy, and one on two topics cannot get any.
            StoredQueueTopics = options.IsClockDrill ? 0 : (options.Seed % 9) switch { 0 => 2, 6 => 1, _ => 0 },
            JobBounds = options.Seed % 3 == 0 && !options.IsClockDrill
                ? new JobBounds { WorkingSet = random.Next(4, 60), RowsPerEntry = random.Next(1, 8), OutcomesKept = random.Next(1, 8) }
                : JobBounds.Default,
        };
        if (load.FillsDisks || load.SynchronizesClocks || options.PowerCuts > 0 || options.IsBootstrapDrill)
        {
            plan.KeepVoters();
        }

        var oracle = new ClientOracle(load.FillsDisks ? ["large", "kept"] : ["alpha", "beta"], _model);
        _world = new World(events, random, new Trace(events, trace), plan, load, new Tally(), options.Mutant, oracle)
        {
            RunTick = Tick,
            OmittedJob = options.OmittedJob,
            ProbesHaveEntries = options.ProbesHaveEntries,
        };
        int machines = options.IsBootstrapDrill ? BootstrapDrill.Machines : voters + (plan.ChangeInterval > 0 ? SpareMachines : 0);
        _network = new SimulatedNetwork(_world, machines);
        _checker = new SafetyChecker(_model, () => events.NowUs, () => _nodes.Where(node => node.IsUp).Select(node => node.Name));
        RaftCoreOptions raft = NodeProfile.SharedOptions(random, options.Mutant);
        raft = plan.BytesPerSecond == 0 ? raft : raft with { BacklogBytesMin = 200, TransitTicksMax = random.Next(10, 200) };
        _electionTimeoutUs = raft.ElectionTimeoutTicksMin * World.TickUs;
        var retention = new RetentionLimits(
            random.Next(2) == 0 ? 0 : random.Next(1_000, 40_000), random.Next(4) > 0 ? 0 : random.Next(200, 20_000));
        retention = load.FillsDisks || load.SynchronizesClocks || load.AttacksWrites ? new RetentionLimits(0, 0) : retention;
        _census = new CopyCensus(_nodes, _checker);
        var calls = new PeerCalls(_world, _network, _nodes);
        for (int number = 0; number < machines; number++)
        {
            var node = new SimulatedNode(_world, _checker, new NodeProfile(number, random, raft, retention), _network);
            node.Calls = calls;
            node.Census = _census;
            node.CapacityBytes = load.FillsDisks ? random.Next(2, 5) * 100_000 : null;
            _nodes.Add(node);
        }

        _network.Attach(Deliver);
        var file = new ClusterFile(_nodes.Take(voters).Select(node => node.Name), raft);
        var budget = new LossBudget(_nodes, _checker, options.HasDisasters);
        _operator = new ClusterOperator(_world, _nodes, file, budget, calls);
        _faults = new FaultInjector(_world, _nodes, _network, file, budget);
        _bootstrap = options.IsBootstrapDrill ? new BootstrapDrill(_world, _nodes, file, _faults, _network, WaitFor) : null;
        if (load.FillsDisks)
        {
            _filler = new FillingProducer(_world, _nodes, _model.Topics);
            return;
        }

        if (load.SynchronizesClocks)
        {
            return;
        }

        if (load.AttacksWrites)
        {
            _writers.AddRange(Enumerable.Range(0, 5).Select(number => new WriteClient(_world, number, _nodes, _model)));
            return;
        }

        int clients = random.Next(1, 6);
        for (int number = 0; number < clients; number++)
        {
            _clients.Add(new SimulatedClient(_world, number, _nodes));
        }

        for (int number = 0; number < load.Consumers; number++)
        {
            // Two groups at most, and names that meet.
            _consumers.Add(new GroupConsumer(_world, $"group{random.Next(2)}", $"consumer{random.Next(4)}", _nodes));
        }

        for (int number = 0; number < load.Producers; number++)
        {
            _producers.Add(new KafkaProducer(_world, FirstProducer + number, _nodes));
        }

        for (int number = 0; number < load.KafkaConsumers; number++)
        {
            // Seldom in a group that consumers of Wiber want as well.
            _kafkaConsumers.Add(new KafkaConsumer(_world, random.Next(8) == 0 ? "group0" : "kafka", number, _nodes));
        }

        for (int number = 0; options.Seed % 6 == 5 && number < 3; number++)
        {
            _heartbeatConsumers.Add(new HeartbeatConsumer(_world, number, _nodes));
        }

        _jobClient = options.Seed % 3 == 0 ? new JobClient(_world, JobClientNumber, _nodes, _model) : null;
        for (int number = 0; _jobClient is not null && number < 3; number++)
        {
            _workers.Add(new QueueWorker(
                _world, FirstWorker + number, [.. oracle.Topics.Take(Math.Max(1, load.StoredQueueTopics))], _nodes, _jobClient));
        }

        for (int number = 0; options.Seed % 3 == 1 && number < 3; number++)
        {
            _transactional.Add(new TransactionalClient(_world, FirstTransactional + number, _nodes));
        }

        for (int number = 0; options.Seed % 7 == 0 && load.CompactedKeys > 0 && number < 2; number++)
        {
            _conditional.Add(new ConditionalWriter(_world, FirstConditional + number, _nodes, _model));
        }

        _delayed = options.Seed % 3 == 2 ? new DelayedProducer(_world, DelayedClient, _nodes, _model.Topics) : null;
        _scheduler = options.Seed % 6 == 5 ? new ScheduleClient(_world, _nodes, _model.Schedule) : null;
        _owner = options.Seed % 12 == 10 ? new OwnerClient(_world, _nodes) : null;
        _sender = options.Seed % 12 == 9 ? new SendBackClient(_world, _nodes, _model) : null;
        _keeper = new TopicKeeper(_world, _nodes);
    }

    /// <summary>Runs a simulation to its end or to the first thing that must not be.</summary>
    /// <param name="options">What decides it.</param>
    /// <param name="trace">Where to write what happens, if anybody wants to read it.</param>
    public static SimulationResult Run(SimulationOptions options, TextWriter? trace = null)
    {
        if (options.IsQuotaDrill)
        {
            return QuotaDrill.Run(options, trace);
        }

        SimulationRun? run = null;
        string? failure = null;
        try
        {
            run = new SimulationRun(options, trace);
            run.RunToAnyEnd();
        }
        catch (Exception exception) when (exception is SimulationException or InvariantException)
        {
            failure = $"tick {run?._tick}: {exception.Message}";
            trace?.WriteLine(exception);
        }
        catch (Exception exception)
        {
            // Whatever a node throws that it has no name for is a find as well.
            failure = $"tick {run?._tick}: {exception}";
        }

        return new SimulationResult(failure, run?._world.Trace.Hash ?? 0, run?._tick ?? 0, run?._world.Tally.Counts ?? [])
        {
            EarlyEnd = run?._earlyEnd,
        };
    }

    private void Run()
    {
        if (_options.IsClockDrill)
        {
            _isGuaranteed = true;
            _faults.Heal();
            _network.LimitDelay(_electionTimeoutUs / 4);
            WaitFor(() => FindMembersAtRest()?.Count(node => node.Broker.HasArchive) == _nodes.Count, "the cluster starts");
            new ClockDrill(_world, _nodes, _model).Run(_options.Ticks);
            return;
        }

        if (_options.PowerCuts > 0)
        {
            CutPowerUnderLoad();
        }

        if (_bootstrap is not null)
        {
            _isGuaranteed = true;
            _faults.Heal();
            _network.LimitDelay(_electionTimeoutUs / 4);
            _bootstrap.Run(_options.Seed, _checker);
        }

        while (_bootstrap is null && _tick < _options.Ticks)
        {
            Tick();
        }

        _faults.Heal();
        _world.Trace.Line("", $"everything is healed");
        long healedUs = _world.Events.NowUs;
        WaitFor(
            () => _clients.All(client => client.LastAcknowledgedBegunUs >= healedUs)
                && _producers.All(producer => producer.LastAcknowledgedBegunUs >= healedUs),
            "something new from every client");
        WaitFor(() => _filler is not { HasResumed: false }, "publishing resumes after the delete");
        _clients.ForEach(client => client.IsStopping = true);
        _producers.ForEach(producer => producer.IsStopping = true);
        WaitFor(
            () => _nodes.Any(node => node.IsUp && node.Core.Role == Role.Leader && node.Broker.Groups.ListSessions().Count == 0),
            "the sessions of dead members expire");

        // A classic rebalance completes only under a stable leader, which needs round trips well below the election timeout.
        _network.LimitDelay(_electionTimeoutUs / 4);
        List<SimulatedNode>? members = null;
        WaitFor(
            () => _clients.All(client => client.IsIdle)
                && _producers.All(producer => producer.IsIdle)
                && _delayed is not { IsIdle: false }
                && _writers.All(writer => writer.IsIdle)
                && !_model.Queue.HasDelayedJobs
                && _scheduler is not { IsIdle: false }
                && (members = FindMembersAtRest()) is not null,
            "all members at rest");

        WaitFor(
            () => (members = FindMembersAtRest()) is not null
                && _nodes.Except(members).All(node => node.IsUp ? node.IsRetired || !node.CanLearnRemovalFrom(members) : node.IsRotten),
            "every former member retires");
        _world.Tally.Add("former members retired", _nodes.Count(node => node.IsRetired));

        WaitFor(() => (members = FindMembersAtRest()) is not null && ReportsMargin(members), "the leader reports the margin");
        _isGuaranteed = true;
        _writers.ForEach(writer => writer.CheckPayloads(members![0]));
        if (_bootstrap is not null || _options.IsWriteDrill)
        {
            CheckEqual(members!);
            return;
        }

        // An election hides a leader that ignores a revert, so the last revert comes when no fault causes one.
        if (_faults.RevertFollower(members!))
        {
            WaitFor(() => (members = FindMembersAtRest()) is not null, "a reverted follower at rest");
        }

        if (_options.Seed % 4 is 0 or 3)
        {
            new RecoveryDrill(_world, members!, _faults, WaitFor).Run(_options.Seed / 4);
            WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the recovery drill");
        }

        if (_options.Seed % 4 == 1)
        {
            new DiskDrill(_world, members!).Run();
            WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the disk drill");
        }

        if (_options.Seed % 4 == 2)
        {
            // A pending checkpoint would store the alteration, which the drill undoes with a restart.
            WaitFor(() => (members = FindMembersAtRest())?.All(node => node.IsCheckpointed) == true, "all changes stored");
            new DigestDrill(_world, members!, WaitFor).Run();
            WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the digest drill");
            new GapDrill(_world, members!, _faults, WaitFor).Run();
            WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the gap drill");
        }

        new CopyDrill(_world, members!, _faults, _network).Run();
        new PowerCutDrill(_world, members!, _faults, WaitFor).Run();
        WaitFor(() => (members = FindMembersAtRest()) is not null, "all members at rest after the power cut");
        CheckEqual(members!);
        _conditional.ForEach(writer => writer.CheckConflicts());
        _world.Tally.Add("terms with a leader", _checker.Leaders);
        _world.Tally.Add("entries committed", (long)_checker.Committed.Value);
        _world.Tally.Add("changes of members", _checker.MembershipChanges);
        _world.Tally.Add("reverted voters demoted", _checker.Demotions);
        _world.Tally.Add("trims", _model.Offsets.Trims);
        _world.Tally.Add("messages removed around jobs", _model.Finished.RemovedCount);
        _world.Tally.Add("dead jobs retried in place", _model.Queue.RevivedCount);
        _world.Tally.Add("waits for a run that ended", _model.Queue.ReleasedCount);
        _world.Tally.Add("starts under a rate limit", _model.Queue.LimitedStartCount);
        _world.Tally.Add("jobs that missed their deadline", _model.Queue.OverdueCount);
        _world.Tally.Add("scheduled runs", _model.Schedule.Runs);
        _world.Tally.Add("topics", _model.Topics.All.Count);
        DrillLosses(members!);
    }

    private void Tick()
    {
        _tick++;
        _faults.Step();
        if (!_checker.IsForked && _bootstrap is not { PausesClients: true })
        {
            StepClients();
        }

        while (_world.Events.RunNext(_tick * World.TickUs))
        {
            // Each event does its own checks.
        }
    }

    private void StepClients()
    {
        _operator.Step();
        _clients.ForEach(client => client.Step());
        _consumers.ForEach(consumer => consumer.Step());
        _producers.ForEach(producer => producer.Step());
        _heartbeatConsumers.ForEach(consumer => consumer.Step());
        _kafkaConsumers.ForEach(consumer => consumer.Step());
        _workers.ForEach(worker => worker.Step());
        _transactional.ForEach(client => client.Step());
        _conditional.ForEach(writer => writer.Step());
        _writers.ForEach(writer => writer.Step());
        _delayed?.Step();
        _scheduler?.Step();
        _owner?.Step();
        _sender?.Step();
        _jobClient?.Step();
        _filler?.Step();
        _keeper?.Step();
    }

    /// <summary>
    /// Some seeds limit AppendEntries to one entry, so a joining node needs time in proportion to the log, which grows with the
    /// length of the run. Each backlog entry that a node copies therefore extends the deadline by the mean time of one read, one
    /// round trip and one write. An entry counts once for each node, so a node that stalls or starts over still fails the check.
    /// The same holds for a backlog of jobs that miss their deadline: some seeds end only one in each step, which takes four commits.
    /// </summary>
    private void WaitFor(Func<bool> condition, string what)
    {
        int overdue = _model.Queue.OverdueCount;
        long commitUs = _world.Plan.DelayUsMax + _world.Plan.DiskDelayUsMax + _world.Plan.ApplyDelayUsMax;
        ulong backlogEnd = _checker.Committed.Value;
        ulong[] copied = [.. _nodes.Select(BacklogHeldBy)];
        long endUs = (_tick + HealedTicksMax) * World.TickUs;
        for (; !condition(); Tick())
        {
            foreach ((int i, SimulatedNode node) in _nodes.Index())
            {
                ulong held = Math.Max(copied[i], BacklogHeldBy(node));
                endUs += (long)(held - copied[i]) * (_world.Plan.DelayUsMax + _world.Plan.DiskDelayUsMax);
                copied[i] = held;
            }

            endUs += (_model.Queue.OverdueCount - overdue) * 4 * commitUs;
            overdue = _model.Queue.OverdueCount;
            endUs += ActAsOperator() ? OperatorTicks * World.TickUs : 0;

            Check.That(
                _tick * World.TickUs < endUs,
                $"{what}: not within {HealedTicksMax} ticks, plus the time to copy the log, after everything was healed ({Describe()})");
        }

        ulong BacklogHeldBy(SimulatedNode node) => node.IsUp ? Math.Min(node.Core.LastIndex.Value, backlogEnd) : 0;
    }

    private void Deliver(NodeId from, NodeId to, RaftMessage message)
    {
        SimulatedNode node = _nodes[NodeProfile.NumberOf(to.Value)];
        if (!node.IsUp || node.Id != to)
        {
            _world.Tally.Add("messages for a disk that is gone", node.IsUp ? 1 : 0);
            return;
        }

        IEnumerable<NodeId> others = node.Core.Membership.Voters.Where(voter => voter != from && voter != to);
        foreach ((NodeId sender, RaftMessage received) in MessageMutants.Of(_world.Mutant, from, others, message))
        {
            node.Offer(new ReplicaEvent.Received(sender, received));
        }
    }

    /// <summary>
    /// The nodes that belong to the cluster by the newest membership, if all of them are there and equal, and the consumers, who
    /// are silent now, are no members any more.
    /// </summary>
    private List<SimulatedNode>? FindMembersAtRest()
    {
        IEnumerable<SimulatedNode> leaders = _nodes.Where(node => node.IsUp && node.Core.Role == Role.Leader);
        if (leaders.MaxBy(node => node.Core.CurrentTerm) is not { } leader)
        {
            return null;
        }

        var members = new List<SimulatedNode>();
        foreach (Member member in leader.Core.Membership.Members)
        {
            SimulatedNode node = _nodes[NodeProfile.NumberOf(member.Id.Value)];
            bool isAtRest = member.Role != MemberRole.Joiner
                && node.IsUp
                && node.Id == member.Id
                && node.Core.LastIndex == leader.Core.LastIndex
                && node.Core.CommitIndex == node.Core.LastIndex
                && node.AppliedIndex == node.Core.LastIndex
                && node.IsHealthy
                && node.Digests.IsConfirmed
                && node.IsArchiveAtRest
                && !node.Broker.ListUnindexed().Any()
                && node.Broker.Transactions.Open.Count == 0
                && CountSessions(node) == 0
                && node.IsLogIntact;
            if (!isAtRest)
            {
                return null;
            }

            members.Add(node);
        }

        return members;
    }

    private static bool ReportsMargin(List<SimulatedNode> members)
    {
        NodeHealth[] voters = [.. members.Where(node => node.Membership.IsVoter(node.Id)).Select(node => node.Runtime.Health.Health)];
        return voters.Max(each => each.Margin) == Math.Max(0, voters.Count(each => each.CountsAsMargin) - Quorum.Size(voters.Length));
    }

    private static int CountSessions(SimulatedNode node) => node.Broker.Groups.ListSessions().Count + node.Broker.Groups.ListClassic().Count;

    private void CheckEqual(List<SimulatedNode> members)
    {
        foreach (SimulatedNode node in members)
        {
            Check.That(
                node.Broker.Applied == members[0].Broker.Applied,
                $"{node.Name} came to rest with another state than {members[0].Name}");
        }

        members.ForEach(node => _world.Oracle.ReadAll(node.Name, node.IncompleteThrough, node.Broker));
        _world.Oracle.Finish();
        byte[] state = members[0].EndWithState();
        foreach (SimulatedNode node in members.Skip(1))
        {
            Check.That(
                node.EndWithState().AsSpan().SequenceEqual(state),
                $"{node.Name} came to rest with other rows than {members[0].Name}");
        }
    }

    private string Describe() => string.Join("; ", _nodes.Select(node => node.IsUp
        ? $"{node.Name} {node.Core.Role} term {node.Core.CurrentTerm} log {node.Core.PreviousIndex} to {node.Core.LastIndex}, "
            + $"commit {node.Core.CommitIndex} applied {node.AppliedIndex}, members {node.Core.Membership}"
            + $", {CountSessions(node)} sessions"
            + (node.IsRetired ? ", retired" : "")
            + (node.Digests.IsConfirmed ? "" : ", digest not confirmed")
            + (node.IsArchiveAtRest ? "" : ", archive not at rest")
            + (node.IsWaitingForSpace ? $", waiting for space with {node.DescribeDisk()}" : "")
            + (node.Wait is { } wait ? $", waiting: {wait.Reason}" : "")
        : $"{node.Name} down {node.Wait?.Reason}"));
}
