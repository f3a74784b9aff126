namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Brings the rows of a queue up to date with time and retention. One entry changes a bounded number of rows, so the leader
/// repeats it while work is left.
/// <code>
/// text group, i64 calendar time, i64 expired timestamp
/// </code>
/// </summary>
internal sealed record MaintainQueue(string Group) : GroupCommand(Group)
{
    /// <summary>The delayed jobs that are due at this calendar time can run; 0 for none.</summary>
    public long CalendarUs { get; init; }

    /// <summary>The jobs that ended up to this timestamp are older than the retention; 0 to do no work of retention.</summary>
    public long ExpiredUs { get; init; }

    public override CommandInfo Info =>
        new(BrokerCommandType.MaintainQueue, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static MaintainQueue Read(ref FieldReader reader) =>
        new(reader.ReadText()) { CalendarUs = reader.ReadInt64(), ExpiredUs = reader.ReadInt64() };

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(CalendarUs);
        writer.Write(ExpiredUs);
    }
}
