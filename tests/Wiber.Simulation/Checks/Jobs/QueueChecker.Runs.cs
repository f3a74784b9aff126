using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Models;

namespace Wiber.Simulation.Checks.Jobs;

// Runs: their counts follow their jobs, a child is stored once, and a follow-up is released when the other jobs have ended, and is
// never leased with outdated counts.
internal sealed partial class QueueChecker
{
    /// <summary>Ends the id of a job that must wait for a run, so that the model need not trust the log.</summary>
    public const string WaitMark = "-after";

    private const int DepthMax = 4;

    private readonly List<ModelRunMember> _runMembers = [];

    /// <summary>The outcomes with which each member may count.</summary>
    private readonly Dictionary<ModelRunMember, HashSet<RunOutcome>> _allowed = [];

    /// <summary>The members that were rewound after they were done and their messages were removed.</summary>
    private readonly HashSet<ModelRunMember> _lost = [];

    /// <summary>The parent of the entry that is being applied.</summary>
    private ModelRunMember? _parent;

    /// <summary>Whether an entry has left work on runs to later entries.</summary>
    private bool _lags;

    /// <summary>The number of jobs whose wait for a run has ended.</summary>
    public int ReleasedCount { get; private set; }

    /// <summary>
    /// Some jobs of the declared queue: members that are not too deep, running jobs, and the oldest waiting one.
    /// </summary>
    public JobId[] ListParents() =>
    [
        .. _runMembers.Where(member => member.Depth < DepthMax).TakeLast(4).Select(member => member.Job.Current)
            .Concat(_jobs.Where((job, i) => (i == 0 || job.Worker is not null) && FindMember(job) is null).Take(2))
            .Where(Owns).Select(job => job.Position),
    ];

    /// <summary>Returns what a batch with one child comes to, or null if it must store that child.</summary>
    public Expectation? CheckChild(ModelTopic topic, MessageBatchReader batch)
    {
        RunLink link = JobStart.ReadParent(batch);
        var position = new JobId(new TopicPartition(topic.Number, link.Partition), link.Offset);
        if (!Owns(topic) || !_all.TryGetValue(position, out LoggedJob? job)
            || (FindMember(job.Current) is null && Find(position).Status == JobStatus.Unknown))
        {
            return new Expectation(ApplyStatus.UnknownParent, topic);
        }

        _parent = FindMember(job.Current) ?? new ModelRunMember(job, name: "", parent: null);
        batch.MoveNext();
        return _parent.Children.GetValueOrDefault(Encoding.UTF8.GetString(batch.Current.Id))?.Job.Position is { } known
            ? new Expectation(ApplyStatus.Stored, topic, [(known.Partition.Partition, known.Offset)])
            : Find(position).Status is JobStatus.Cancelling or JobStatus.Cancelled
                ? new Expectation(ApplyStatus.ParentCancelled, topic)
            : link.Waits && ListHeld(_parent).Sum(child => child.Counts.Unfinished) >= Groups.Bounds.RowsPerEntry ? new Expectation(ApplyStatus.TooManyHeld, topic)
            : null;
    }

    private static IEnumerable<ModelRunMember> ListHeld(ModelRunMember parent) =>
        parent.Children.Values.Where(child => child is { Job.Current.IsHeld: true, Counted: RunOutcome.Unfinished });

    private ModelRunMember? FindMember(ModelJob job) => _runMembers.Find(member => member.Job.Current == job);

    private bool AddChild(LoggedJob job, in MessageView message)
    {
        string id = Encoding.UTF8.GetString(message.Id);
        var child = new ModelRunMember(job, id, _parent!);
        _runMembers.AddRange(_parent!.Children.Count + _parent.Depth == 0 ? [_parent, child] : [child]);
        _parent.Children.Add(id, child);
        job.IsFollowUp = id.EndsWith(WaitMark, StringComparison.Ordinal);
        if (job.IsFollowUp)
        {
            ModelQueue.Hold(job);
        }

        return true;
    }

    private void CheckRuns(LogIndex index)
    {
        _runMembers.RemoveAll(member => _topics.Find(member.Job.Position.Partition.Topic) is null);

        _lags = Groups.Jobs.HasUpkeep(new MaintainRuns(long.MinValue));
        foreach (ModelRunMember member in _runMembers)
        {
            FollowOutcome(index, member);
            FollowHold(index, member);
        }

        foreach (ModelRunMember parent in _runMembers.FindAll(member => member.Children.Count > 0))
        {
            RunCounts? actual = Groups.Jobs.ReadRuns(runs =>
                runs.FindMember(Name, parent.Job.Current.Position) is { } member ? runs.ListRunsOf(member).First().Counts : default(RunCounts?));
            Check.That(actual == parent.Counts, $"the run of {parent.Job.Position} has {actual} after entry {index}, not {parent.Counts}");
            FollowRelease(index, parent);
        }
    }

    /// <summary>While the counts lag, a member can count with any outcome that it has had since they began to.</summary>
    private void FollowOutcome(LogIndex index, ModelRunMember member)
    {
        RunOutcome outcome = OutcomeOf(member);
        member.SetOutcome(outcome);
        HashSet<RunOutcome> allowed = _allowed[member] = _lags ? _allowed.GetValueOrDefault(member, [RunOutcome.Unfinished]) : [];
        allowed.Add(outcome);
        RunOutcome? counted = Groups.Jobs.ReadRuns(runs => runs.FindMember(Name, member.Job.Current.Position)?.Outcome);
        Check.That(
            counted is { } known && allowed.Contains(known),
            $"{member.Job.Current.Position} counts as {counted} after entry {index}, but is {outcome}");
        member.Counted = counted!.Value;
    }

    /// <summary>The queue holds a follow-up again when it reaches it. The same entry can release it.</summary>
    private void FollowHold(LogIndex index, ModelRunMember member)
    {
        var job = (LoggedJob)member.Job.Current;
        if (member.Job.IsFollowUp && job is { IsUnfinished: true, DelayedUntilUs: not ModelJob.HeldUs } && FindTracked(job.Position) is { } state
            && (state.IsHeld || (state.IsDeferred && job.DelayedUntilUs is null)))
        {
            Check.That(job.Worker is null, $"entry {index} holds the running {job.Position}");
            ModelQueue.Hold(job);
            job.IsRequeued = false;
        }
    }

    private void FollowRelease(LogIndex index, ModelRunMember parent)
    {
        ModelRunMember[] others = [.. parent.Run.Except(ListHeld(parent).SelectMany(child => child.Run))];
        bool hasEnded = Array.TrueForAll(others, member => member.Outcome != RunOutcome.Unfinished);
        ModelRunMember[] released = [.. ListHeld(parent).Where(child => FindTracked(child.Job.Current.Position) is { Phase: JobPhase.Delayed })];
        Check.That(
            released.Length > 0 ? hasEnded : _lags || !hasEnded || !ListHeld(parent).Any(),
            $"entry {index} releases {released.Length} follow-ups of {parent.Job.Position}, whose other jobs have ended: {hasEnded}");
        foreach (ModelRunMember child in released)
        {
            long dueUs = FindTracked(child.Job.Current.Position)!.Value.TimeUs;
            Check.That(dueUs <= _nowUs, $"entry {index} releases {child.Job.Current.Position} for a later time");
            ModelQueue.Delay(child.Job.Current, dueUs);
        }

        // A released job that is held and released again in one entry looks unchanged.
        bool onlyFollowUpsAreLeft = parent.Run.Except(parent.Children.Values.Where(child => child.Job.IsFollowUp).SelectMany(child => child.Run))
            .All(member => member.Outcome != RunOutcome.Unfinished);
        foreach (ModelRunMember child in parent.Children.Values.Where(child => child.Job.Current.DelayedUntilUs < ModelJob.HeldUs))
        {
            child.Job.MustWait &= !onlyFollowUpsAreLeft;
        }

        ReleasedCount += released.Length;
    }

    /// <summary>
    /// A job without its message is unfinished until the queue reaches it, which it may do at any time, and is then cancelled. That
    /// includes a done job that a reset has rewound.
    /// </summary>
    private RunOutcome OutcomeOf(ModelRunMember member)
    {
        ModelJob job = member.Job.Current;
        if (!job.IsDead && IsRemoved(job.Position))
        {
            if (Find(job.Position).State?.IsRecord ?? IsScanned(job.Position))
            {
                return job.State == JobStatus.Done && !_lost.Contains(member) ? RunOutcome.Done : RunOutcome.Cancelled;
            }

            _lost.UnionWith(job.State == JobStatus.Done ? [member] : []);
            return RunOutcome.Unfinished;
        }

        return job.Outcome;
    }
}
