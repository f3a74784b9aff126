using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Storage;

/// <summary>Goal: the reserve fits the disk and the nodes that share it, and neither segments nor background work take all of it.</summary>
public sealed class SpaceLedgerTests : IDisposable
{
    private const long Mebibyte = 1024 * 1024;
    private const long SegmentBytes = 64 * Mebibyte;

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-space-").FullName;
    private Volume? _volume;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(100_000, 1, null, 256)]
    [InlineData(100_000, 3, null, 768)]
    [InlineData(1_200, 3, null, 120)]
    [InlineData(60, 3, null, 12)]
    [InlineData(1_200, 3, 10, 30)]
    public void The_reserve_covers_every_node_on_the_disk(long totalMiB, int nodes, int? configuredMiB, long expectedMiB) =>
        Assert.Equal(expectedMiB * Mebibyte, Create(totalMiB, nodes, configuredMiB * Mebibyte).Measure()?.ReserveBytes);

    [Fact]
    public void Segments_shrink_so_that_three_nodes_never_allocate_far_into_the_reserve()
    {
        SpaceLedger space = Create(totalMiB: 1_200, nodes: 3);
        Assert.InRange(space.NextSegmentBytes(SegmentBytes), 5 * Mebibyte, 10 * Mebibyte);

        int rounds = 0;
        for (; space.Measure()?.HeadroomBytes > 0; rounds++)
        {
            _volume = _volume!.Value with { FreeBytes = _volume.Value.FreeBytes - (3 * space.NextSegmentBytes(SegmentBytes)) };
        }

        Assert.InRange(_volume!.Value.FreeBytes, 110 * Mebibyte, 120 * Mebibyte);
        Assert.InRange(rounds, 50, 80);
    }

    [Theory]
    [InlineData(1_000, 500, 425)]
    [InlineData(200, 100, 25)]
    [InlineData(100, 0, 25)]
    [InlineData(40, -60, 15)]
    [InlineData(20, -80, 0)]
    public void The_log_and_rewrites_never_get_the_same_bytes(long freeMiB, long logMiB, long rewriteMiB)
    {
        SpaceLedger space = Create(totalMiB: 1_000, nodes: 1);
        _volume = new Volume(freeMiB * Mebibyte, 1_000 * Mebibyte);

        Assert.Equal(logMiB * Mebibyte, space.GrantToLog(space.Measure()!.Value));
        using (space.Reserve(SpacePurpose.Rewrite, rewriteMiB * Mebibyte))
        {
            Assert.Null(space.TryReserve(SpacePurpose.Rewrite, 1));
        }

        Assert.Equal(rewriteMiB * Mebibyte, space.Available(SpacePurpose.Rewrite));
    }

    [Theory]
    [InlineData(false, 50, 1, false)]
    [InlineData(true, 50, 20_000, true)]
    [InlineData(true, 25, 1_000, false)]
    [InlineData(true, 0, 1_000, false)]
    [InlineData(true, 25, 1, true)]
    [InlineData(true, 0, 1, true)]
    public void The_log_gets_more_of_the_reserve_only_to_complete_a_majority(bool isNeeded, long freeMiB, long writeKiB, bool isGranted)
    {
        SpaceLedger space = Create(totalMiB: 1_000, nodes: 1);
        _volume = new Volume(freeMiB * Mebibyte, 1_000 * Mebibyte);
        space.CompletesMajority = isNeeded;

        Assert.Equal(isGranted, Record.Exception(() => space.ReserveForLog(writeKiB * 1024, writeKiB * 1024)?.Dispose()) is null);
    }

    [Fact]
    public void A_grant_to_the_log_counts_until_it_expires()
    {
        SpaceLedger space = Create(totalMiB: 1_000, nodes: 1);
        space.GrantToLog(space.Measure()!.Value);
        _volume = new Volume(600 * Mebibyte, 1_000 * Mebibyte);

        space.ExpireGrants();
        space.GrantToLog(space.Measure()!.Value);
        Assert.Equal(25 * Mebibyte, space.Available(SpacePurpose.Rewrite));

        space.ExpireGrants();
        Assert.Equal(225 * Mebibyte, space.Available(SpacePurpose.Rewrite));
    }

    [Fact]
    public void A_disk_without_a_reserve_or_without_a_size_limits_nothing()
    {
        SpaceLedger off = Create(totalMiB: 1, nodes: 1, reserveBytes: 0);
        Assert.Equal((SegmentBytes, long.MaxValue), (off.NextSegmentBytes(SegmentBytes), off.Available(SpacePurpose.Rewrite)));

        SpaceLedger unknown = Create(totalMiB: 1, nodes: 1);
        _volume = null;
        Assert.Equal((SegmentBytes, long.MaxValue), (unknown.NextSegmentBytes(SegmentBytes), unknown.Available(SpacePurpose.Rewrite)));
    }

    [Fact]
    public void A_running_node_keeps_the_ballast_for_its_next_start_and_restores_the_rest_when_there_is_space()
    {
        SpaceLedger space = Create(totalMiB: 100, nodes: 1);
        var ballast = new Ballast(new PhysicalDisk(_folder), StorageLayout.Spare);
        space.Maintain();

        _volume = new Volume(Mebibyte, 100 * Mebibyte);
        int attempts = 0;
        Assert.Throws<DiskFullException>(() => space.WriteMetadata(1, bytes => space.Reserve(SpacePurpose.Replicate, bytes)));
        Assert.Throws<DiskFullException>(() => space.WriteMetadata<int, int>(0, _ => throw new DiskFullException($"{++attempts}")));
        space.Maintain();
        Assert.Equal((7, Mebibyte, true), (attempts, ballast.Bytes, space.IsBallastLow));

        _volume = new Volume(50 * Mebibyte, 100 * Mebibyte);
        space.Maintain();
        Assert.Equal((4 * Mebibyte, false), (ballast.Bytes, space.IsBallastLow));
    }

    /// <summary>One more neighbor is on another disk.</summary>
    private SpaceLedger Create(long totalMiB, int nodes, long? reserveBytes = null)
    {
        _volume = new Volume(totalMiB * Mebibyte, totalMiB * Mebibyte);
        return new SpaceLedger(() => _volume, () => reserveBytes, new PhysicalDisk(_folder))
        {
            MeasureNeighbors = () => Enumerable.Repeat(_volume, nodes - 1).Append(new Volume(1, 1)),
        };
    }
}
