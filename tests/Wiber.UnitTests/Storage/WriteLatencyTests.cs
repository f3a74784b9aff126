using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

public sealed class WriteLatencyTests
{
    [Fact]
    public void Only_four_slow_writes_in_a_row_show_and_only_for_a_minute()
    {
        var latency = new WriteLatency();
        long?[] shown = [.. Enumerable.Range(0, 5).Select(write =>
        {
            latency.Record(write * 1_000, (write * 1_000) + (write == 0 ? 1 : 200));
            return latency.FastestMs((write + 1) * 1_000);
        })];

        Assert.Equal([null, 1, 200], shown[^3..]);
        Assert.Null(latency.FastestMs(62_000));
    }
}
