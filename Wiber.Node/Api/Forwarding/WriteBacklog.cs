using System.Collections.Concurrent;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Determines how long a leader has held its oldest write that still advances. It samples the log only when a waiting client asks, so
/// small writes cost nothing. Times are in milliseconds.
/// </summary>
internal sealed class WriteBacklog
{
    /// <summary>The least time between two samples. A write that is younger is not a backlog.</summary>
    private const int SampleMs = 200;

    /// <summary>A difference from an older sample does not show that anything advances now.</summary>
    private const int ComparableMs = 5_000;

    /// <summary>A body is arriving if its connection received bytes within this time.</summary>
    private const int ArrivingMs = 500;

    /// <summary>How much younger than its write an entry can appear, because clients ask only after a while.</summary>
    private const int SamplingErrorMs = 2_000;

    private const int SamplesMax = 4_096;

    private readonly ConcurrentDictionary<Upload, byte> _uploads = new();
    private readonly Lock _gate = new();

    /// <summary>The samples whose last entry is not applied yet, oldest first.</summary>
    private readonly List<LogSample> _pending = [];
    private LogSample? _previous;
    private bool _isAdvancing;

    public void Add(Upload upload) => _uploads.TryAdd(upload, 0);

    public void Remove(Upload upload) => _uploads.TryRemove(upload, out _);

    /// <summary>Returns the age of the oldest write and of the oldest log entry: 0 if they complete promptly. Null if nothing advances.</summary>
    public (long Write, long Entry)? FindAges(LogSample log)
    {
        long? logAge = FindLogAge(log);
        long idleMsMax = logAge > 0 ? logAge.Value + SamplingErrorMs : ArrivingMs;
        long? age = _uploads.Select(each => each.Key)
            .Where(upload => log.Time - upload.LastInput() <= idleMsMax && log.Time - upload.Start >= SampleMs)
            .Select(upload => (long?)(log.Time - upload.Start))
            .Append(logAge)
            .Max();
        return age is null ? null : (age.Value, logAge ?? 0);
    }

    private long? FindLogAge(LogSample log)
    {
        lock (_gate)
        {
            // A log shrinks if the node was a follower in between.
            _pending.RemoveAll(each => each.LastIndex <= log.AppliedIndex || each.LastIndex > log.LastIndex);
            if (_previous is null || log.Time - _previous.Time >= SampleMs)
            {
                _isAdvancing = _previous is not null && log.Time - _previous.Time < ComparableMs
                    && (log.AppliedIndex, log.ProgressCount) != (_previous.AppliedIndex, _previous.ProgressCount);
                _previous = log;
                if (log.LastIndex > (_pending.LastOrDefault()?.LastIndex ?? log.AppliedIndex) && _pending.Count < SamplesMax)
                {
                    _pending.Add(log);
                }
            }

            long age = log.Time - (_pending.FirstOrDefault() ?? log).Time;
            return !_isAdvancing ? null : age < SampleMs ? 0 : age;
        }
    }
}

/// <summary>The leader's log at one time. <paramref name="ProgressCount"/> changes while an entry is in transit.</summary>
internal sealed record LogSample(long Time, ulong LastIndex, ulong AppliedIndex, ulong ProgressCount);

/// <summary>A large write in flight. <paramref name="LastInput"/> returns when its connection last received bytes.</summary>
internal sealed record Upload(long Start, Func<long> LastInput);
