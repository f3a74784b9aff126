using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>Queues that are far larger than the budget of an entry, which <see cref="EntryBudget"/> enforces.</summary>
public sealed class LargeQueueTests : IDisposable
{
    private const int Jobs = 400;

    private readonly JobBench _bench = new(rowsPerEntry: 2);

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(Jobs, true)]
    public void Emptying_a_queue_expires_every_job(int jobsPerDelayedJob, bool isScanned)
    {
        _bench.Start("first");
        for (int i = 1; i < Jobs; i++)
        {
            _bench.Start($"{i}", delayMs: i % jobsPerDelayedJob == 0 ? 60_000 : null);
        }

        if (isScanned)
        {
            _bench.LeaseAll();
            _bench.Node.Apply(new LeaveGroup(ModelWorld.Queue, "w", LogIndex.Zero, LeaveReason.Left));
        }

        _bench.Node.Empty(_bench.Topic);
        _bench.Maintain();

        Assert.Equal((0, Jobs), (_bench.Counts.Waiting, _bench.Counts.Totals.Expired));
    }

    [Fact]
    public void A_replayed_follow_up_waits_for_the_members_that_are_updated_last()
    {
        _bench.Start("night");
        _bench.Start("summary", parent: "night", waits: true);
        string[] rows = [.. Enumerable.Range(0, Jobs).Select(i => $"{i}")];
        Array.ForEach(rows, row => _bench.Start(row, parent: "night"));
        RunRows("night ");
        _bench.Acknowledge("night");
        Assert.Equal("summary", _bench.LeaseAll());
        _bench.Acknowledge("summary");

        _bench.Reset(offset: 1);

        // The summary is scanned while the run still counts most rows as done.
        _bench.Scan(count: 1);
        RunRows("");
        Assert.Equal("summary", _bench.LeaseAll());
        Assert.Equal(new RunCounts(0, Jobs + 1, 0, 0), _bench.FindAwaited("summary"));

        void RunRows(string others)
        {
            Assert.True(_bench.Find("summary").State is { IsHeld: true });
            Assert.Equal(others + string.Join(' ', rows), _bench.LeaseAll());
            _bench.Acknowledge(rows);
        }
    }

    [Fact]
    public void A_reset_skips_all_parents_and_releases_all_their_follow_ups()
    {
        for (int i = 0; i < Jobs / 2; i++)
        {
            _bench.Start($"parent {i}");
            _bench.Start($"summary{i}", parent: $"parent {i}", waits: true);
        }

        _bench.Reset(offset: Jobs, skips: true);

        Assert.Equal(Enumerable.Range(0, Jobs / 2).Select(i => $"summary{i}"), _bench.LeaseAll().Split(' '));
    }
}
