namespace Wiber.Node.Broker.Groups;

/// <summary>
/// The groups that lost unfinished messages to a trim in the last 24 hours, for the node's log and status. Only
/// <see cref="Groups.State.ConsumerGroup.ExpiredCount"/> is replicated and stored. Thread-safe.
/// </summary>
internal sealed class OvertakenGroups
{
    private const int CountMax = 1_000;
    private const long ReportIntervalMs = 60_000;
    private const long KeptMs = 24 * 60 * 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Topic), (long Unreported, long? ReportedMs)> _losses = [];

    public void Add(string group, string topic, long count)
    {
        lock (_gate)
        {
            if (_losses.TryGetValue((group, topic), out (long Unreported, long? ReportedMs) loss) || _losses.Count < CountMax)
            {
                _losses[(group, topic)] = (loss.Unreported + count, loss.ReportedMs);
            }
        }
    }

    public string[] ListNames()
    {
        lock (_gate)
        {
            return [.. _losses.Keys.Select(key => key.Group).Distinct().Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>Returns the new losses, at most once a minute for each group and topic, and forgets old ones.</summary>
    public List<(string Group, string Topic, long Count)> TakeUnreported(long nowMs)
    {
        lock (_gate)
        {
            List<(string, string, long)> due = [];
            foreach (((string Group, string Topic) key, (long unreported, long? reportedMs)) in _losses.ToArray())
            {
                if (unreported > 0 && nowMs - reportedMs is null or >= ReportIntervalMs)
                {
                    due.Add((key.Group, key.Topic, unreported));
                    _losses[key] = (0, nowMs);
                }
                else if (nowMs - reportedMs >= KeptMs)
                {
                    _losses.Remove(key);
                }
            }

            return due;
        }
    }
}
