using System.Text.Json;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client;

/// <summary>The leader reports what a follower lacks, and the follower reports how fast it receives.</summary>
public sealed class CatchUpStatusTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(14 * MiB, 0, MiB / 2, "14 MiB left at 512 KiB/s, about 28s")]
    [InlineData(2 * MiB, 9, MiB, "29 MiB left at 1.0 MiB/s, about 29s")]
    [InlineData(14 * MiB, 0, 0L, "14 MiB left, but no data is arriving")]
    [InlineData(14 * MiB, 0, 100 * MiB, null)]
    [InlineData(1_000, 0, 0L, null)]
    [InlineData(14 * MiB, 0, null, null)]
    public void A_follower_is_catching_up_if_it_lacks_more_than_a_moment_of_data(
        long lagBytes, long missingEntries, long? rate, string? expected)
    {
        var leader = new NodeStatus
        {
            Node = "n1",
            Role = "leader",
            Term = 1,
            Storage = new StorageStatus { ArchiveBytes = 30 * MiB },
            Peers = JsonSerializer.SerializeToElement(new[] { new { id = "n2", lagBytes = 99 * MiB }, new { id = "n3", lagBytes } }),
        };
        var follower = new NodeStatus
        {
            Node = "n3",
            Role = "follower",
            Term = 1,
            ReceivedBytesPerSecond = rate,
            Storage = new StorageStatus { ArchiveBytes = 2 * MiB, FetchedBytes = MiB, MissingEntries = missingEntries },
        };

        Assert.Equal(expected, CatchUpStatus.Of(follower, leader)?.ToString());
    }

    [Theory]
    [InlineData(1_000, true, false)]
    [InlineData(1_000, false, true)]
    [InlineData(0, true, true)]
    public async Task A_default_wait_continues_while_the_follower_gets_closer(long bytesPerPoll, bool restartsOnProgress, bool timesOut)
    {
        int polls = 0;
        long lagBytes = MiB;
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(
            context,
            $$"""
            {"node":"n1","role":"leader","term":1,"commitIndex":9,"appliedIndex":9,"peers":[{"id":"n2","lagBytes":{{lagBytes -= bytesPerPoll}}}]}
            """));
        await using FakeApiNode follower = await FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(
            context,
            $$"""
            {"node":"n2","role":"follower","term":1,"leader":"n1","appliedIndex":{{(++polls < 20 ? 1 : 9)}},"receivedBytesPerSecond":1000}
            """));
        using var client = new WiberClient([leader.Uri, follower.Uri], new WiberClientOptions { StatusTimeout = TimeSpan.FromSeconds(30) });
        var wait = new ClusterWait(client, _ => { }) { RestartsOnProgress = restartsOnProgress };

        Exception? error = await Record.ExceptionAsync(() => wait.WaitAsync(TimeSpan.FromMilliseconds(500), _ => true, CancellationToken.None));

        Assert.Equal(timesOut ? typeof(TimeoutException) : null, error?.GetType());
    }
}
