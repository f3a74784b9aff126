using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using JobStatus = Wiber.Client.Api.Groups.JobStatus;

namespace Wiber.Simulation.Checks.Models;

// Runs: their counts follow their jobs after every entry, a child is stored once, and a job that waits for a run becomes due in
// the entry that ends the last other job.
internal sealed partial class QueueModel
{
    /// <summary>Ends the id of a job that must wait for a run, so that the model need not trust the log.</summary>
    public const string WaitMark = "-after";

    private const int DepthMax = 4;

    private readonly List<Member> _runMembers = [];

    /// <summary>The parent of the entry that is being applied.</summary>
    private Member? _parent;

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
        var link = RunLink.Read(batch);
        var position = new JobId(new TopicPartition(topic.Number, link.Partition), link.Offset);
        if (!Owns(topic) || !_all.TryGetValue(position, out ModelJob? job)
            || (FindMember(Follow(job)) is null && Find(position).Status == JobStatus.Unknown))
        {
            return new Expectation(ApplyStatus.UnknownParent, topic);
        }

        _parent = FindMember(Follow(job)) ?? new Member(job, Parent: null);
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
        var child = new Member(job, _parent!);
        _runMembers.AddRange(_parent!.Children.Count + _parent.Depth == 0 ? [_parent, child] : [child]);
        _parent.Children.Add(id, child);
        job.DelayedUntilUs = id.EndsWith(WaitMark, StringComparison.Ordinal) ? JobState.HeldUs : null;
        return true;
    }

    private void CheckRuns(LogIndex index)
    {
        _runMembers.RemoveAll(member => topics.Find(member.Job.Id.Partition.Topic) is null);

        // An entry that ends more members than its budget leaves the rest to later entries, and they stay unfinished until then.
        bool hasPostponed = Groups.Jobs.HasUpkeep(new MaintainRuns(long.MinValue));
        foreach (Member member in _runMembers)
        {
            bool isPostponed = hasPostponed && member.Outcome == RunOutcome.Unfinished
                && Groups.Jobs.ReadRuns(runs => runs.FindMember(Name, member.Current.Id)?.Outcome) == RunOutcome.Unfinished;
            member.Outcome = isPostponed ? RunOutcome.Unfinished : OutcomeOf(member);
        }

        foreach (Member parent in _runMembers.FindAll(member => member.Children.Count > 0))
        {
            RunCounts expected = parent.Counts;
            RunCounts? actual = Groups.Jobs.ReadRuns(runs =>
                runs.FindMember(Name, parent.Current.Id) is { } member
                    ? runs.ListRunsOf(member).First().Counts
                    : default(RunCounts?));
            Check.That(actual == expected, $"the run of {parent.Job.Id} has {actual} after entry {index}, not {expected}");

            if (parent.HeldCount == expected.Unfinished)
            {
                Member[] held = [.. parent.Held];
                Array.ForEach(held, child => child.Job.DelayedUntilUs = JobState.ReleasedUs);
                ReleasedCount += held.Length;
            }
        }
    }

    /// <summary>The model does not predict when the queue notices that a message was removed.</summary>
    private RunOutcome OutcomeOf(Member member) => member.Current switch
    {
        { End: not JobEnd.Dead } job when IsRemoved(job.Id) => RunFinder.OutcomeOf(Find(job.Id).Status, member.Outcome),
        { End: null } => RunOutcome.Unfinished,
        { End: JobEnd.Done } => RunOutcome.Done,
        { End: JobEnd.Dead } => RunOutcome.Dead,
        _ => RunOutcome.Cancelled,
    };

    private sealed record Member(ModelJob Job, Member? Parent)
    {
        public Dictionary<string, Member> Children { get; } = [];

        public RunOutcome Outcome { get; set; } = RunOutcome.Unfinished;

        public ModelJob Current => Follow(Job);

        public int Depth => Parent is null ? 0 : Parent.Depth + 1;

        public RunCounts Counts => Run.Aggregate(default(RunCounts), (counts, each) => counts.Add(each.Outcome, 1));

        public IEnumerable<Member> Held =>
            Children.Values.Where(child => child is { Job.DelayedUntilUs: JobState.HeldUs, Outcome: RunOutcome.Unfinished });

        public long HeldCount => Held.Sum(child => child.Counts.Unfinished);

        private IEnumerable<Member> Run => Children.Values.SelectMany(child => child.Run).Prepend(this);
    }
}
