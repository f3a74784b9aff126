using System.IO.Pipelines;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Logs;
using Wiber.Client.Mirroring;
using Wiber.Client.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: timeouts measure time without progress. Method: fake nodes that take longer than the timeout, in small steps.</summary>
public sealed class ProgressTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("5000 5000", 1)]
    [InlineData("5000 0", 2)]
    public async Task A_small_write_is_resent_only_if_the_leader_holds_no_entry(string ages, int requests)
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        node.Health = context => Task.FromResult(context.Response.Headers[WiberHeaders.Progress] = ages);
        node.Answer = async (context, _) =>
        {
            await Task.Delay(node.Requests.Count > 1 ? TimeSpan.Zero : requests == 1 ? Timeout * 1.5 : Deadline, context.RequestAborted);
            await FakeApiNode.StoredAsync(context);
        };
        using var client = new WiberClient([node.Uri], new WiberClientOptions { AttemptTimeout = Timeout }.WithIdleTimeout(Deadline));

        await client.PublishAsync("t", OutgoingMessage.Text("x"));

        Assert.Equal(requests, node.Requests.Count);
    }

    [Theory]
    [InlineData(300_000, "290000 0", true)]
    [InlineData(300_000, "20000 0", false)]
    [InlineData(900_000, "890000 0", false)]
    [InlineData(900_000, "890000 890000", true)]
    public void A_report_explains_a_wait_of_about_its_age(long waitedMs, string ages, bool isHeld)
    {
        var clock = new ManualClock();
        var progress = new NodeProgress(clock);
        using var response = new HttpResponseMessage();
        response.Headers.Add(WiberHeaders.Progress, ages);

        progress.NoteReport(response.Headers);

        Assert.Equal(isHeld, progress.FindHeld(clock.NowMs() - waitedMs, bodyBytes: 1 << 20) > 0);
    }

    [Fact]
    public async Task An_idle_timeout_replaces_a_deadline()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => TrickleAsync(context.Response.Body, """{"messages":[],"nextOffset":7,"endOffset":7}"""));
        using var client = new WiberClient([node.Uri], new WiberClientOptions { CallTimeout = Timeout }.WithIdleTimeout(Timeout));

        Assert.Equal(7, (await client.FetchAsync("t", FetchStart.At(7))).NextOffset);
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
