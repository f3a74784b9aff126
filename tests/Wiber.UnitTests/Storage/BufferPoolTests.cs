using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

public sealed class BufferPoolTests
{
    private const int MiB = 1 << 20;

    private readonly BufferPool _pool = new(2 * MiB);

    [Fact]
    public void A_full_pool_drops_its_oldest_buffer()
    {
        byte[][] buffers = [_pool.Rent(MiB), _pool.Rent(MiB), _pool.Rent(MiB)];
        Array.ForEach(buffers, _pool.Return);

        Assert.Same(buffers[2], _pool.Rent(MiB));
        Assert.Same(buffers[1], _pool.Rent(MiB));
        Assert.Equal(-1, Array.IndexOf(buffers, _pool.Rent(MiB)));
    }

    [Fact]
    public void Only_an_unused_buffer_expires()
    {
        (byte[] unused, byte[] used) = (_pool.Rent(MiB), _pool.Rent(MiB));
        _pool.Return(unused);
        _pool.Return(used);
        _pool.Expire();
        _pool.Borrow(MiB).Dispose();
        _pool.Expire();

        Assert.Same(used, _pool.Rent(MiB));
        Assert.NotSame(unused, _pool.Rent(MiB));
    }

    [Theory]
    [InlineData(MiB / 2)]
    [InlineData(MiB + 100)]
    public void A_buffer_near_a_power_of_two_is_not_doubled(int bytes)
    {
        _pool.Borrow(MiB).Dispose();

        Assert.InRange(_pool.Rent(bytes).Length, bytes, bytes * 11 / 10);
    }
}
