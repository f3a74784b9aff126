using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>A job of a run as <see cref="ModelFamilies"/> expects it.</summary>
internal sealed class ModelMember(ModelJob job, string name, ModelMember? parent)
{
    private readonly Dictionary<int, (int Attempt, int Start, int Next)> _lanes = [];

    /// <summary>The job, before any copy.</summary>
    public ModelJob Job => job;

    public string Name => name;

    public ModelMember? Parent => parent;

    /// <summary>By id, or by lane and position.</summary>
    public Dictionary<string, ModelMember> Children { get; } = [];

    public RunOutcome Outcome { get; set; } = RunOutcome.Unfinished;

    public bool IsHeld { get; set; }

    public bool HasDied { get; set; }

    public int Depth => parent is null ? 0 : parent.Depth + 1;

    public ModelMember Root => parent?.Root ?? this;

    /// <summary>Itself and its descendants.</summary>
    public IEnumerable<ModelMember> Run => Children.Values.SelectMany(child => child.Run).Prepend(this);

    public RunCounts Counts =>
        new(Count(RunOutcome.Unfinished), Count(RunOutcome.Done), Count(RunOutcome.Dead), Count(RunOutcome.Cancelled));

    /// <summary>The unfinished children that wait for its run, with their unfinished descendants.</summary>
    public long HeldCount => Children.Values.Where(child => child.IsHeld).Sum(child => child.Counts.Unfinished);

    /// <summary>Returns the positions of some more children without an id. A new attempt counts them again.</summary>
    public (int Attempt, int Start, int Next) PeekPosition(int lane)
    {
        (int attempt, int start, int next) = _lanes.GetValueOrDefault(lane);
        int running = job.Current.Worker is null ? attempt : (1_000 * (int)job.Current.Position.Offset) + job.Current.LeaseCount;
        start = attempt == 0 ? next : start;
        return (running, start, running == attempt ? next : start);
    }

    public void SetPosition(int lane, (int Attempt, int Start, int Next) position) => _lanes[lane] = position;

    private int Count(RunOutcome outcome) => Run.Count(each => each.Outcome == outcome);
}
