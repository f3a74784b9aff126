using Wiber.Client.Api.Groups;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Jobs;

/// <summary>Counts the failed jobs of a queue by cause.</summary>
internal sealed class CauseTally(string queue, ClockSynchronizer clocks)
{
    private readonly Dictionary<string, Entry> _entries = [];

    public int CauseCount => _entries.Count;

    /// <summary>Adds a job, unless its cause is new and the number of causes has reached its limit.</summary>
    public void Add(string topic, FoundJob job, int causesMax = int.MaxValue)
    {
        var cause = ErrorCause.Of(job.State!.Value.Details.StoredError);
        (string id, long failedUs) = (cause.Id, job.State.Value.FailedUs ?? 0);
        if (_entries.TryGetValue(id, out Entry entry))
        {
            entry = failedUs >= entry.LastUs ? entry with { LastUs = failedUs, Topic = topic, Example = job } : entry;
            _entries[id] = entry with
            {
                Cause = cause with { Pattern = entry.Cause.Pattern.Merge(cause.Pattern) },
                Count = entry.Count + 1,
                FirstUs = Math.Min(entry.FirstUs, failedUs),
            };
        }
        else if (_entries.Count < causesMax)
        {
            _entries[id] = new Entry(cause, 1, failedUs, failedUs, topic, job);
        }
    }

    /// <param name="reader">Names the examples, or null to omit them.</param>
    public IEnumerable<JobCause> List(JobReader? reader) => _entries.Select(each => new JobCause
    {
        Id = each.Key,
        Queue = queue,
        Text = each.Value.Cause.Pattern.Text,
        Location = each.Value.Cause.Location,
        Count = each.Value.Count,
        FirstFailedAt = ToTime(each.Value.FirstUs),
        LastFailedAt = ToTime(each.Value.LastUs),
        Job = reader?.FindName(each.Value.Topic, each.Value.Example),
        Error = reader is null ? null : each.Value.Example.State!.Value.Details.LastError,
        AsOf = each.Value.LastUs,
    });

    private DateTimeOffset? ToTime(long us) => us > 0 ? clocks.FindDate(new Timestamp(us)).Date : null;

    private readonly record struct Entry(ErrorCause Cause, long Count, long FirstUs, long LastUs, string Topic, FoundJob Example);
}
