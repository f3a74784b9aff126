using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Failover;
using Wiber.Fixtures.Tui;
using Wiber.Tui.Handlers;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A reply that fails neither fails a program that has succeeded nor blocks later requests.</summary>
public sealed class ReplySenderTests
{
    [Fact]
    public async Task A_full_disk_is_reported_and_not_retried()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.ProblemAsync(context, 507, WiberErrorCodes.DiskFull));

        string report = await HandleAsync(node, null, CancellationToken.None);

        Assert.Contains("its reply was rejected", report, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_time_limit_does_not_cancel_a_reply()
    {
        using var limit = new CancellationTokenSource();
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, _) =>
        {
            await limit.CancelAsync();
            await FakeApiNode.StoredAsync(context);
        });

        Assert.DoesNotContain("rejected", await HandleAsync(node, null, limit.Token), StringComparison.Ordinal);
        Assert.True(limit.IsCancellationRequested);
    }

    [Fact]
    public async Task A_reply_is_retried_only_until_its_request_expires()
    {
        // The cluster's time is unknown until the reply is sent, so the expired request is processed.
        DateTimeOffset stored = DateTimeOffset.UtcNow.AddHours(-1);
        bool hasReplied = false;
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            long nowUs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000;
            hasReplied |= context.Request.Method == "POST";
            return context.Request.Method == "POST" ? FakeApiNode.ProblemAsync(context, 503, WiberErrorCodes.Overloaded)
                : hasReplied
                ? FakeApiNode.JsonAsync(
                    context, $$"""{"node":"n1","state":"ok","peers":[],"receiveTimeUs":{{nowUs}},"sendTimeUs":{{nowUs}}}""")
                : FakeApiNode.ProblemAsync(context, 404, "not_found");
        });

        string report = await HandleAsync(node, stored, CancellationToken.None);

        Assert.Contains("timed out before its reply", report, StringComparison.Ordinal);
    }

    private static async Task<string> HandleAsync(FakeApiNode node, DateTimeOffset? stored, CancellationToken attempt)
    {
        using var shutdown = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var client = new WiberClient([node.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(2) });
        using var error = new StringWriter();
        using var streams = new WorkerStreams(new() { Input = Stream.Null, Output = TextWriter.Null, Error = error });
        var program = new MessageProgram(
            [StepProgram.Dotnet, StepProgram.Steps, "exit|0"], "g", takesJson: false, streams, answers: true, shutdown.Token);
        var request = new Message
        {
            Topic = "t",
            Partition = 0,
            Offset = 0,
            Timestamp = stored,
            HeaderList =
            [
                new(ReplyHeaders.ReplyTo, "replies"), new(ReplyHeaders.CorrelationId, "1"), new(ReplyHeaders.TimeoutMs, "1000"),
            ],
        };

        await new ReplySender(client, program, streams, shutdown.Token).HandleAsync(request, attempt);
        return error.ToString();
    }
}
