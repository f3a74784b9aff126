using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// A circuit breaker for the workers of queues. A broken worker fails at once and is always free, so it would use up the attempts of
/// good jobs. While a worker fails every job and another worker does not, it gets one job after each backoff. The state is not
/// replicated, because a few failures rebuild it on a new leader. Thread-safe.
/// </summary>
internal sealed class FailingWorkers(ConsumerGroups groups, Func<bool> isLeader) : IBackgroundTask
{
    /// <summary>Different jobs that fail in a row. The retries of a few bad jobs are no evidence against a worker.</summary>
    public const int JobsToBackOff = 5;

    /// <summary>Until a peer has succeeded, the cause may be a run of bad jobs while that peer is busy.</summary>
    private const int UnconfirmedBackoffMsMax = 4_000;

    private static readonly RetryBackoff Backoff = new(FirstMs: 1_000, LongestMs: 30_000);

    private readonly Lock _gate = new();

    // By queue and by the member's join. Only the members whose last result was a failure have an entry.
    private readonly Dictionary<string, Dictionary<LogIndex, Streak>> _queues = [];

    public string Name => "failing_workers";

    /// <summary>Records the results of an applied command.</summary>
    public void NoteResults(ExchangeJobs command, long nowMs)
    {
        lock (_gate)
        {
            if (_queues.TryGetValue(command.Group, out Dictionary<LogIndex, Streak>? streaks)
                && command.Results.Any(result => result.Kind is JobResultKind.Acknowledged or JobResultKind.Postponed))
            {
                streaks.Remove(command.JoinedAt);
                foreach (Streak other in streaks.Values)
                {
                    other.HasPeerSucceeded = other.IsFailing;
                }
            }
            else if (command.Failures.Count > 0)
            {
                streaks ??= _queues[command.Group] = [];
                streaks.TryAdd(command.JoinedAt, new Streak(command.Member));
                streaks[command.JoinedAt].Add(command.Failures, nowMs);
            }
        }
    }

    /// <summary>Returns how long a member must wait for a single job, or null if it does not back off.</summary>
    public long? FindBackoffMs(ExchangeJobs command, long nowMs)
    {
        lock (_gate)
        {
            return Find(command.Group, command.JoinedAt) is { IsFailing: true } streak
                && HasPeer(command.Group, command.Member, peer => peer?.IsFailing != true)
                    ? Math.Max(0, streak.DueMs - nowMs)
                    : null;
        }
    }

    /// <summary>Starts the next backoff, after the member has received its single job.</summary>
    public void NoteProbe(ExchangeJobs command, long nowMs)
    {
        lock (_gate)
        {
            Find(command.Group, command.JoinedAt)?.BackOff(nowMs);
        }
    }

    /// <summary>The workers that have continued to fail while another one succeeds, by queue and name.</summary>
    public FailingWorker[] List()
    {
        lock (_gate)
        {
            FailingWorker[] workers =
            [
                .. from queue in _queues
                   from streak in queue.Value.Values
                   where streak.IsConfirmed && HasPeer(queue.Key, streak.Member, peer => peer is null)
                   select new FailingWorker(queue.Key, streak.Member, FindMember(queue.Key, streak.Member)?.Client ?? "", streak.Failures),
            ];
            return [.. workers.OrderBy(each => each.Queue, StringComparer.Ordinal).ThenBy(each => each.Member, StringComparer.Ordinal)];
        }
    }

    /// <summary>Forgets the members that have left, and on a follower all of them.</summary>
    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        bool leads = isLeader();
        lock (_gate)
        {
            foreach ((string queue, Dictionary<LogIndex, Streak> streaks) in _queues)
            {
                foreach ((LogIndex joinedAt, _) in streaks.Where(each => !leads || FindMember(queue, each.Value.Member)?.JoinedAt != each.Key))
                {
                    streaks.Remove(joinedAt);
                }

                if (streaks.Count == 0)
                {
                    _queues.Remove(queue);
                }
            }
        }

        return [];
    }

    private Streak? Find(string queue, LogIndex joinedAt) => _queues.GetValueOrDefault(queue)?.GetValueOrDefault(joinedAt);

    private GroupMember? FindMember(string queue, string name) =>
        groups.Jobs.TryFindJobs(queue, jobs => jobs.FindMember(name), out GroupMember? member) ? member : null;

    /// <summary>Whether a member that could run all jobs of the given one has a streak, or none, that meets a condition.</summary>
    private bool HasPeer(string queue, string name, Func<Streak?, bool> condition) => groups.Jobs.TryFindJobs(
        queue,
        jobs => jobs.FindMember(name) is { } member
            && jobs.Members.Any(peer => peer.Name != name && condition(Find(queue, peer.JoinedAt)) && member.Topics.All(peer.Topics.Contains)),
        out bool hasPeer) && hasPeer;

    private sealed class Streak(string member)
    {
        private readonly HashSet<JobId> _jobs = [];
        private int _backoffs;

        public string Member => member;

        public long Failures { get; private set; }

        public long DueMs { get; private set; }

        public bool IsFailing => _jobs.Count >= JobsToBackOff;

        public bool HasPeerSucceeded { get; set; }

        /// <summary>Whether it failed again after a peer's success, which rules out an outage that has ended.</summary>
        public bool IsConfirmed { get; private set; }

        public void Add(IReadOnlyList<FailedAttempt> failures, long nowMs)
        {
            Failures += failures.Count;
            IsConfirmed = HasPeerSucceeded;
            _jobs.UnionWith(failures.Select(failure => failure.Job).TakeWhile(_ => !IsFailing));
            if (IsFailing && _backoffs == 0)
            {
                BackOff(nowMs);
            }
        }

        public void BackOff(long nowMs) =>
            DueMs = nowMs + Math.Min(Backoff.AfterMs(++_backoffs), IsConfirmed ? Backoff.LongestMs : UnconfirmedBackoffMsMax);
    }
}

/// <summary>A worker that fails every job while another worker of its queue succeeds.</summary>
/// <param name="Queue">The queue.</param>
/// <param name="Member">The member's name.</param>
/// <param name="Client">Its display name, or empty.</param>
/// <param name="Failures">Its failed attempts since its last success.</param>
internal sealed record FailingWorker(string Queue, string Member, string Client, long Failures);
