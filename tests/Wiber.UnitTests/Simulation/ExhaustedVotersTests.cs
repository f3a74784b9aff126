using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;

namespace Wiber.UnitTests.Simulation;

/// <summary>The voter n3 has reported an exhausted disk at time 0.</summary>
public sealed class ExhaustedVotersTests
{
    private static readonly NodeId N1 = new("n1");
    private static readonly NodeId N3 = new("n3");
    private static readonly PeerDisk Free = new() { Node = "any" };

    private readonly ExhaustedVoters _voters = new();

    public ExhaustedVotersTests() => _voters.NotePoll(N3, Free with { IsExhausted = true }, isLow: false, nowMs: 0);

    [Fact]
    public void Neither_a_failed_poll_nor_another_voter_revokes_the_report()
    {
        Assert.True(Poll(N3, null, nowMs: 1));
        Assert.True(Poll(N1, Free, nowMs: 2));
        Assert.False(Poll(N3, Free, nowMs: 3));
    }

    [Fact]
    public void The_report_expires() => Assert.False(Poll(N3, null, DiskReports.LifetimeMs + 1));

    [Fact]
    public void A_restart_drops_the_report()
    {
        _voters.NoteRestart();

        Assert.False(Poll(N3, null, nowMs: 1));
    }

    [Fact]
    public void The_excuse_ends_with_the_shortage_of_the_node()
    {
        Assert.True(Poll(N3, Free, nowMs: 1, isLow: true));
        Assert.False(Poll(N3, Free, nowMs: 2));
        Assert.False(Poll(N3, Free, nowMs: 3, isLow: true));
    }

    private bool Poll(NodeId voter, PeerDisk? report, long nowMs, bool isLow = false)
    {
        _voters.NotePoll(voter, report, isLow, nowMs);
        return _voters.ExcusesExhaustion;
    }
}
