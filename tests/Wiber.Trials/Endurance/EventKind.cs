namespace Wiber.Trials.Endurance;

/// <summary>The events of the endurance trial. Certificates are renewed between them, whenever that is due.</summary>
internal enum EventKind
{
    KillLeader,
    KillAll,
    PauseLeader,

    /// <summary>All packets between the leader and the other nodes are dropped. Clients still reach it.</summary>
    IsolateLeader,

    /// <summary>The leader's packets to the other nodes and the clients are dropped.</summary>
    LeaderCannotSend,

    LeaderCannotReceive,
    NewAddress,
    LostDisk,
    CorruptBlock,
    CorruptState,
    CorruptLog,
    OlderCopy,
    LeaderDiskHangs,
    FollowerDiskHangs,
    FollowerDiskSlow,

    /// <summary>Another program fills one node's disk.</summary>
    FullDisk,

    AllDisksFull,
    Revocation,
    ReplaceMember,
    RestoreElsewhere,
    KillClients,
}

/// <summary>An event, and its earliest time after the start of the first one.</summary>
internal readonly record struct PlannedEvent(EventKind Kind, TimeSpan At)
{
    private static readonly TimeSpan Round = TimeSpan.FromMinutes(4);

    /// <summary>Plans a round of all kinds, in random order, for every four minutes: 30 rounds in two hours.</summary>
    public static PlannedEvent[] Plan(TimeSpan duration, Random random)
    {
        var kinds = new List<EventKind>();
        for (int round = 0; round < Math.Max(1, Math.Round(duration / Round)); round++)
        {
            // Only the first round restarts all nodes, so that one process lives long enough to show a leak.
            EventKind[] shuffled = [.. Enum.GetValues<EventKind>().Where(kind => round == 0 || kind != EventKind.KillAll)];
            random.Shuffle(shuffled);
            kinds.AddRange(shuffled);
        }

        TimeSpan unit = duration / kinds.Sum(UsualSeconds);
        return [.. kinds.Select((kind, index) => new PlannedEvent(kind, unit * kinds.Take(index).Sum(UsualSeconds)))];
    }

    /// <summary>With equal slots, a short run would idle after its short events, and end late after its long ones.</summary>
    private static int UsualSeconds(EventKind kind) => kind switch
    {
        EventKind.KillClients => 16,
        EventKind.Revocation or EventKind.RestoreElsewhere or EventKind.CorruptState or EventKind.FollowerDiskSlow => 3,
        EventKind.KillAll or EventKind.NewAddress or EventKind.CorruptBlock or EventKind.CorruptLog or EventKind.OlderCopy
            or EventKind.LostDisk or EventKind.ReplaceMember => 5,
        _ => 9,
    };
}
