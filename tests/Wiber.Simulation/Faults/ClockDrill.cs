using Wiber.Client.Api;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Api;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Jobs;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Clients;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Injects <see cref="ClockFaults"/> into a cluster with the real clock synchronization, while a backoff, delayed messages and a
/// schedule are pending, and checks the bounds in docs/reference/time.md. There are no other faults, which could delay anything.
/// </summary>
internal sealed class ClockDrill(World world, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    private const string Jobs = "alpha";
    private const string Later = "later";
    private const string Kept = "kept";
    private const string Brief = "brief";
    private const string Worker = "worker";
    private const long Second = 1_000_000;
    private const long KeptMs = 3_600_000;
    private const long BriefMs = 20_000;
    private const long Day = 86_400 * Second;

    /// <summary>The time in which calendar time must follow a step.</summary>
    private const long FollowUs = 5 * Second;

    /// <summary>The error of measuring a clock over the simulated network, summed over a few elections.</summary>
    private const long ErrorUs = 100_000;

    /// <summary>The time for a request and its commit.</summary>
    private const long LatencyUs = Second / 2;

    private readonly Dictionary<ulong, long> _delayed = [];
    private readonly Dictionary<long, long> _stamps = [];
    private ExchangeJobs _poll = null!;
    private int _messages;
    private int _runs;
    private (long Offset, long SentUs)? _brief;

    /// <summary>The median's offset before the latest fault. It may be in use until <see cref="_settledUs"/>.</summary>
    private long _formerOffsetUs;
    private long _settledUs;

    private long NowUs => world.Events.NowUs;

    private long MedianUs => nodes.Select(node => node.Clock.WallUs).Order().ElementAt(nodes.Count / 2);

    private SimulatedNode? Leader =>
        nodes.Where(node => node is { IsUp: true, IsPaused: false, Core.Role: Role.Leader }).MaxBy(node => node.Core.CurrentTerm);

    private Term Term => nodes.Max(node => node.Core.CurrentTerm);

    /// <summary>The model remembers every gap, and a schedule only a limited number. One fault can add a gap for each voter.</summary>
    private bool IsHistoryNearlyFull =>
        nodes.Max(node => node.Broker.Schedules.Find(ScheduleModel.Name)?.History.Closed.Length) > RunHistory.ClosedMax - nodes.Count;

    public void Run(int ticks)
    {
        // A schedule that makes up for every second needs short steps.
        bool runsAll = world.Random.Next(3) == 0;
        long[] stepsUs = runsAll ? [3 * Second, 20 * Second, 90 * Second] : [20 * Second, 7_200 * Second, 10 * Day, 365 * Day];
        var faults = new ClockFaults(world, nodes, stepsUs);
        JobId job = SetUp(runsAll ? MissedRuns.All : world.Random.Next(2) == 0 ? MissedRuns.Once : MissedRuns.None);
        long stampUs = PublishKept();
        while (NowUs < (long)ticks * World.TickUs && !IsHistoryNearlyFull)
        {
            _brief ??= (Publish(Brief).BaseOffset, NowUs);
            Commit(EncodeDelayed);
            CheckBackoff(job, faults);
            WaitFor(() => NowUs >= _settledUs, "the clocks settle");
            CheckSchedule();
            CheckStoredTimes();
            stampUs = CheckTimestamp(stampUs, faults.HasReset);
            stampUs = world.Random.Next(2) == 0 ? Rewind() ?? stampUs : stampUs;
        }

        WaitFor(() => _brief is null, "a postponed deletion happens");
        world.Tally.Add("scheduled runs", _runs);
    }

    private JobId SetUp(MissedRuns missed)
    {
        string[] topics = [Jobs, Later, ScheduleModel.Name, PlannedDelivery.WaitingTopic];
        Array.ForEach(topics, topic => Commit(new CreateTopic(topic, TopicConfig.Default)));
        Commit(new CreateTopic(Kept, TopicConfig.Default with { RetentionMs = KeptMs }));
        Commit(new CreateTopic(Brief, TopicConfig.Default with { RetentionMs = BriefMs }));
        model.Schedule.OnRun = number => world.Oracle.Sent(ScheduleModel.Name, number);
        ScheduleDefinition definition = ScheduleClient.Definition with { Missed = missed };
        Commit(new PutSchedule(ScheduleModel.Name, LogIndex.Zero, ScheduleState.Active, MedianUs / Second * Second, definition));
        Declare();
        ApplyOutcome joined = Commit(new JoinGroup(QueueChecker.Name, Worker, "", 60_000, [Jobs]) { IsQueue = true });
        _poll = new ExchangeJobs(QueueChecker.Name, Worker, joined.Group!.JoinedAt, LogIndex.Zero);

        // A retry may store a second message.
        long offset = Publish(Jobs).BaseOffset;
        while (Exchange(_poll with { Max = 10 }).Messages.All(message => message.Offset != offset))
        {
            Check.That(NowUs < 120 * Second, $"the job is not leased");
        }

        return new JobId(new TopicPartition(model.Topics.Find(Jobs)!.Number, 0), offset);
    }

    private void Declare()
    {
        MessageBroker newest = nodes.MaxBy(node => node.AppliedIndex)!.Broker;
        var declaration = new QueueDeclaration(newest, QueueChecker.Name, policy => policy with { Attempts = 0 }) { Topic = Jobs };
        foreach (QueueStep.Propose step in declaration.Run().Cast<QueueStep.Propose>())
        {
            step.Outcome = Commit(step.Command);
        }
    }

    private void CheckBackoff(JobId job, ClockFaults faults)
    {
        int backoffMs = world.Random.Next(1_000, 6_000);
        (long sentUs, Term term) = (NowUs, Term);
        Exchange(_poll with { Backoff = new RetryBackoff(backoffMs, backoffMs), Failures = [new FailedAttempt(job, 0)] });
        _formerOffsetUs = MedianUs - NowUs;
        long stampOffsetUs = nodes.Min(node => node.Broker.Rewinds.ToCluster(node.Timestamp.Us)) - NowUs;
        faults.Inject(Leader);
        _settledUs = NowUs + faults.SuspendedUs + FollowUs;

        // Jitter adds up to a fifth.
        long latestUs = NowUs + faults.SuspendedUs + (backoffMs * 1_200L * 10 / 9) + LatencyUs;
        for (bool isLeased = false; !isLeased;)
        {
            // Elections are not bounded, so the check is that no request after the deadline returns without the job.
            long askedUs = NowUs;
            isLeased = Exchange(_poll with { Max = 1 }).Messages.Count > 0;
            Check.That(isLeased || askedUs <= latestUs, $"a backoff of {backoffMs} ms has not ended after {(askedUs - sentUs) / 1_000} ms");
        }

        // A gap moves the timestamps forward to the wall clocks.
        long skippedUs = Math.Max(0, MedianUs - NowUs - stampOffsetUs);
        long earliestUs = sentUs + (backoffMs * 1_000L) - (Term == term ? 0 : faults.SpreadUs + ErrorUs);
        Check.That(
            NowUs >= earliestUs - skippedUs,
            $"a backoff of {backoffMs} ms ended after {(NowUs - sentUs) / 1_000} ms");
        world.Tally.Add("backoffs measured");
    }

    /// <summary>The model checks that no occurrence is skipped or repeated. This checks that the schedule is at the present.</summary>
    private void CheckSchedule()
    {
        long presentUs = model.Schedule.FindUnpublished(((MedianUs / Second) + 3) * Second);
        Check.That(model.Schedule.NextUs <= presentUs, $"the schedule is {model.Schedule.NextUs - presentUs} us ahead of the clocks");
        while (model.Schedule.NextUs < MedianUs - Second - LatencyUs)
        {
            // It publishes missed runs one by one, and must gain on the clock.
            (long? lateUs, long untilUs) = (MedianUs - model.Schedule.NextUs, NowUs + (2 * Second));
            WaitFor(() => NowUs >= untilUs, "the schedule catches up");
            Check.That(
                MedianUs - model.Schedule.NextUs < Math.Max(Second + LatencyUs, lateUs.Value - Second),
                $"the schedule is late by {lateUs} us; calendar time is off by {Leader?.Synchronizer.Clock.ReadCalendar().Time.Us - MedianUs} us");
        }
    }

    /// <summary>Checks the timestamp of a new message against that of the previous one, and returns it.</summary>
    private long CheckTimestamp(long previousUs, bool hasReset)
    {
        (long medianUs, long highestUs) = (MedianUs, _stamps.Values.Max());
        long stampUs = PublishKept();
        if (medianUs - previousUs < 29 * Day)
        {
            Check.That(medianUs - stampUs <= Second + ErrorUs, $"a new message is stamped {medianUs - stampUs} us ago");
        }

        Check.That(hasReset || stampUs - highestUs < 31 * Day, $"timestamps followed a step of {stampUs - previousUs} us");
        return stampUs;
    }

    /// <summary>Rewinds timestamps that are ahead, as an operator does, and returns that of a new message.</summary>
    private long? Rewind()
    {
        if (Leader?.Synchronizer is not { CanRewind: true, AheadUs: > 0 } clocks)
        {
            return null;
        }

        Commit(new RewindTime(clocks.Clock.Read().TimeUs));
        long medianUs = MedianUs;
        long stampUs = PublishKept();
        Check.That(
            stampUs >= medianUs - Second - ErrorUs && stampUs <= MedianUs + Second + ErrorUs,
            $"after a rewind, a new message is stamped {stampUs - MedianUs} us ahead");
        world.Tally.Add("timestamps rewound");
        return stampUs;
    }

    /// <summary>
    /// Every node returns the timestamps that the publishes reported, and a seek finds the first message of a time.
    /// </summary>
    private void CheckStoredTimes()
    {
        foreach (SimulatedNode node in nodes.Where(node => node.IsUp))
        {
            IReadOnlyList<StoredMessage> kept = node.Broker.Read(Kept, 0, 0, 1_000, int.MaxValue).Messages;
            Check.That(
                kept.All(message => _stamps.GetValueOrDefault(message.Offset, message.TimestampUs) == message.TimestampUs),
                $"after a rewind, {node.Name} returns another timestamp than the publish reported");
            Check.That(
                kept.GroupBy(message => message.ClusterTimeUs)
                    .All(same => node.Broker.FindByTime(Kept, 0, same.Key)[0] == same.First().Offset),
                $"after a rewind, a seek on {node.Name} misses the first message of its time");
        }
    }

    private long PublishKept()
    {
        ApplyOutcome outcome = Publish(Kept);
        return _stamps[outcome.BaseOffset] = outcome.TimestampUs;
    }

    /// <summary>Gaps take no simulated time, so a message with a retention age of up to an hour must stay for that whole age.</summary>
    private void CheckRetention()
    {
        long FindFirst(string topic) => model.Topics.Find(topic)?.Partitions[0].FirstOffset ?? 0;

        Check.That(NowUs >= KeptMs * 1_000 || FindFirst(Kept) == 0, $"retention followed a step of the clocks");
        if (_brief is var (offset, sentUs) && FindFirst(Brief) > offset)
        {
            // A gap of less than a second counts at once, and so does the time to commit.
            Check.That(NowUs - sentUs >= (BriefMs * 1_000) - (2 * Second), $"retention followed a step after {NowUs - sentUs} us");
            world.Tally.Add("expiries measured");
            _brief = null;
        }
    }

    private void CheckDeliveries()
    {
        long medianUs = MedianUs;
        long dueUsMax = Math.Max(medianUs, NowUs < _settledUs ? NowUs + _formerOffsetUs : 0) + Second + ErrorUs;
        Check.That(model.Schedule.Runs == _runs || model.Schedule.LastDueUs <= dueUsMax, $"a scheduled message was delivered early");
        _runs = model.Schedule.Runs;
        foreach ((ulong number, long dueUs) in _delayed)
        {
            if (model.Topics.Find(Later)!.Places.ContainsKey(number))
            {
                Check.That(dueUs <= dueUsMax, $"delayed message {number} was delivered early, by {dueUs - medianUs} us");
                world.Tally.Add("delayed messages delivered");
                _delayed.Remove(number);
            }
            else if (NowUs >= _settledUs && model.Topics.Find(PlannedDelivery.WaitingTopic)!.Places.ContainsKey(number))
            {
                Check.That(medianUs - dueUs <= Second + LatencyUs, $"delayed message {number} is late by {medianUs - dueUs} us");
            }
        }
    }

    private ulong NextNumber(string topic)
    {
        ulong number = ClientOracle.NumberOf(0, ++_messages, 0);
        world.Oracle.Sent(topic, number);
        return number;
    }

    private Proposal EncodeDelayed()
    {
        // The leader computes the due time, as it does for a request, and the checks use the wall clocks.
        (ulong number, int delayMs) = (NextNumber(Later), world.Random.Next(2_000, 15_000));
        _delayed.Add(number, MedianUs + (delayMs * 1_000L));
        var planned = new PlannedDelivery { Topic = Later, Time = Leader!.Synchronizer.Clock.ReadCalendar().Time.Date.AddMilliseconds(delayMs) };
        return DelayedProducer.Encode(PlannedDelivery.WaitingTopic, number, [.. planned.ToHeaders()]);
    }

    private LeaseResult Exchange(ExchangeJobs command)
    {
        SimulatedLease? request = null;
        WaitFor(
            () =>
            {
                if (request is null or { HasEnded: true, Result: null } && Leader is { } leader)
                {
                    request = new SimulatedLease(world, leader, command, attemptsMax: null);
                    request.Send(travelUs: 100, waitMs: 200);
                }

                return request?.Result is not null;
            },
            "a lease request succeeds");
        _poll = _poll with { After = new LogIndex((ulong)request!.Result!.Lease) };
        return request.Result;
    }

    private ApplyOutcome Publish(string topic) => Commit(() => DelayedProducer.Encode(topic, NextNumber(topic)));

    private ApplyOutcome Commit(BrokerCommand command) => Commit(() => Proposal.Of(EntryKind.Command, command.Encode()));

    private ApplyOutcome Commit(Func<Proposal> encode)
    {
        PendingProposal? pending = null;
        WaitFor(
            () =>
            {
                if ((pending is null || (pending.Task.IsCompleted && pending.Task.Result.Outcome is null)) && Leader is { } leader)
                {
                    pending = new PendingProposal(encode());
                    leader.Propose(pending);
                }

                return pending is { Task.IsCompleted: true } && pending.Task.Result.Outcome is not null;
            },
            "an entry is committed");
        return pending!.Task.Result.Outcome!;
    }

    private void WaitFor(Func<bool> condition, string what)
    {
        for (long endUs = NowUs + (60 * Second); !condition(); CheckDeliveries())
        {
            Check.That(NowUs < endUs, $"{what}: not within a minute");
            world.RunTick();
            CheckRetention();
        }
    }
}
