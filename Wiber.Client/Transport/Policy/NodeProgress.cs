using System.Globalization;

namespace Wiber.Client.Transport.Policy;

/// <summary>The progress of a node that can explain the wait of any request to it.</summary>
internal sealed class NodeProgress
{
    /// <summary>The leader does not track a smaller upload.</summary>
    private const int UploadBytesMin = 16 * 1024;

    private long _writeAgeMs;
    private long _entryAgeMs;

    /// <summary>When the node last reported that writes advance, whether or not they are slow.</summary>
    public long LastReport { get; private set; } = Timing.Never;

    /// <summary>When a long transfer to or from the node last advanced. Other requests share the link with it.</summary>
    public long LastTransfer { get; set; } = Timing.Never;

    public void NoteReport(string? header, long now)
    {
        if (header?.Split(' ') is [var write, var entry]
            && long.TryParse(write, CultureInfo.InvariantCulture, out long writeMs)
            && long.TryParse(entry, CultureInfo.InvariantCulture, out long entryMs))
        {
            (LastReport, _writeAgeMs, _entryAgeMs) = (now, writeMs, entryMs);
        }
    }

    /// <summary>
    /// Returns the time of the last report if it can explain a write's wait. A leader that holds no write of about that age does
    /// not have this one, whose connection is therefore dead.
    /// </summary>
    /// <param name="quietSince">When the write's own connection last moved.</param>
    /// <param name="bodyBytes">The size of the write. The uploads of other clients cannot explain the wait of a small one.</param>
    public long FindHeld(long quietSince, long bodyBytes)
    {
        long waitedMs = LastReport - quietSince;
        long ageMs = bodyBytes >= UploadBytesMin && waitedMs < Timing.BackpressureMsMax ? _writeAgeMs : _entryAgeMs;
        return ageMs > 0 && (waitedMs - Timing.ReportSlackMs) / 2 <= ageMs ? LastReport : Timing.Never;
    }
}
