using Wiber.Tui.Terminal;
using Wiber.UnitTests.Client.Failover;

namespace Wiber.UnitTests.Tui;

public sealed class PacedWriterTests
{
    [Theory]
    [InlineData(50, 10_000, 10_000)]
    [InlineData(0, 17, 40)]
    public void A_slow_reader_gets_single_lines_and_a_fast_one_gets_batches(int readMs, int drainsMin, int drainsMax)
    {
        var time = new ManualClock();
        int drains = 0;
        using var writer = new PacedWriter(TextWriter.Null, Drain, time);

        for (int i = 0; i < 10_000; i++)
        {
            writer.WriteLine("line");
        }

        Assert.InRange(drains, drainsMin, drainsMax);
        Assert.Equal(readMs == 0, writer.HasUnreadLines);
        writer.Flush();
        Assert.False(writer.HasUnreadLines);

        void Drain()
        {
            drains++;
            time.Advance(TimeSpan.FromMilliseconds(readMs));
        }
    }

    [Fact]
    public void One_slow_flush_returns_to_single_lines()
    {
        var time = new ManualClock();
        TimeSpan read = TimeSpan.Zero;
        using var writer = new PacedWriter(TextWriter.Null, () => time.Advance(read), time);
        for (int i = 0; i < 10_000; i++)
        {
            writer.WriteLine("line");
        }

        read = TimeSpan.FromSeconds(1);
        writer.Flush();
        writer.WriteLine("line");

        Assert.False(writer.HasUnreadLines);
    }
}
