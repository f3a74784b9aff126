using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Jobs.Leases;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Clients;
using Wiber.Simulation.Cluster;
using MissedRuns = Wiber.Client.Api.MissedRuns;
using PlannedDelivery = Wiber.Client.Api.PlannedDelivery;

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
    private const string Worker = "worker";
    private const long Second = 1_000_000;
    private const long KeptMs = 3_600_000;

    /// <summary>The time in which calendar time must follow a step.</summary>
    private const long FollowUs = 5 * Second;

    /// <summary>The error of measuring a clock over the simulated network, summed over a few elections.</summary>
    private const long ErrorUs = 100_000;

    /// <summary>The time for a request and its commit.</summary>
    private const long LatencyUs = Second / 2;

    private readonly Dictionary<ulong, long> _delayed = [];
    private ExchangeJobs _poll = null!;
    private int _messages;
    private int _runs;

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
        long[] stepsUs = runsAll ? [3 * Second, 20 * Second, 90 * Second] : [20 * Second, 7_200 * Second, 365 * 86_400 * Second];
        var faults = new ClockFaults(world, nodes, stepsUs);
        JobId job = SetUp(runsAll ? MissedRuns.All : world.Random.Next(2) == 0 ? MissedRuns.Once : MissedRuns.None);
        while (NowUs < (long)ticks * World.TickUs && !IsHistoryNearlyFull)
        {
            long keptOffset = Commit(() => DelayedProducer.Encode(Kept, NextNumber(Kept))).BaseOffset;
            Commit(EncodeDelayed);
            CheckBackoff(job, faults);
            WaitFor(() => NowUs >= _settledUs, "the clocks settle");
            CheckSchedule();

            // A step while no node runs is downtime, which counts.
            long downtimeUs = faults.HasReset ? MedianUs - NowUs - _formerOffsetUs : 0;
            Check.That(
                downtimeUs >= KeptMs * 1_000 || model.Topics.Find(Kept)!.Partitions[0].FirstOffset <= keptOffset,
                $"retention followed a step of the clocks");
        }

        world.Tally.Add("scheduled runs", _runs);
    }

    private JobId SetUp(MissedRuns missed)
    {
        string[] topics = [Jobs, Later, ScheduleModel.Name, PlannedDelivery.WaitingTopic];
        Array.ForEach(topics, topic => Commit(new CreateTopic(topic, TopicConfig.Default)));
        Commit(new CreateTopic(Kept, TopicConfig.Default with { RetentionMs = KeptMs }));
        model.Schedule.OnRun = number => world.Oracle.Sent(ScheduleModel.Name, number);
        ScheduleDefinition definition = ScheduleClient.Definition with { Missed = missed };
        Commit(new PutSchedule(ScheduleModel.Name, LogIndex.Zero, ScheduleState.Active, MedianUs / Second * Second, definition));
        ApplyOutcome joined = Commit(new JoinGroup(QueueModel.Name, Worker, "", 60_000, [Jobs]) { IsQueue = true });
        _poll = new ExchangeJobs(QueueModel.Name, Worker, joined.Group!.JoinedAt, LogIndex.Zero);

        // A retry may store a second message.
        long offset = Commit(() => DelayedProducer.Encode(Jobs, NextNumber(Jobs))).BaseOffset;
        while (Exchange(_poll with { Max = 10 }).Messages.All(message => message.Offset != offset))
        {
            Check.That(NowUs < 120 * Second, $"the job is not leased");
        }

        return new JobId(new TopicPartition(model.Topics.Find(Jobs)!.Number, 0), offset);
    }

    private void CheckBackoff(JobId job, ClockFaults faults)
    {
        int backoffMs = world.Random.Next(1_000, 6_000);
        (long sentUs, Term term) = (NowUs, Term);
        Exchange(_poll with { Backoff = new RetryBackoff(backoffMs, backoffMs), Failures = [new FailedAttempt(job, 0)] });
        _formerOffsetUs = MedianUs - NowUs;
        long stampOffsetUs = nodes.Min(node => node.Timestamp.Us) - NowUs;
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

        // A reset moves the timestamps forward to the wall clocks.
        long skippedUs = faults.HasReset ? Math.Max(0, MedianUs - NowUs - stampOffsetUs) : 0;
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
                    leader.Offer(new Proposed(pending));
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
        }
    }
}
