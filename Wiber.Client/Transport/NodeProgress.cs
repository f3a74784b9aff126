using System.Net.Http.Headers;

namespace Wiber.Client.Transport;

/// <summary>
/// The progress that a node reports in its health checks. Times are in <see cref="Environment.TickCount64"/> milliseconds.
/// </summary>
internal sealed class NodeProgress
{
    /// <summary>Identifies a request as <c>CLIENT-NUMBER</c>.</summary>
    public const string RequestHeader = "Wiber-Request";

    /// <summary>Lists this client's requests at the node as <c>NUMBER=COUNTER</c>. A counter changes when its request advances.</summary>
    private const string RequestsHeader = "Wiber-Requests";

    private const string ReplicationHeader = "Wiber-Progress";
    private const int RefreshMs = 400;

    /// <summary>A difference from an older report does not show that anything advances now.</summary>
    private const int ComparableMs = 5_000;

    private readonly object _sync = new();
    private Dictionary<string, (string Counter, long Changed)>? _requests;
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

    /// <summary>
    /// Returns when the node last reported progress of a request, or 0 if it has not. Returns null if the node cannot tell: behind a
    /// load balancer, the check may reach a follower that never saw the request.
    /// </summary>
    public long? Find(string number)
    {
        lock (_sync)
        {
            return _requests?.GetValueOrDefault(number).Changed;
        }
    }

    public void NoteReport(HttpResponseHeaders headers)
    {
        long now = Environment.TickCount64;
        string? replication = ValueOf(headers, ReplicationHeader);
        string? list = ValueOf(headers, RequestsHeader);
        lock (_sync)
        {
            bool isComparable = now - _lastReport < ComparableMs;
            if (isComparable && replication is not null && _replication is not null && replication != _replication)
            {
                Volatile.Write(ref _lastReplication, now);
            }

            Dictionary<string, (string, long)> requests = [];
            foreach (string entry in list?.Split(',') ?? [])
            {
                if (entry.Split('=') is [var number, var counter])
                {
                    (string? before, long changed) = _requests?.GetValueOrDefault(number) ?? default;
                    requests[number] = (counter, isComparable && before is not null && before != counter ? now : changed);
                }
            }

            (_requests, _replication, _lastReport) = (list is null ? null : requests, replication, now);
        }
    }

    private static string? ValueOf(HttpResponseHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out HeaderStringValues values) ? values.ToString() : null;
}
