using Wiber.Node.Broker.Model;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>A job of a run in the reference model.</summary>
internal sealed class ModelRunMember(ModelJob job, string name, ModelRunMember? parent)
{
    private readonly Dictionary<int, (int Attempt, int Start, int Next)> _lanes = [];

    /// <summary>The job, before any copy.</summary>
    public ModelJob Job => job;

    public string Name => name;

    public ModelRunMember? Parent => parent;

    /// <summary>By id, or by lane and position.</summary>
    public Dictionary<string, ModelRunMember> Children { get; } = [];

    public RunOutcome Outcome { get; private set; } = RunOutcome.Unfinished;

    /// <summary>The outcome with which it counts. It is an earlier one while an entry has left work on runs to later entries.</summary>
    public RunOutcome Counted { get; set; } = RunOutcome.Unfinished;

    public bool IsHeld { get; set; }

    public bool HasDied { get; private set; }

    public int Depth => parent is null ? 0 : parent.Depth + 1;

    public ModelRunMember Root => parent?.Root ?? this;

    /// <summary>Itself and its descendants.</summary>
    public IEnumerable<ModelRunMember> Run => Children.Values.SelectMany(child => child.Run).Prepend(this);

    public RunCounts Counts =>
        new(Count(RunOutcome.Unfinished), Count(RunOutcome.Done), Count(RunOutcome.Dead), Count(RunOutcome.Cancelled));

    /// <summary>The unfinished children that wait for its run, with their unfinished descendants.</summary>
    public long HeldCount => Children.Values.Where(child => child.IsHeld).Sum(child => child.Counts.Unfinished);

    /// <summary>A job that runs again outdates the counts of the follow-ups in all of its runs.</summary>
    public void SetOutcome(RunOutcome outcome)
    {
        for (ModelRunMember? run = this; run is not null && outcome == RunOutcome.Unfinished && Outcome != outcome; run = run.Parent)
        {
            Array.ForEach([.. run.Children.Values], child => child.Job.MustWait = child.Job.IsFollowUp);
        }

        (Outcome, Counted, HasDied) = (outcome, outcome, HasDied || outcome == RunOutcome.Dead);
    }

    /// <summary>Returns the positions of some more children without an id. A new attempt counts them again.</summary>
    public (int Attempt, int Start, int Next) PeekPosition(int lane)
    {
        (int attempt, int start, int next) = _lanes.GetValueOrDefault(lane);
        int running = job.Current.Worker is null ? attempt : (1_000 * (int)job.Current.Position.Offset) + job.Current.LeaseCount;
        start = attempt == 0 ? next : start;
        return (running, start, running == attempt ? next : start);
    }

    public void SetPosition(int lane, (int Attempt, int Start, int Next) position) => _lanes[lane] = position;

    private int Count(RunOutcome outcome) => Run.Count(each => each.Counted == outcome);
}
