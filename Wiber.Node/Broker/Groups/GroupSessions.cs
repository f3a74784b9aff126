using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>
/// Sees which members of groups are alive. Heartbeats are not replicated: only the leader hears them, and only what follows from
/// silence goes into the log. A member expires after its session timeout under one leader, or after twice that under successive
/// leaders; see <see cref="ReportSilence"/>. Time without a leader, or with a stalled one, does not count.
/// Thread-safe.
/// </summary>
/// <param name="groups">The groups.</param>
/// <param name="nowMs">A clock that does not go back.</param>
/// <param name="pauseMsMax">
/// How much time may pass from one look to the next; more means that this process stood still and could not hear anybody.
/// </param>
internal sealed class GroupSessions(ConsumerGroups groups, Func<long> nowMs, long pauseMsMax)
{
    /// <summary>Members that one look gives up; the rest is found by the next one.</summary>
    private const int ExpiredMax = ReportSilence.MembersMax;

    /// <summary>The time between two looks while there are members.</summary>
    public const int LookIntervalMs = 250;

    private const int ReportIntervalMs = 1_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Member), MemberSession> _sessions = [];
    private readonly HashSet<(string Group, string Member)> _heard = [];
    private Term? _term;
    private long _lookedMs;
    private long _reportDueMs;

    /// <summary>Members that are watched.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _sessions.Count;
            }
        }
    }

    /// <summary>Records a heartbeat, even one that arrives before the first look of a term.</summary>
    public void NoteHeard(string group, string member)
    {
        lock (_gate)
        {
            if (_sessions.TryGetValue((group, member), out MemberSession? session))
            {
                session.HeardMs = nowMs();
            }

            if (_heard.Count < GroupLimits.MembersMax)
            {
                _heard.Add((group, member));
            }
        }
    }

    /// <summary>This node does not lead: it hears nobody.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _term = null;
            _sessions.Clear();
        }
    }

    /// <summary>Looks at all members; to be called every now and then on the leader.</summary>
    /// <param name="term">The term in which this node leads.</param>
    /// <returns>What to propose: the members that are to go.</returns>
    public IReadOnlyList<LeaveGroup> FindExpired(Term term)
    {
        IReadOnlyList<SessionMember> members = groups.ListSessions();
        lock (_gate)
        {
            long now = nowMs();
            if (_term != term)
            {
                BeginTerm(members, now);
            }
            else if (now - _lookedMs > pauseMsMax)
            {
                LeaveOut(now - _lookedMs, now);
            }

            _term = term;
            _lookedMs = now;
            ForgetGone(members);
            var expired = new List<LeaveGroup>();
            foreach (SessionMember member in members)
            {
                // A failover can interrupt a leave that takes several entries. Only silence counts the rest as a crash.
                LeaveReason reason = IsExpired(member, now) ? LeaveReason.Expired : LeaveReason.Left;
                if ((reason == LeaveReason.Expired || member.IsLeaving) && expired.Count < ExpiredMax)
                {
                    expired.Add(new LeaveGroup(member.Group, member.Member, member.JoinedAt, reason));
                }
            }

            _heard.Clear();
            return expired;
        }
    }

    /// <summary>The report to propose after a look; null if the last one is still accurate enough.</summary>
    public ReportSilence? TakeReport()
    {
        lock (_gate)
        {
            (LogIndex JoinedAt, long SilentMs)[] silent =
            [
                .. _sessions.Values.Where(session => session.InheritedMs is not null)
                    .Select(session => (session.JoinedAt, SilentMs: session.InheritedMs!.Value + Math.Max(0, _lookedMs - session.HeardMs)))
                    .Concat(groups.ClassicSilence ?? groups.Silence.Where(each => ReportSilence.IsClassic(each.JoinedAt)))
                    .OrderByDescending(each => each.SilentMs)
                    .Take(ExpiredMax),
            ];
            if (_term is null
                || (silent.Length == groups.Silence.Count && (_lookedMs < _reportDueMs || groups.Silence.SequenceEqual(silent))))
            {
                return null;
            }

            _reportDueMs = _lookedMs + ReportIntervalMs;
            return new ReportSilence(silent);
        }
    }

    private void BeginTerm(IReadOnlyList<SessionMember> members, long now)
    {
        _sessions.Clear();
        _reportDueMs = now;
        ILookup<LogIndex, long> reported = groups.Silence.ToLookup(each => each.JoinedAt, each => each.SilentMs);
        foreach (SessionMember member in members)
        {
            // The first look stands for one interval, or terms shorter than that would never add up.
            _sessions[(member.Group, member.Member)] =
                new MemberSession(member.JoinedAt, now) { InheritedMs = reported[member.JoinedAt].FirstOrDefault() + LookIntervalMs };
        }
    }

    private bool IsExpired(SessionMember member, long now)
    {
        var key = (member.Group, member.Member);
        if (!_sessions.TryGetValue(key, out MemberSession? session) || session.JoinedAt != member.JoinedAt)
        {
            session = new MemberSession(member.JoinedAt, now);
            _sessions[key] = session;
        }

        if (session.InheritedMs is not null && _heard.Contains(key))
        {
            session.InheritedMs = null;
        }

        // A member that sends heartbeats keeps a revoked partition until its message in flight has finished, however long that takes.
        long silentMs = now - session.HeardMs;
        return silentMs > member.SessionTimeoutMs || silentMs + session.InheritedMs > 2L * member.SessionTimeoutMs;
    }

    private void LeaveOut(long pauseMs, long now)
    {
        foreach (MemberSession session in _sessions.Values)
        {
            session.LeaveOut(pauseMs, now);
        }
    }

    private void ForgetGone(IReadOnlyList<SessionMember> members)
    {
        HashSet<(string Group, string Member)> there = [.. members.Select(member => (member.Group, member.Member))];
        foreach ((string Group, string Member) gone in _sessions.Keys.Where(key => !there.Contains(key)).ToArray())
        {
            _sessions.Remove(gone);
        }
    }
}

/// <summary>What the leader noted of a member.</summary>
/// <param name="joinedAt">Which member of its name it is.</param>
/// <param name="heardMs">When it was first seen.</param>
internal sealed class MemberSession(LogIndex joinedAt, long heardMs)
{
    public LogIndex JoinedAt { get; } = joinedAt;

    /// <summary>When it was last heard of.</summary>
    public long HeardMs { get; set; } = heardMs;

    /// <summary>How long earlier leaders waited for it; null once it has joined or sent a heartbeat in this term.</summary>
    public long? InheritedMs { get; set; }

    /// <summary>Time in which the leader itself stood still does not count.</summary>
    public void LeaveOut(long pauseMs, long nowMs)
    {
        // It may have been heard since.
        HeardMs = Math.Min(nowMs, HeardMs + pauseMs);
    }
}

/// <summary>A member, as far as the leader needs to know it to see that it is alive.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Member">The member's name.</param>
/// <param name="JoinedAt">Which member of that name.</param>
/// <param name="SessionTimeoutMs">How long it may be silent.</param>
/// <param name="IsLeaving">Whether its session has ended, but some of its jobs are not returned yet.</param>
internal readonly record struct SessionMember(string Group, string Member, LogIndex JoinedAt, int SessionTimeoutMs, bool IsLeaving)
{
    /// <summary>All members of all groups, by group and name.</summary>
    public static IReadOnlyList<SessionMember> List(GroupTable table)
    {
        var members = new List<SessionMember>(table.MemberCount);
        foreach (ConsumerGroup group in table.Active.OrderBy(group => group.Name, StringComparer.Ordinal))
        {
            members.AddRange(group.Members.Values
                .OrderBy(member => member.Name, StringComparer.Ordinal)
                .Select(member => new SessionMember(group.Name, member.Name, member.JoinedAt, member.SessionTimeoutMs, member.IsLeaving)));
        }

        return members;
    }
}
