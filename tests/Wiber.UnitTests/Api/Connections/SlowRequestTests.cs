using System.IO.Pipelines;
using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Api.Compatibility.Lines;
using Wiber.Node.Api.Json;
using Wiber.Platform.Measuring;

namespace Wiber.UnitTests.Api.Connections;

/// <summary>Goal: a request times out when it stops arriving, not because it takes long. Method: a pipe with a slow writer.</summary>
public sealed class SlowRequestTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // The writer's thread runs the reader, so its timer restarts before the clock advances.
    private readonly Pipe _pipe = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
    private readonly ManualClock _clock = new();

    [Theory]
    [InlineData(1_000, false)]
    [InlineData(1, true)]
    public async Task A_request_may_take_longer_than_the_timeout_unless_it_only_trickles(int chunkBytes, bool isRejected)
    {
        Task<LineCommand?> reading = ReadLineAsync();

        await Task.Run(() => SendSlowly(chunkBytes, reading));

        Assert.Equal(isRejected, await reading is LineCommand.Refused refused && refused.Reason.StartsWith("too_slow", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(1, false)]
    public async Task A_rejected_body_is_discarded_to_its_end_unless_it_only_trickles(int chunkBytes, bool isComplete)
    {
        Task<bool> reading = LingeringClose.TryReadAwayAsync(_pipe.Reader, Timeout, _clock, CancellationToken.None);

        await Task.Run(() => SendSlowly(chunkBytes, reading));

        Assert.Equal(isComplete, await reading);
    }

    [Fact]
    public async Task A_trickle_cannot_hold_a_large_buffer()
    {
        Task<LineCommand?> reading = ReadLineAsync();
        await _pipe.Writer.WriteAsync(new byte[900_000]);

        await Task.Run(() => SendSlowly(chunkBytes: 100, reading));

        Assert.StartsWith("too_slow", Assert.IsType<LineCommand.Refused>(await reading).Reason, StringComparison.Ordinal);
    }

    private Task<LineCommand?> ReadLineAsync() =>
        new LineReader(_pipe.Reader, Timeout, new ResourceLimit(2 << 20)) { Time = _clock }.ReadAsync(CancellationToken.None);

    /// <summary>Sends chunks for longer than the timeout, or until the reader gives up.</summary>
    private void SendSlowly(int chunkBytes, Task reading)
    {
        Stream output = _pipe.Writer.AsStream();
        for (int chunk = 0; chunk < 40 && !reading.IsCompleted; chunk++)
        {
            output.Write(Enumerable.Repeat((byte)'x', chunkBytes).ToArray());
            _clock.Advance(Timeout / 30);
        }

        output.Write("\n"u8);
        output.Dispose();
    }
}
