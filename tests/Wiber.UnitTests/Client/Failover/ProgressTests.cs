using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Logs;
using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Api;
using Wiber.Protocol.Transport;
using Wiber.UnitTests.Client.Policy;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: timeouts measure time without progress. Method: fake nodes that take longer than the timeout, in small steps.</summary>
public sealed class ProgressTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Arriving_bytes_and_the_reports_of_the_leader_are_progress(bool isReported)
    {
        var clock = new ManualClock();
        long start = clock.NowMs();
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        using var client = new WiberClient([node.Uri], PolicyBench.NoTimeouts with { Time = clock });
        node.Health = context => Task.FromResult(context.Response.Headers[WiberHeaders.Progress] = isReported ? "99000 99000" : "");
        node.Answer = async (context, _) =>
        {
            for (int i = 0; i < 1_000 && client.LastProgress < start + 1_000; i++)
            {
                await (isReported ? default : context.Response.Body.WriteAsync(" "u8.ToArray()));
                await Task.Delay(20);
                clock.Advance(TimeSpan.FromMilliseconds(100));
            }

            await context.Response.WriteAsync($$"""{"topic":"t","partition":0,"offset":{{client.LastProgress}}}""");
        };

        Assert.InRange((await client.PublishAsync("t", "x")).Offset!.Value, start + 1_000, long.MaxValue);
    }

    [Fact]
    public async Task A_log_chunk_may_take_longer_than_the_silence_limit()
    {
        var pipe = new Pipe();
        using var log = new LogStream(new Uri("http://n1"), new HttpResponseMessage { Content = new StreamContent(pipe.Reader.AsStream()) }, Timeout);
        string line = new('x', 40_000);
        Task<LogChunk?> first = log.ReadAsync(CancellationToken.None);

        await TrickleAsync(pipe.Writer.AsStream(), $$"""{"lines":["{{line}}"],"cursor":"1"}{{"\n"}}{"lines":[],"cursor":"2"}{{"\n"}}""");
        await pipe.Writer.CompleteAsync();

        Assert.Equal([line], (await first)!.Lines);
        Assert.Equal("2", (await log.ReadAsync(CancellationToken.None))!.Cursor);
        Assert.Null(await log.ReadAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData(256 << 10, 256 << 10, 10, 6 << 20)]
    [InlineData(6 << 20, 6 << 20, 15_000, 2 << 20)]
    [InlineData(6 << 20, 100, 200, 6 << 20)]
    public void The_size_of_a_transaction_follows_the_rate(int wanted, int sent, long elapsedMs, int next) =>
        Assert.Equal(next, TransactionWriter.NextSize(wanted, sent, elapsedMs));

    /// <summary>Sends a text in chunks, for longer than <see cref="Timeout"/>.</summary>
    private static async Task TrickleAsync(Stream stream, string text)
    {
        const int Steps = 40;
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        foreach (byte[] chunk in bytes.Chunk(bytes.Length / Steps))
        {
            await stream.WriteAsync(chunk);
            await stream.FlushAsync();
            await Task.Delay(Timeout * 1.3 / Steps);
        }
    }
}
