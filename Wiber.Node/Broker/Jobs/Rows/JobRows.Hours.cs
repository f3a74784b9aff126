using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Jobs.Rows;

// The done and dead jobs per hour. The latest hour is in the summary, so counting writes an entry only once an hour.
internal sealed partial class JobRows
{
    /// <summary>Each new entry removes up to this many that have expired.</summary>
    private const int ExpiriesPerHour = 2;

    private HourCount LatestHour => new(topic, this[JobMark.Hour, 0], this[JobMark.DoneInHour, 0], this[JobMark.DeadInHour, 0]);

    public void CountOutcomes(long timestampUs, long done, long dead)
    {
        long hour = timestampUs / TimeSpan.MicrosecondsPerHour;
        if (LatestHour is var latest && latest.Hour != hour)
        {
            Store(latest);
            foreach (JobRowKey expired in table.List(KeyOfHour(long.MinValue)).Select(entry => entry.Key)
                .TakeWhile(key => key.Order < hour - QueueHour.KeptCount).Take(ExpiriesPerHour))
            {
                table.Remove(expired);
            }

            (this[JobMark.Hour, 0], this[JobMark.DoneInHour, 0], this[JobMark.DeadInHour, 0]) = (hour, 0, 0);
        }

        this[JobMark.DoneInHour, 0] += done;
        this[JobMark.DeadInHour, 0] += dead;
    }

    /// <summary>The hours from one on in which a job ended. After a rewind of timestamps, an hour can appear twice.</summary>
    public IEnumerable<HourCount> ListHours(long from) =>
        table.List(KeyOfHour(from)).Select(entry => Decode(entry.Key.Order, entry.Value!)).Append(LatestHour)
            .Where(each => each.Hour >= from && each.Done + each.Dead > 0);

    private JobRowKey KeyOfHour(long hour) => new(owner, (int)JobMark.Hour, 0, hour, 0);

    private HourCount Decode(long hour, byte[] value)
    {
        var reader = new FieldReader(value);
        return new HourCount(topic, hour, reader.ReadInt64(), reader.ReadInt64());
    }

    private void Store(HourCount added)
    {
        if (added.Done + added.Dead == 0)
        {
            return;
        }

        JobRowKey key = KeyOfHour(added.Hour);
        HourCount before = table.Find(key) is { } value ? Decode(added.Hour, value) : default;
        _checksum = unchecked(_checksum + DigestHash.Of(added.Hour, added.Done, added.Dead).Value);
        table.Replace(key, FieldWriter.Encode((ref writer) =>
        {
            writer.Write(before.Done + added.Done);
            writer.Write(before.Dead + added.Dead);
        }));
    }
}
