using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Models;

// Runs: their counts follow their jobs, a child is stored once, and a follow-up is released when the other jobs have ended, and is
// never leased with outdated counts.
internal sealed partial class QueueModel
{
    /// <summary>Ends the id of a job that must wait for a run, so that the model need not trust the log.</summary>
    public const string WaitMark = "-after";

    private const int DepthMax = 4;

    private readonly List<Member> _runMembers = [];

    /// <summary>The parent of the entry that is being applied.</summary>
    private Member? _parent;

    /// <summary>Whether an entry has left work on runs to later entries.</summary>
    private bool _lags;

    /// <summary>The number of jobs whose wait for a run has ended.</summary>
    public int ReleasedCount { get; private set; }

    /// <summary>
    /// Some jobs of the declared queue: members that are not too deep, running jobs, and the oldest waiting one.
    /// </summary>
    public JobId[] ListParents() =>
    [
        .. _runMembers.Where(member => member.Depth < DepthMax).TakeLast(4).Select(member => member.Current)
            .Concat(_jobs.Where((job, i) => (i == 0 || job.Holder is not null) && FindMember(job) is null).Take(2))
            .Where(Owns).Select(job => job.Id),
    ];

    /// <summary>Returns what a batch with one child comes to, or null if it must store that child.</summary>
    public Expectation? CheckChild(ModelTopic topic, MessageBatchReader batch)
    {
        RunLink link = JobStart.ReadParent(batch);
        var position = new JobId(new TopicPartition(topic.Number, link.Partition), link.Offset);
        if (!Owns(topic) || !_all.TryGetValue(position, out ModelJob? job)
            || (FindMember(Follow(job)) is null && Find(position).Status == JobStatus.Unknown))
        {
            return new Expectation(ApplyStatus.UnknownParent, topic);
        }

        _parent = FindMember(Follow(job)) ?? new Member(job, parent: null);
        batch.MoveNext();
        return _parent.Children.GetValueOrDefault(Encoding.UTF8.GetString(batch.Current.Id))?.Job.Id is { } known
            ? new Expectation(ApplyStatus.Stored, topic, [(known.Partition.Partition, known.Offset)])
            : Find(position).Status is JobStatus.Cancelling or JobStatus.Cancelled
                ? new Expectation(ApplyStatus.ParentCancelled, topic)
            : link.Waits && _parent.HeldCount >= Groups.Bounds.RowsPerEntry ? new Expectation(ApplyStatus.TooManyHeld, topic)
            : null;
    }

    private static ModelJob Follow(ModelJob job) => job.Copy is { } copy ? Follow(copy) : job;

    private Member? FindMember(ModelJob job) => _runMembers.Find(member => member.Current == job);

    private bool AddChild(ModelJob job, in MessageView message)
    {
        string id = Encoding.UTF8.GetString(message.Id);
        var child = new Member(job, _parent!) { IsFollowUp = id.EndsWith(WaitMark, StringComparison.Ordinal) };
        _runMembers.AddRange(_parent!.Children.Count + _parent.Depth == 0 ? [_parent, child] : [child]);
        _parent.Children.Add(id, child);
        job.DelayedUntilUs = child.IsFollowUp ? ModelJob.HeldUs : null;
        return true;
    }

    private void CheckRuns(LogIndex index)
    {
        _runMembers.RemoveAll(member => topics.Find(member.Job.Id.Partition.Topic) is null);

        _lags = Groups.Jobs.HasUpkeep(new MaintainRuns(long.MinValue));
        foreach (Member member in _runMembers)
        {
            FollowOutcome(index, member);
            FollowHold(index, member);
        }

        foreach (Member parent in _runMembers.FindAll(member => member.Children.Count > 0))
        {
            RunCounts? actual = Groups.Jobs.ReadRuns(runs =>
                runs.FindMember(Name, parent.Current.Id) is { } member ? runs.ListRunsOf(member).First().Counts : default(RunCounts?));
            Check.That(actual == parent.Counts, $"the run of {parent.Job.Id} has {actual} after entry {index}, not {parent.Counts}");
            FollowRelease(index, parent);
        }
    }

    /// <summary>While the counts lag, a member can count with any outcome that it has had since they began to.</summary>
    private void FollowOutcome(LogIndex index, Member member)
    {
        RunOutcome outcome = OutcomeOf(member);
        bool runsAgain = outcome == RunOutcome.Unfinished && member.Outcome != outcome;
        for (Member? run = member; runsAgain && run is not null; run = run.Parent)
        {
            Array.ForEach([.. run.Children.Values], child => child.IsOutdated = child.IsFollowUp);
        }

        member.Outcome = outcome;
        member.Allowed.RemoveWhere(_ => !_lags);
        member.Allowed.Add(outcome);
        RunOutcome? counted = Groups.Jobs.ReadRuns(runs => runs.FindMember(Name, member.Current.Id)?.Outcome);
        Check.That(
            counted is { } known && member.Allowed.Contains(known),
            $"{member.Current.Id} counts as {counted} after entry {index}, but is {outcome}");
        member.Counted = counted!.Value;
    }

    /// <summary>The queue holds a follow-up again when it reaches it. The same entry can release it.</summary>
    private void FollowHold(LogIndex index, Member member)
    {
        ModelJob job = member.Current;
        if (member.IsFollowUp && job is { End: null, DelayedUntilUs: not ModelJob.HeldUs } && FindTracked(job.Id) is { } state
            && (state.IsHeld || (state.IsDeferred && job.DelayedUntilUs is null)))
        {
            Check.That(job.Holder is null, $"entry {index} holds the running {job.Id}");
            (job.DelayedUntilUs, job.Turn, job.IsRequeued, job.DueUs) = (ModelJob.HeldUs, null, false, 0);
        }
    }

    private void FollowRelease(LogIndex index, Member parent)
    {
        Member[] others = [.. parent.Run.Except(parent.Held.SelectMany(child => child.Run))];
        bool hasEnded = Array.TrueForAll(others, member => member.Outcome != RunOutcome.Unfinished);
        Member[] released = [.. parent.Held.Where(child => FindTracked(child.Current.Id) is { Phase: JobPhase.Delayed })];
        Check.That(
            released.Length > 0 ? hasEnded : _lags || !hasEnded || !parent.Held.Any(),
            $"entry {index} releases {released.Length} follow-ups of {parent.Job.Id}, whose other jobs have ended: {hasEnded}");
        foreach (Member child in released)
        {
            long dueUs = FindTracked(child.Current.Id)!.Value.TimeUs;
            Check.That(dueUs <= _nowUs, $"entry {index} releases {child.Current.Id} for a later time");
            child.Current.DelayedUntilUs = dueUs;
        }

        // A released job that is held and released again in one entry looks unchanged.
        bool onlyFollowUpsAreLeft = parent.Run.Except(parent.Children.Values.Where(child => child.IsFollowUp).SelectMany(child => child.Run))
            .All(member => member.Outcome != RunOutcome.Unfinished);
        foreach (Member child in parent.Children.Values.Where(child => child.Current.DelayedUntilUs < ModelJob.HeldUs))
        {
            child.IsOutdated &= !onlyFollowUpsAreLeft;
        }

        ReleasedCount += released.Length;
    }

    private void CheckAwaited(LogIndex index, ModelJob job) => Check.That(
        FindMember(job) is not { IsOutdated: true }, $"entry {index} leases {job.Id} with outdated counts of its run");

    /// <summary>
    /// A job without its message is unfinished until the queue reaches it, which it may do at any time, and is then cancelled. That
    /// includes a done job that a reset has rewound.
    /// </summary>
    private RunOutcome OutcomeOf(Member member)
    {
        ModelJob job = member.Current;
        if (job.End != JobEnd.Dead && IsRemoved(job.Id))
        {
            bool isReached = Find(job.Id).State?.IsRecord ?? IsScanned(job.Id);
            member.IsLost |= !isReached && job.End == JobEnd.Done;
            return !isReached ? RunOutcome.Unfinished : job.End == JobEnd.Done && !member.IsLost ? RunOutcome.Done : RunOutcome.Cancelled;
        }

        return job.End switch
        {
            null => RunOutcome.Unfinished,
            JobEnd.Done => RunOutcome.Done,
            JobEnd.Dead => RunOutcome.Dead,
            _ => RunOutcome.Cancelled,
        };
    }

    private sealed class Member(ModelJob job, Member? parent)
    {
        public ModelJob Job => job;

        public Member? Parent => parent;

        public Dictionary<string, Member> Children { get; } = [];

        public bool IsFollowUp { get; init; }

        /// <summary>Whether a job of the run that it follows has run again since it was released.</summary>
        public bool IsOutdated { get; set; }

        /// <summary>Whether it was rewound after it was done and its message was removed.</summary>
        public bool IsLost { get; set; }

        public RunOutcome Outcome { get; set; } = RunOutcome.Unfinished;

        /// <summary>The outcomes with which it may count.</summary>
        public HashSet<RunOutcome> Allowed { get; } = [RunOutcome.Unfinished];

        /// <summary>The one of <see cref="Allowed"/> with which it counts.</summary>
        public RunOutcome Counted { get; set; } = RunOutcome.Unfinished;

        public ModelJob Current => Follow(Job);

        public int Depth => Parent is null ? 0 : Parent.Depth + 1;

        public RunCounts Counts =>
            new(Count(RunOutcome.Unfinished), Count(RunOutcome.Done), Count(RunOutcome.Dead), Count(RunOutcome.Cancelled));

        public IEnumerable<Member> Held =>
            Children.Values.Where(child => child is { Current.DelayedUntilUs: ModelJob.HeldUs, Counted: RunOutcome.Unfinished });

        public long HeldCount => Held.Sum(child => child.Counts.Unfinished);

        public IEnumerable<Member> Run => Children.Values.SelectMany(child => child.Run).Prepend(this);

        private int Count(RunOutcome outcome) => Run.Count(each => each.Counted == outcome);
    }
}
