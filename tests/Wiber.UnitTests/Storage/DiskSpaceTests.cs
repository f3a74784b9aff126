using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

/// <summary>Goal: the reserve fits the disk and the nodes that share it, and neither segments nor background work take all of it.</summary>
public sealed class DiskSpaceTests : IDisposable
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
        DiskSpace space = Create(totalMiB: 1_200, nodes: 3);
        Assert.Equal(SegmentBytes, space.NextSegmentBytes(SegmentBytes));

        int rounds = 0;
        for (; space.Measure()?.HeadroomBytes > 0; rounds++)
        {
            _volume = _volume!.Value with { FreeBytes = _volume.Value.FreeBytes - (3 * space.NextSegmentBytes(SegmentBytes)) };
        }

        Assert.InRange(_volume!.Value.FreeBytes, 110 * Mebibyte, 120 * Mebibyte);
        Assert.InRange(rounds, 6, 30);
    }

    [Fact]
    public void Background_work_may_use_three_quarters_of_the_reserve()
    {
        DiskSpace space = Create(totalMiB: 1_200, nodes: 3);

        _volume = new Volume(120 * Mebibyte, 1_200 * Mebibyte);
        Assert.Equal(30 * Mebibyte, space.BackgroundBytes);

        _volume = new Volume(29 * Mebibyte, 1_200 * Mebibyte);
        Assert.Equal(0, space.BackgroundBytes);
    }

    [Fact]
    public void A_disk_without_a_reserve_or_without_a_size_limits_nothing()
    {
        DiskSpace off = Create(totalMiB: 1, nodes: 1, reserveBytes: 0);
        Assert.Equal((SegmentBytes, long.MaxValue), (off.NextSegmentBytes(SegmentBytes), off.BackgroundBytes));

        DiskSpace unknown = Create(totalMiB: 1, nodes: 1);
        _volume = null;
        Assert.Equal((SegmentBytes, long.MaxValue), (unknown.NextSegmentBytes(SegmentBytes), unknown.BackgroundBytes));
    }

    [Fact]
    public void A_running_node_keeps_the_ballast_for_its_next_start_and_restores_the_rest_when_there_is_space()
    {
        DiskSpace space = Create(totalMiB: 100, nodes: 1);
        var ballast = new Ballast(_folder);
        space.Maintain();

        _volume = new Volume(Mebibyte, 100 * Mebibyte);
        int steps = Enumerable.Range(0, 100).Count(_ => space.TryReleaseBallast());
        space.Maintain();
        Assert.Equal((6, Ballast.StartBytes, true), (steps, ballast.Bytes, space.IsBallastLow));

        _volume = new Volume(50 * Mebibyte, 100 * Mebibyte);
        space.Maintain();
        Assert.Equal((Ballast.FullBytes, false), (ballast.Bytes, space.IsBallastLow));
    }

    /// <summary>One more neighbor is on another disk.</summary>
    private DiskSpace Create(long totalMiB, int nodes, long? reserveBytes = null)
    {
        _volume = new Volume(totalMiB * Mebibyte, totalMiB * Mebibyte);
        return new DiskSpace(
            _folder,
            () => Enumerable.Repeat("same disk", nodes - 1).Append("other disk"),
            () => reserveBytes,
            folder => folder == "other disk" ? new Volume(1, 1) : _volume);
    }
}
