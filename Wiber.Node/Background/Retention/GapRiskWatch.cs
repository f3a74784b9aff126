using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Retention;

/// <summary>Finds the groups that lose unfinished messages once the <see cref="ExpiryClock"/> counts a recent gap.</summary>
internal sealed class GapRiskWatch(MessageBroker broker, ExpiryClock clock, Func<long> logAgeMs, Func<LogIndex> sealedThrough)
    : IBackgroundTask
{
    private volatile GroupRisk[] _groups = [];

    public string Name => "gap_risks";

    /// <summary>The result of the last round, largest first. Any thread can read it.</summary>
    public IReadOnlyList<GroupRisk> Groups => _groups;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _groups = clock.Read().GapsUs == 0 ? [] : broker.FindRisks(FindPostponed, logAgeMs(), sealedThrough());
        return [];
    }

    private PostponedRange? FindPostponed(long ageMs) => ageMs > 0 && clock.Read(ageMs) is { TimeUs: { } nowUs, GapsUs: > 0 and var gapsUs }
        ? new PostponedRange(ToExpired(nowUs - (ageMs * 1_000)), ToExpired(nowUs + gapsUs - (ageMs * 1_000)))
        : null;

    private Timestamp ToExpired(long us) => new(broker.Rewinds.ToExpired(us));
}
