using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

public sealed class DuplicateWatchTests
{
    [Theory]
    [InlineData("a", "a", "here", 0, false)]
    [InlineData("a", "b", "here", 2, true)]
    [InlineData(null, null, "there", 2, true)]
    [InlineData("a", "b", "there", 3, false)]
    public void Another_process_replaces_only_a_silent_one(string? open, string? next, string host, int silentSeconds, bool isDuplicate) =>
        Assert.Equal(
            isDuplicate,
            DuplicateWatch.IsDuplicate(HelloOf(next, host), HelloOf(open, "here"), TimeSpan.FromSeconds(silentSeconds), new PeerLiveness()));

    [Theory]
    [InlineData("1", "here", true)]
    [InlineData("3", "here", false)]
    [InlineData("1", "elsewhere", false)]
    public void The_older_process_at_the_configured_address_is_the_original(string process, string host, bool isOriginal) =>
        Assert.Equal(isOriginal, DuplicateWatch.IsOriginal(HelloOf(process, host), HelloOf("2", "there"), new Uri("http://here/")));

    [Fact]
    public void Only_continuous_rejections_end_the_process()
    {
        var clock = new ManualClock();
        var watch = new DuplicateWatch(new PeerLiveness { Time = clock });
        Assert.False(watch.NoteRejected());
        clock.Advance(TimeSpan.FromMinutes(1));
        for (int second = 0; second <= 6; second++)
        {
            Assert.False(watch.NoteRejected());
            clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.True(watch.NoteRejected());
    }

    private static PeerHello HelloOf(string? process, string host) =>
        new("c", 1, new NodeId("n2", 2), new NodeEndpoints(new Uri($"http://{host}/"), null), new NodeId("n1", 1)) { Process = process };
}
