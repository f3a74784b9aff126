namespace Wiber.Testing.Endurance;

/// <summary>The observations of an endurance trial, indexed for the checkers. Neither uses product code.</summary>
public sealed class EnduranceHistory
{
    private readonly ILookup<Observed, Observation> _byKind;
    private readonly ILookup<(Observed, string, string), Observation> _byClient;
    private readonly Dictionary<string, Dictionary<long, Observation>> _acked;

    public EnduranceHistory(IReadOnlyCollection<Observation> observations)
    {
        _byKind = observations.ToLookup(each => each.Kind);
        _byClient = observations.ToLookup(each => (each.Kind, each.Client, each.Topic));

        // A producer that was killed may report its last message again.
        _acked = this[Observed.Acked].GroupBy(each => each.Topic)
            .ToDictionary(topic => topic.Key, topic => topic.OrderBy(each => each.Ms).DistinctBy(each => each.Number)
                .ToDictionary(each => each.Number));
        BeganMs = observations.Select(each => each.Ms).DefaultIfEmpty().Min();
        EndedMs = observations.Select(each => each.Ms).DefaultIfEmpty().Max();
    }

    public long BeganMs { get; }

    public long EndedMs { get; }

    public IEnumerable<Observation> this[Observed kind] => _byKind[kind];

    /// <summary>Returns the observations of one kind that have the client and topic of <paramref name="subject"/>.</summary>
    public IEnumerable<Observation> Of(Observed kind, Observation subject) => _byClient[(kind, subject.Client, subject.Topic)];

    public IEnumerable<Observation> Expected(string role) => this[Observed.Expected].Where(each => each.Text == role);

    /// <summary>Returns the acknowledged messages of a topic by number.</summary>
    public IReadOnlyDictionary<long, Observation> AckedIn(string topic) => _acked.GetValueOrDefault(topic) ?? [];

    public bool IsCompacted(string topic) => this[Observed.Compacted].Any(each => each.Topic == topic);

    /// <summary>Formats a time as seconds since the start of the trial.</summary>
    public string At(long ms) => FormattableString.Invariant($"at {(ms - BeganMs) / 1000.0:0.0} s");
}
