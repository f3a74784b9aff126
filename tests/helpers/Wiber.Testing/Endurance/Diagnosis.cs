namespace Wiber.Testing.Endurance;

/// <summary>What doctor must report about a node. The trial holds each fault, except <see cref="Repair"/>, until doctor does.</summary>
public enum Symptom
{
    Down,
    Disconnected,
    DiskFull,
    DiskStalled,
    Corrupt,

    /// <summary>Any warning, from the loss of acknowledged entries until the node is a voter again.</summary>
    Rejoining,

    /// <summary>The only symptom that leaves the margin intact.</summary>
    DiskSlow,

    /// <summary>Any warning. The node repairs itself, possibly between two runs of doctor.</summary>
    Repair,
}

/// <summary>A warning or error of doctor. The target is a node, or <see cref="Observation.Any"/> for the cluster.</summary>
public sealed record Alarm(string Check, string Target, string Message)
{
    public bool FitsElection => Check == "Leader" || Has("until a leader is elected");

    /// <summary>A broken link is reported for either of its ends.</summary>
    public bool Concerns(string node) => Target == node || (Shows(Symptom.Disconnected) && Message.Split(' ', ':').Contains(node));

    public bool Shows(Symptom symptom) => symptom switch
    {
        Symptom.Down => Has("down or unreachable", "does not respond"),
        Symptom.Disconnected => Shows(Symptom.Down) || Has("cannot connect to", "the link to"),
        Symptom.DiskFull => Has("disk full", "disk is full", "disk is almost full"),
        Symptom.DiskStalled => Has("disk stalled"),
        Symptom.Corrupt => Has("corrupt"),
        Symptom.DiskSlow => Has("far slower"),
        _ => true,
    };

    public bool Has(params string[] phrases) => phrases.Any(phrase => Message.Contains(phrase, StringComparison.Ordinal));

    public override string ToString() => $"{Check} {Target} {Message}";
}

/// <summary>The result of one run of doctor.</summary>
/// <param name="Ms">When the run began.</param>
/// <param name="EndMs">When it ended.</param>
/// <param name="Margin">How many more node failures doctor claimed that the cluster tolerates.</param>
/// <param name="Term">The highest term of any node.</param>
/// <param name="Alarms">The warnings and errors.</param>
public sealed record Diagnosis(long Ms, long EndMs, int Margin, long Term, IReadOnlyList<Alarm> Alarms)
{
    public const string Client = "doctor";

    public static Diagnosis Of(Observation line) => new(line.Ms, line.Number, line.Partition, line.Offset,
    [
        .. line.Text.Split('\t', StringSplitOptions.RemoveEmptyEntries).Select(alarm => alarm.Split(' ', 3))
            .Select(fields => new Alarm(fields[0], fields[1], fields[2])),
    ]);

    /// <summary>Whether doctor named the node and its symptom, and claimed the margin that is left.</summary>
    public bool Reports(string node, Symptom symptom) =>
        Margin == (symptom == Symptom.DiskSlow ? 1 : 0) && Alarms.Any(alarm => alarm.Concerns(node) && alarm.Shows(symptom));

    public Observation ToObservation() =>
        new(Ms, Observed.Diagnosis, Client, Observation.Any, EndMs, Margin, Term, string.Join('\t', Alarms));
}
