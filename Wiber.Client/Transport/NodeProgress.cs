using System.Net.Http.Headers;

namespace Wiber.Client.Transport;

/// <summary>
/// The progress that a node reports in its health checks. Times are in <see cref="Environment.TickCount64"/> milliseconds.
/// </summary>
internal sealed class NodeProgress
{
    private const string ReplicationHeader = "Wiber-Progress";
    private const int RefreshMs = 400;

    /// <summary>A difference from an older report does not show that anything advances now.</summary>
    private const int ComparableMs = 5_000;

    private readonly object _sync = new();
    private string? _replication;
    private long _lastReport;
    private long _lastRefresh;
    private long _lastReplication;
    private long _lastTransfer;

    public long LastReplication => Volatile.Read(ref _lastReplication);

    /// <summary>When a long transfer to or from the node last advanced. Other requests may be queued behind it on the link.</summary>
    public long LastTransfer
    {
        get => Volatile.Read(ref _lastTransfer);
        set => Volatile.Write(ref _lastTransfer, value);
    }

    /// <summary>Requests a new report in the background, unless one was requested a moment ago.</summary>
    public void Refresh(LivenessProbe? probe, Uri node)
    {
        long now = Environment.TickCount64;
        if (probe is not null && now - Volatile.Read(ref _lastRefresh) >= RefreshMs)
        {
            Volatile.Write(ref _lastRefresh, now);
            _ = probe.CheckAsync(node);
        }
    }

    public void NoteReport(HttpResponseHeaders headers)
    {
        long now = Environment.TickCount64;
        string? replication = headers.NonValidated.TryGetValues(ReplicationHeader, out HeaderStringValues values)
            ? values.ToString()
            : null;
        lock (_sync)
        {
            bool isComparable = now - _lastReport < ComparableMs;
            if (isComparable && replication is not null && _replication is not null && replication != _replication)
            {
                Volatile.Write(ref _lastReplication, now);
            }

            (_replication, _lastReport) = (replication, now);
        }
    }
}
