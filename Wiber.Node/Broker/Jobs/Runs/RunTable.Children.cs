using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs.Runs;

// What a parent has started. A topic forgets an id with its message, but a parent can run again after that.
internal sealed partial class RunTable
{
    /// <summary>
    /// The message of a child and the checksum of its payload, or null if the run's first job has not started it.
    /// </summary>
    public (JobId Id, uint Checksum)? FindChild(StoredRun run, KeyHash identity)
    {
        if (_table.Find(KeyOf(run, identity)) is not { } value)
        {
            return null;
        }

        var reader = new FieldReader(value);
        return (JobId.Read(ref reader), (uint)reader.ReadInt64());
    }

    public void AddChild(StoredRun run, KeyHash identity, JobId message, uint checksum) =>
        Set(KeyOf(run, identity), [.. FieldWriter.Encode(message.Write), .. Encode(checksum)]);

    /// <summary>The number that selects the lanes of a type, or null if no child without an id has had this name.</summary>
    public long? FindTypeNumber(StoredRun run, KeyHash name) =>
        _table.Find(KeyOf(run, name)) is { } value ? new FieldReader(value).ReadInt64() : null;

    public void AddTypeNumber(StoredRun run, KeyHash name, long number) => Set(KeyOf(run, name), Encode(number));

    /// <summary>The count of a lane after the last entry up to an index, or null.</summary>
    public SiblingCount? FindSiblings(StoredRun run, long lane, LogIndex through)
    {
        if (_table.Seek(KeyOf(run, lane, through)) is not { } found || found.Key.Order != lane)
        {
            return null;
        }

        var reader = new FieldReader(found.Value);
        return new SiblingCount(
            new LogIndex((ulong)~found.Key.Tie), reader.ReadIndex(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64());
    }

    public void AddSiblings(StoredRun run, long lane, SiblingCount count) =>
        Set(KeyOf(run, lane, count.At), Encode((long)count.Lease.Value, count.Base, count.First, count.Next));

    private static JobRowKey KeyOf(StoredRun run, KeyHash identity) =>
        KeyOf(run.Root, RunIndex.Children, run.Number, unchecked((long)identity.In(identity.Topic).High),
            unchecked((long)identity.Low));

    private static JobRowKey KeyOf(StoredRun run, long lane, LogIndex at) =>
        KeyOf(run.Root, RunIndex.Siblings, run.Number, lane, ~(long)at.Value);
}

/// <summary>The positions that one entry gave to children without an id.</summary>
/// <param name="At">The entry.</param>
/// <param name="Lease">The parent's latest attempt that started such children, or zero.</param>
/// <param name="Base">The position at which each attempt starts. The earlier children were added before the parent ran.</param>
/// <param name="First">The entry's first position.</param>
/// <param name="Next">The position after its last.</param>
internal readonly record struct SiblingCount(LogIndex At, LogIndex Lease, long Base, long First, long Next);
