using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: a checksum is that of RFC 3720 whatever the length, and in however many pieces it is made. Method: the RFC's own examples,
/// and long data beside a computation bit by bit.
/// </summary>
public sealed class Crc32CTests
{
    [Theory]
    [InlineData("00", 32, 0x8a9136aau)]
    [InlineData("FF", 32, 0x62a8ab43u)]
    [InlineData("313233343536373839", 1, 0xe3069283u)]
    public void Known_data_has_its_known_checksum(string hex, int times, uint expected)
    {
        byte[] data = [.. Enumerable.Repeat(Convert.FromHexString(hex), times).SelectMany(bytes => bytes)];
        Assert.Equal(expected, Crc32C.Compute(data));
    }

    [Fact]
    public void Long_data_has_the_checksum_that_its_bits_give()
    {
        byte[] data = new byte[20_000];
        new Random(1).NextBytes(data);
        for (int bytes = 0; bytes <= data.Length; bytes += 611)
        {
            ReadOnlySpan<byte> part = data.AsSpan(0, bytes);
            uint expected = ComputeByBits(part);
            Assert.Equal((bytes, expected), (bytes, Crc32C.Compute(part)));
            Assert.Equal(expected, ~Crc32C.UpdatePortably(uint.MaxValue, part));
            Assert.Equal(expected, ~Crc32C.Update(Crc32C.Update(uint.MaxValue, part[..(bytes / 3)]), part[(bytes / 3)..]));
        }
    }

    private static uint ComputeByBits(ReadOnlySpan<byte> data)
    {
        uint state = uint.MaxValue;
        foreach (byte value in data)
        {
            state ^= value;
            for (int bit = 0; bit < 8; bit++)
            {
                state = (state >> 1) ^ ((state & 1) * 0x82f63b78);
            }
        }

        return ~state;
    }
}
