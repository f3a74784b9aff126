using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Simulation.StateStore;

/// <summary>The rows of schedules in <see cref="MemoryBrokerContents"/>.</summary>
internal sealed class MemorySchedules
{
    private readonly SortedDictionary<string, StoredSchedule> _rows = new(StringComparer.Ordinal);

    public StoredSchedule[] ToArray() => [.. _rows.Values];

    public void Apply(IEnumerable<ScheduleRow> changes)
    {
        foreach ((string name, StoredSchedule? schedule) in changes)
        {
            _rows.Remove(name);
            if (schedule is not null)
            {
                _rows.Add(name, schedule);
            }
        }
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(_rows.Count);
        foreach (byte[] row in _rows.Values.Select(schedule => schedule.Encode()))
        {
            writer.Write(row.Length);
            writer.Write(row);
        }
    }

    public void Read(BinaryReader reader)
    {
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            StoredSchedule schedule = StoredSchedule.Decode(reader.ReadBytes(reader.ReadInt32()))!;
            _rows.Add(schedule.Name, schedule);
        }
    }
}
