using System.Globalization;
using System.Net.Http.Headers;
using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// The progress that a node reports in its health checks. Times are in <see cref="Clocks.NowMs"/> milliseconds.
/// </summary>
internal sealed class NodeProgress(TimeProvider time)
{
    /// <summary>The leader does not track a smaller upload.</summary>
    private const int UploadBytesMin = 16 * 1024;

    private volatile Report _last = new(0, 0, 0);
    private long _lastRefresh;
    private long _lastTransfer;

    /// <summary>When the node last reported that writes advance, whether or not they are slow.</summary>
    public long LastReport => _last.Time;

    /// <summary>When a long transfer to or from the node last advanced. Other requests may be queued behind it on the link.</summary>
    public long LastTransfer
    {
        get => Volatile.Read(ref _lastTransfer);
        set => Volatile.Write(ref _lastTransfer, value);
    }

    /// <summary>Requests a new report in the background, unless one was requested a moment ago.</summary>
    public void Refresh(LivenessProbe? probe, Uri node)
    {
        long now = time.NowMs();
        if (probe is not null && now - Volatile.Read(ref _lastRefresh) >= Timing.ProgressRefreshMs)
        {
            Volatile.Write(ref _lastRefresh, now);
            _ = probe.RequestProgressAsync(node);
        }
    }

    public void NoteReport(HttpResponseHeaders headers)
    {
        if (RouteHeaders.Read(headers, WiberHeaders.Progress)?.Split(' ') is [var write, var entry]
            && long.TryParse(write, CultureInfo.InvariantCulture, out long writeMs)
            && long.TryParse(entry, CultureInfo.InvariantCulture, out long entryMs))
        {
            _last = new Report(time.NowMs(), writeMs, entryMs);
        }
    }

    /// <summary>
    /// Returns the time of the last report if it can explain a write's wait, or else 0. A leader that holds no write of about that
    /// age does not have this one, whose connection is therefore dead.
    /// </summary>
    /// <param name="quietSince">When the write's own connection last moved.</param>
    /// <param name="bodyBytes">The size of the write. The uploads of other clients cannot explain the wait of a small one.</param>
    public long FindHeld(long quietSince, long bodyBytes)
    {
        Report last = _last;
        long waitedMs = last.Time - quietSince;
        long ageMs = bodyBytes >= UploadBytesMin && waitedMs < Timing.UploadMsMax ? last.WriteAgeMs : last.EntryAgeMs;
        return ageMs > 0 && (waitedMs - Timing.ProgressSlackMs) / 2 <= ageMs ? last.Time : 0;
    }

    private sealed record Report(long Time, long WriteAgeMs, long EntryAgeMs);
}
