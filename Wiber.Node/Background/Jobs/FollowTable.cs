using Wiber.Node.Broker.Model;

namespace Wiber.Node.Background.Jobs;

/// <summary>A followed job. It includes the topic's name, because rights apply to that name, while a client can send any number.</summary>
internal readonly record struct FollowKey(string Queue, string Topic, JobId Job);

/// <summary>
/// The jobs that clients follow on this leader, with their latest lines. Heartbeats tell the workers which lines to send. Nothing is
/// written to the log. Thread-safe.
/// </summary>
internal sealed class FollowTable : IBackgroundTask
{
    /// <summary>About 64 MB.</summary>
    public const int JobsMax = 256;

    public const int JobsPerQueueMax = 64;

    /// <summary>Requests without a token have only the other limits.</summary>
    public const int JobsPerTokenMax = 32;

    /// <summary>A claim without a request is released after this many rounds of a second.</summary>
    private const int RoundsMax = 15;

    private const int SignalCount = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<FollowKey, Entry> _entries = [];

    /// <summary>Queues share them by the hash of their name. They have no timer, so they are not disposed.</summary>
    private readonly CancellationTokenSource?[] _signals = new CancellationTokenSource?[SignalCount];

    private int _round;

    public string Name => "follow_expiry";

    /// <summary>Notes a request, which must then <see cref="Exit"/>. Returns false at a limit.</summary>
    public bool TryEnter(FollowKey key, string? token)
    {
        lock (_gate)
        {
            if (Open(key, token ?? "") is not { } entry)
            {
                return false;
            }

            entry.Claims[token ?? ""].Requests++;
            if (entry.Watch == 0)
            {
                // Within the range of exact JSON numbers.
                entry.Watch = (long)(RandomNumber.Next() >> 12) + 1;
                _ = SignalOf(key.Queue)?.CancelAsync();
                SignalOf(key.Queue) = null;
            }

            return true;
        }
    }

    public void Exit(FollowKey key, string? token)
    {
        lock (_gate)
        {
            Claim claim = _entries[key].Claims[token ?? ""];
            (claim.Requests, claim.Round) = (claim.Requests - 1, _round);
        }
    }

    /// <summary>
    /// Ignores lines that continue those of another watch, because their worker will send all again. It adds the last lines of an
    /// attempt even without a follower, which may still be looking for this leader.
    /// </summary>
    public void Add(FollowKey key, string? token, PrintedLines lines)
    {
        lock (_gate)
        {
            Entry? entry = _entries.GetValueOrDefault(key) ?? (lines.Watch is null ? Open(key, token ?? "") : null);
            if (entry is not null && entry.Watch == (lines.Watch ?? entry.Watch))
            {
                entry.Tail = entry.Tail.Add(lines);
            }
        }
    }

    public JobTail FindTail(FollowKey key)
    {
        lock (_gate)
        {
            return _entries.GetValueOrDefault(key)?.Tail ?? JobTail.Empty;
        }
    }

    /// <summary>Lists the followed jobs in a member's topics for its heartbeat, or returns null if there are none.</summary>
    public FollowedJob[]? Announce(string queue, GroupMember member)
    {
        lock (_gate)
        {
            FollowedJob[] followed = [.. ListFollowed(queue, member).Select(entry => entry.Announce(member.Name))];
            return followed.Length > 0 ? followed : null;
        }
    }

    /// <summary>Returns a token that is canceled when <see cref="Announce"/> may have a new job for a member.</summary>
    public CancellationToken WatchQueue(string queue, GroupMember member)
    {
        lock (_gate)
        {
            return ListFollowed(queue, member).Any(entry => !entry.Notified.Contains(member.Name))
                ? new CancellationToken(canceled: true)
                : (SignalOf(queue) ??= new CancellationTokenSource()).Token;
        }
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        lock (_gate)
        {
            _round++;
            foreach (Entry entry in _entries.Values)
            {
                foreach ((string token, Claim claim) in entry.Claims)
                {
                    if (claim.Requests == 0 && _round - claim.Round > RoundsMax)
                    {
                        Release(entry, token);
                    }
                }
            }
        }

        return [];
    }

    private ref CancellationTokenSource? SignalOf(string queue) => ref _signals[(uint)queue.GetHashCode(StringComparison.Ordinal) % SignalCount];

    private IEnumerable<Entry> ListFollowed(string queue, GroupMember member) =>
        _entries.Values.Where(entry => entry.Watch != 0 && entry.Key.Queue == queue && member.Topics.Contains(entry.Key.Topic));

    /// <summary>Charges a job to a token. At a limit, only that token's idle claims are released, oldest first.</summary>
    private Entry? Open(FollowKey key, string token)
    {
        Entry? entry = _entries.GetValueOrDefault(key);
        while (entry?.Claims.ContainsKey(token) != true)
        {
            Entry[] own = [.. _entries.Values.Where(each => each.Claims.ContainsKey(token))];
            bool isQueueFull = entry is null && _entries.Keys.Count(each => each.Queue == key.Queue) >= JobsPerQueueMax;
            if (!isQueueFull && (entry is not null || _entries.Count < JobsMax) && (token.Length == 0 || own.Length < JobsPerTokenMax))
            {
                entry = _entries[key] = entry ?? new Entry(key);
                entry.Claims.Add(token, new Claim { Round = _round });
            }
            else if (own.Where(each => each.Claims[token].Requests == 0 && (!isQueueFull || each.Key.Queue == key.Queue))
                .MinBy(each => each.Claims[token].Round) is { } idle)
            {
                Release(idle, token);
            }
            else
            {
                return null;
            }
        }

        return entry;
    }

    private void Release(Entry entry, string token)
    {
        entry.Claims.Remove(token);
        if (entry.Claims.Count == 0)
        {
            _entries.Remove(entry.Key);
        }
    }

    private sealed class Claim
    {
        public int Requests { get; set; }

        public int Round { get; set; }
    }

    private sealed class Entry(FollowKey key)
    {
        public FollowKey Key => key;

        /// <summary>The <see cref="FollowedJob.Watch"/>, or 0 before the first request.</summary>
        public long Watch { get; set; }

        /// <summary>By token name. The entry is removed with its last claim.</summary>
        public Dictionary<string, Claim> Claims { get; } = new(StringComparer.Ordinal);

        public JobTail Tail { get; set; } = JobTail.Empty;

        public HashSet<string> Notified { get; } = new(StringComparer.Ordinal);

        public FollowedJob Announce(string member)
        {
            // Members that have left would accumulate. The others only get one early response.
            if (Notified.Count > 2 * GroupLimits.MembersPerGroup)
            {
                Notified.Clear();
            }

            Notified.Add(member);
            (_, string topic, JobId job) = key;
            return new FollowedJob
            {
                Job = new JobRange { Topic = topic, TopicNumber = job.Partition.Topic, Partition = job.Partition.Partition, Offset = job.Offset },
                Watch = Watch,
            };
        }
    }
}
