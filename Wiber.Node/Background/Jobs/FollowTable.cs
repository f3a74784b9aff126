using Wiber.Client.Api.Groups;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// The jobs that clients follow on this leader, with their latest lines. Heartbeats tell the workers which lines to send. Nothing is
/// written to the log. Thread-safe.
/// </summary>
internal sealed class FollowTable : IBackgroundTask
{
    /// <summary>About 64 MB.</summary>
    public const int JobsMax = 256;

    public const int JobsPerQueueMax = 64;

    /// <summary>A job without a request is dropped after this many rounds of a second.</summary>
    private const int RoundsMax = 15;

    private const int SignalCount = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Queue, JobId Job), Entry> _entries = [];

    /// <summary>Queues share them by the hash of their name. They have no timer, so they are not disposed.</summary>
    private readonly CancellationTokenSource?[] _signals = new CancellationTokenSource?[SignalCount];

    private int _round;

    public string Name => "follow_expiry";

    /// <summary>Notes a request, which must then <see cref="Exit"/>. Returns false if too many other jobs have requests.</summary>
    public bool TryEnter(string queue, string topic, JobId job)
    {
        lock (_gate)
        {
            if (Open(queue, topic, job) is not { } entry)
            {
                return false;
            }

            entry.Requests++;
            if (entry.Watch == 0)
            {
                // Within the range of exact JSON numbers.
                entry.Watch = (long)(RandomNumber.Next() >> 12) + 1;
                _ = SignalOf(queue)?.CancelAsync();
                SignalOf(queue) = null;
            }

            return true;
        }
    }

    public void Exit(string queue, JobId job)
    {
        lock (_gate)
        {
            Entry entry = _entries[(queue, job)];
            (entry.Requests, entry.Round) = (entry.Requests - 1, _round);
        }
    }

    /// <summary>
    /// Ignores lines that continue those of another watch, because their worker will send all again. It adds the last lines of an
    /// attempt even without a follower, which may still be looking for this leader.
    /// </summary>
    public void Add(string queue, JobId job, PrintedLines lines)
    {
        lock (_gate)
        {
            Entry? entry = lines.Watch is null ? Open(queue, lines.Job.Topic, job) : _entries.GetValueOrDefault((queue, job));
            if (entry is not null && entry.Watch == (lines.Watch ?? entry.Watch))
            {
                entry.Tail = entry.Tail.Add(lines);
            }
        }
    }

    public JobTail FindTail(string queue, JobId job)
    {
        lock (_gate)
        {
            return _entries.GetValueOrDefault((queue, job))?.Tail ?? JobTail.Empty;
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
            foreach (((string, JobId) key, Entry entry) in _entries)
            {
                if (entry.Requests == 0 && _round - entry.Round > RoundsMax)
                {
                    _entries.Remove(key);
                }
            }
        }

        return [];
    }

    private ref CancellationTokenSource? SignalOf(string queue) => ref _signals[(uint)queue.GetHashCode(StringComparison.Ordinal) % SignalCount];

    private IEnumerable<Entry> ListFollowed(string queue, GroupMember member) =>
        _entries.Values.Where(entry => entry.Watch != 0 && entry.Queue == queue && member.Topics.Contains(entry.Topic));

    /// <summary>At a limit, the job that has had no request for the longest time is dropped.</summary>
    private Entry? Open(string queue, string topic, JobId job)
    {
        if (_entries.TryGetValue((queue, job), out Entry? known))
        {
            return known;
        }

        bool isQueueFull = _entries.Values.Count(entry => entry.Queue == queue) >= JobsPerQueueMax;
        if (isQueueFull || _entries.Count >= JobsMax)
        {
            if (_entries.Values.Where(entry => entry.Requests == 0 && (!isQueueFull || entry.Queue == queue)).MinBy(entry => entry.Round)
                is not { } idle)
            {
                return null;
            }

            _entries.Remove((idle.Queue, idle.Job));
        }

        return _entries[(queue, job)] = new Entry(queue, topic, job) { Round = _round };
    }

    private sealed class Entry(string queue, string topic, JobId job)
    {
        public string Queue => queue;

        public string Topic => topic;

        public JobId Job => job;

        /// <summary>The <see cref="FollowedJob.Watch"/>, or 0 before the first request.</summary>
        public long Watch { get; set; }

        public int Requests { get; set; }

        public int Round { get; set; }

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
            return new FollowedJob
            {
                Job = new JobRange { Topic = topic, TopicNumber = job.Partition.Topic, Partition = job.Partition.Partition, Offset = job.Offset },
                Watch = Watch,
            };
        }
    }
}
