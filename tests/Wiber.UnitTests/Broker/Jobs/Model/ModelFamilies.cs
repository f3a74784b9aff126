using Wiber.Fixtures.Broker;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Starts children, and compares each run with a plain tree whose counts are added up anew.</summary>
internal sealed class ModelFamilies(ModelWorld world)
{
    private readonly List<ModelRunMember> _roots = [];
    private readonly HashSet<string> _names = [];
    private int _count;
    private long _ageUs = TimeSpan.MicrosecondsPerDay;

    private ModelQueue Model => world.Model;

    private IEnumerable<ModelRunMember> Members => _roots.SelectMany(root => root.Run);

    /// <summary>Mostly for a running job or a member, so that parents run again and runs grow deep.</summary>
    public void StartChildren()
    {
        IEnumerable<ModelJob> candidates = Model.Current.Where(job => !Model.MayBeUnknown(job.First) && !job.WasDeletedUnread);
        ModelJob? job = (world.Chance(50) ? world.Pick(candidates.Where(each => each.Worker is not null)) : null)
            ?? (world.Chance(70) ? world.Pick(candidates.Where(each => Find(each) is not null)) : null)
            ?? world.Pick(candidates);
        if (job is null || !Model.Policy.IsDeclared)
        {
            return;
        }

        ModelRunMember parent = Find(job) ?? new ModelRunMember(job, CreateName(job), parent: null);
        var link = new RunLink(
            $"{ModelWorld.Queue}/{parent.Name}", job.Position.Partition.Partition, job.Position.Offset, world.Chance(30))
        {
            // An attempt from before every lease, one that is not older than any, or a sender from outside.
            Lease = world.Chance(10) ? 1UL : world.Chance(20) ? ulong.MaxValue : 0,
        };
        if (job.First is { Removal: null } first && first.Message.Id == parent.Name)
        {
            // The route must find the same parent by its id, even if the job continues as a copy.
            string name = $"{ModelWorld.Queue}{(link.Lease == 0 ? "" : $":{link.Lease}")}/{parent.Name}";
            Assert.Equal(link, new RunReader(world.Broker, world.Node.Clocks, Caller.Cluster).FindParent(name, link.Waits).Link);
        }

        int partition = world.Random.Next(world.Broker.FindConfig(ModelWorld.Topic)!.Partitions);
        string? key = world.Chance(30) ? $"key {world.Random.Next(3)}" : null;
        int lane = (2 * (key is null ? -1 : partition)) + (link.Waits ? 1 : 0);
        (int Attempt, int Start, int Next) before = parent.PeekPosition(lane), position = before;
        TestMessage[] messages =
        [
            .. Enumerable.Range(0, world.Random.Next(1, 4)).Select(i => new TestMessage(
                $"child {world.Node.Log.Count} {i}", world.Chance(50) ? $"id {world.Random.Next(4)}" : null, key)),
        ];
        string[] identities = Array.ConvertAll(messages, each => each.Id ?? $"{lane} {position.Next++}");
        world.Note($"{(link.Waits ? "after" : "children of")} {parent.Name} ({job}): {string.Join(", ", identities)}");

        int? delayMs = !link.Waits && world.Chance(25) ? 4_000 : null;
        long? dueUs = world.Node.WallUs + (delayMs * 1_000L);
        ulong sequence = (ulong)world.Node.Log.Count;
        ApplyOutcome outcome = world.Node.Start(partition, messages, delayMs, link, sequence);
        Assert.Equal(Expect(parent, identities.Except(parent.Children.Keys).Count(), link), outcome.Status);
        if (!outcome.IsStored)
        {
            return;
        }

        if (position != before)
        {
            parent.SetPosition(lane, position);
        }

        _roots.AddRange(Find(job) is null ? [parent] : []);
        JobId[] positions = [.. messages.Select((message, i) => Add(parent, identities[i], message, outcome[i], link.Waits, dueUs))];
        if (world.Chance(20))
        {
            ApplyOutcome retry = world.Node.Start(partition, messages, delayMs, link, sequence);
            Assert.Equal(positions, messages.Select((_, i) => world.PositionOf(ModelWorld.Topic, retry[i])));
        }
    }

    /// <summary>A run stays exactly as long as it is unfinished, has a dead job, or has the message of its first job.</summary>
    public void RemoveOldRuns()
    {
        if (_ageUs > long.MaxValue / 32)
        {
            return;
        }

        world.Note("remove old runs");

        // A run that stays is checked again when it is twice as old.
        Maintain(world.Node.WallUs + (_ageUs *= 3));
        foreach (ModelRunMember root in _roots.ToArray())
        {
            bool isKept = world.Broker.Jobs.ReadRuns(runs => runs.Find($"{ModelWorld.Queue}/{root.Name}").Any());
            JobId first = root.Job.Position;
            bool hasMessage = world.Broker.FindTopicName(first.Partition.Topic) is not null
                && world.Broker.FindMessage(ModelWorld.Topic, first.Partition.Partition, first.Offset) is not null;
            Assert.Equal((root.Name, root.Counts is not { Unfinished: 0, Dead: 0 } || hasMessage), (root.Name, isKept));
            foreach (ModelRunMember member in isKept ? [] : root.Run)
            {
                (member.Job.IsFollowUp, member.Job.MustWait) = (false, false);
            }

            _roots.RemoveAll(each => each == root && !isKept);
        }

        Assert.Equal(_roots.Count > 0, world.Broker.Jobs.HasRuns);
    }

    /// <summary>Derives the outcomes from the jobs, ends the waits that must have ended, and compares the runs.</summary>
    /// <param name="early">A worker that leases first if an entry has left work on runs to later entries, or null.</param>
    public void Follow(ModelWorker? early = null)
    {
        var heldBefore = Members.ToDictionary(each => each, each => each.HeldCount);
        FollowOutcomes();
        if (early is not null && world.Broker.Jobs.HasUpkeep(new MaintainRuns(0)))
        {
            world.Note("a lease before the upkeep of runs");
            early.Lease(max: 3, countsMayLag: true);
            FollowOutcomes();
        }

        Maintain(nowUs: 0);
        foreach (ModelRunMember parent in
            Members.Where(each => each.HeldCount > 0 && each.HeldCount == each.Counts.Unfinished).ToArray())
        {
            // An operation of several entries can end the wait before it cancels a job that the counts omit while it is unfinished.
            (RunCounts counts, long omittedMax) = (parent.Counts, Math.Max(0, heldBefore[parent] - parent.HeldCount));
            foreach (ModelRunMember child in parent.Children.Values.Where(each => each.IsHeld)
                .OrderBy(each => each.Job.Current.Position, JobId.Order).Take(world.Node.Bounds.RowsPerEntry))
            {
                ModelJob job = child.Job.Current;
                (child.IsHeld, child.Job.MustWait, job.IsHeld, job.Due) = (false, false, false, job.IsHeld ? default : job.Due);
                RunCounts awaited = world.Broker.Jobs.ReadRuns(runs => runs.FindMember(ModelWorld.Queue, job.Position)!.Awaited)!.Value;
                Assert.Equal(counts with { Unfinished = 0, Cancelled = awaited.Cancelled }, awaited);
                Assert.InRange(awaited.Cancelled, counts.Cancelled - omittedMax, counts.Cancelled);
            }
        }

        foreach (ModelRunMember parent in Members.Where(each => each.Children.Count > 0))
        {
            Compare(parent);
        }
    }

    /// <summary>A topic can reuse an id, but the model finds each run by its name.</summary>
    private string CreateName(ModelJob job) => job.First.Message.Id is { } id && _names.Add(id) ? id : $"member {++_count}";

    private void FollowOutcomes()
    {
        foreach (ModelRunMember member in Members)
        {
            RunOutcome outcome = OutcomeOf(member);
            member.SetOutcome(outcome);
            member.IsHeld = outcome == RunOutcome.Unfinished && (member.IsHeld || member.Job.Current.IsHeld);
        }
    }

    private ApplyStatus Expect(ModelRunMember parent, int added, RunLink link) =>
        link.Lease == 1 || (link.Lease > 0 && parent.Job.Current.Worker is null) ? ApplyStatus.ParentAttemptEnded
        : added == 0 ? ApplyStatus.Stored
        : parent.Job.Current.State is JobStatus.Cancelling or JobStatus.Cancelled ? ApplyStatus.ParentCancelled
        : parent.Root.Counts.Total + added > world.Node.Bounds.JobsPerRun ? ApplyStatus.RunTooLarge
        : parent.Depth >= world.Node.Bounds.RunDepth ? ApplyStatus.RunTooDeep
        : link.Waits && parent.HeldCount + added > world.Node.Bounds.RowsPerEntry ? ApplyStatus.TooManyHeld
        : ApplyStatus.Stored;

    private JobId Add(ModelRunMember parent, string identity, TestMessage message, MessageOutcome stored, bool waits, long? dueUs)
    {
        JobId position = world.PositionOf(ModelWorld.Topic, stored);
        Assert.Equal(parent.Children.ContainsKey(identity), stored.Duplicate);
        if (!stored.Duplicate)
        {
            Model.Start(position, message with { Id = message.Id is { } id ? $"{parent.Name}/{id}" : null }, dueUs, isDuplicate: false);
            ModelJob job = Model.Jobs[position];
            parent.Children.Add(identity, new ModelRunMember(job, CreateName(job), parent) { IsHeld = waits });
            if (waits)
            {
                (job.IsFollowUp, job.MustWait) = (true, true);
                ModelQueue.Hold(job);
            }
        }

        Assert.Equal(parent.Children[identity].Job.Position, position);
        return position;
    }

    private ModelRunMember? Find(ModelJob job) => Members.FirstOrDefault(member => member.Job.Current == job);

    /// <summary>A job that went with its queue is cancelled, unless it was done.</summary>
    private RunOutcome OutcomeOf(ModelRunMember member) => member.Job.Current switch
    {
        var job when Model.Jobs.GetValueOrDefault(job.Position) != job =>
            job.State == JobStatus.Done ? RunOutcome.Done : RunOutcome.Cancelled,
        var job => Model.IsUncounted(job) ? RunOutcome.Unfinished : job.Outcome,
    };

    private void Compare(ModelRunMember parent)
    {
        (RunCounts counts, long died, bool hasEnded, string[] members) = world.Broker.Jobs.ReadRuns(runs =>
        {
            StoredRun run = Assert.Single(runs.Find($"{ModelWorld.Queue}/{parent.Name}"));
            return (run.Counts, run.Died, run.EndedUs > 0, Enum.GetValues<RunOutcome>()
                .SelectMany(
                    outcome => runs.ListMembers(run, outcome), (outcome, each) => $"{outcome} {ModelJob.Describe(each.Job)}")
                .Order().ToArray());
        });
        Assert.Equal(
            parent.Run.Select(each => $"{each.Outcome} {ModelJob.Describe(each.Job.Current.Position)}").Order(), members);
        Assert.Equal((parent.Counts, parent.Counts.Unfinished == 0), (counts, hasEnded));
        Assert.Equal(parent.Run.Count(each => each.HasDied), died);
    }

    private void Maintain(long nowUs)
    {
        for (int entries = 0; world.Broker.Jobs.HasUpkeep(new MaintainRuns(nowUs)); entries++)
        {
            Assert.True(entries < 1_000, "the upkeep of runs does not end");
            world.Node.Apply(new MaintainRuns(nowUs));
            world.Interrupt();
        }
    }
}
