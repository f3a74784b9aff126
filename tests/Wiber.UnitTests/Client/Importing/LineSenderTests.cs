using System.IO.Pipelines;
using System.Text;
using Wiber.Admin.Importing;
using Wiber.Client.Api;

namespace Wiber.UnitTests.Client.Importing;

/// <summary>
/// Goal: every line is published once, in order, one batch after the other, and the first that is not acknowledged is named.
/// Method: a publisher that records, and that refuses or stays silent on demand.
/// </summary>
public sealed class LineSenderTests
{
    private static readonly LineChunkOptions TenLines = new() { LinesMax = 10, Linger = TimeSpan.FromSeconds(30) };

    [Fact]
    public async Task Lines_are_published_in_order_with_everything_the_template_says()
    {
        var publisher = new FakePublisher();
        var answered = new List<long>();
        var template = new OutgoingMessage { Payload = default, Sender = "alice", Key = "k" };
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(template), answers =>
        {
            answered.AddRange(answers.Select(answer => answer.Offset!.Value));
            return Task.CompletedTask;
        });

        await sender.SendAsync(Lines(35), TenLines, CancellationToken.None);

        Assert.Equal(Enumerable.Range(1, 35).Select(i => $"line {i}"), publisher.Published);
        Assert.Equal([10, 10, 10, 5], publisher.BatchSizes);
        Assert.Equal(Enumerable.Range(0, 35).Select(i => (long)i), answered);
        Assert.Equal(35, sender.AcknowledgedCount);
        Assert.All(publisher.Messages, message => Assert.Equal(("alice", "k"), (message.Sender, message.Key)));
        Assert.Equal(1, publisher.AtOnceMax);
    }

    [Theory]
    [InlineData("overloaded", "line 21 and all later lines", "the 20 messages before it were stored", false)]
    [InlineData("outcome_unknown", "line 21 and all later lines", "Lines 21 to 30 may have been stored", true)]
    public async Task A_batch_that_is_not_acknowledged_ends_it_and_its_first_line_is_named(
        string code, string expected, string alsoExpected, bool maybeStored)
    {
        var publisher = new FakePublisher { FailAtBatch = 3, Error = new WiberApiException(code, 503, "no room") };
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(Template()), _ => Task.CompletedTask);

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(Lines(50), TenLines, CancellationToken.None));

        Assert.Contains(expected, error.Message);
        Assert.Contains(alsoExpected, error.Message);
        Assert.Equal(maybeStored, error.Message.Contains("may have been stored"));
        Assert.Equal(3, publisher.BatchSizes.Count);
        Assert.Equal(20, sender.AcknowledgedCount);
    }

    [Fact]
    public async Task A_rejected_message_is_named_by_its_line()
    {
        var publisher = new FakePublisher { FailAtBatch = 3, Error = new WiberApiException("too_large", 413, "message 4: too large") };
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(Template()), _ => Task.CompletedTask);

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(Lines(50), TenLines, CancellationToken.None));

        Assert.Contains("line 25: too large", error.Message);
    }

    [Theory]
    [InlineData("id", "(messages before it: 8 stored, 12 skipped as duplicates)")]
    [InlineData(null, "(the 20 messages before it were stored)")]
    public async Task Only_a_message_with_an_id_counts_as_a_duplicate(string? id, string expected)
    {
        var publisher = new FakePublisher { FailAtBatch = 3, Error = new WiberApiException("overloaded", 503, "busy") };
        var sender = new LineSender(
            async (messages, token) =>
                [.. (await publisher.PublishAsync(messages, token)).Select(each => each with { Duplicate = each.Offset < 12 })],
            new PayloadLines(Template() with { Id = id }),
            _ => Task.CompletedTask);

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(Lines(50), TenLines, CancellationToken.None));

        Assert.EndsWith(expected, error.Message);
    }

    [Fact]
    public async Task A_failed_batch_ends_the_import_while_the_input_is_idle()
    {
        var publisher = new FakePublisher { FailAtBatch = 1, Error = new WiberApiException("overloaded", 503, "no room") };
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(Template()), _ => Task.CompletedTask);
        var input = new Pipe();
        await input.Writer.WriteAsync(Lines(10).ToArray());

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(input.Reader.AsStream(), TenLines, CancellationToken.None).WaitAsync(TenLines.Linger));

        Assert.Contains("line 1 and all later lines", error.Message);
    }

    [Theory]
    [InlineData(0, "line 11 and all later lines", "the 10 messages before it were stored")]
    [InlineData(1, "line 1 and all later lines", "no room")]
    public async Task An_invalid_line_is_reported_after_the_outcome_of_the_batch_in_flight(int failAtBatch, string line, string cause)
    {
        var publisher = new FakePublisher { FailAtBatch = failAtBatch, Error = new WiberApiException("overloaded", 503, "no room") };
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(Template()), _ => Task.CompletedTask);

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(new MemoryStream([.. Lines(10).ToArray(), 0xff]), TenLines, CancellationToken.None));

        Assert.Contains(line, error.Message);
        Assert.Contains(cause, error.Message);
    }

    [Fact]
    public async Task A_line_that_is_no_text_is_named_and_the_lines_before_it_are_sent()
    {
        var publisher = new FakePublisher();
        var sender = new LineSender(publisher.PublishAsync, new PayloadLines(Template()), _ => Task.CompletedTask);
        byte[] input = [.. "one\ntwo\n"u8, 0xff, 0xfe, .. "\nfour\n"u8];

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(
            () => sender.SendAsync(new MemoryStream(input), TenLines, CancellationToken.None));

        Assert.Contains("line 3 and all later lines", error.Message);
        Assert.Equal(["one", "two"], publisher.Published);
    }

    [Theory]
    [InlineData("{\"a\":1}", null)]
    [InlineData("[1, 2]", null)]
    [InlineData("{\"a\":1} 2", "JSON")]
    [InlineData("{", "JSON")]
    [InlineData("", "JSON")]
    public void Json_is_checked_before_it_is_sent(string payload, string? fault)
    {
        string? found = PayloadCheck.Find(Encoding.UTF8.GetBytes(payload), "Application/JSON; charset=utf-8");

        if (fault is null)
        {
            Assert.Null(found);
        }
        else
        {
            Assert.Contains(fault, found);
        }
    }

    private static OutgoingMessage Template() => new() { Payload = default };

    private static MemoryStream Lines(int count) =>
        new(Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(1, count).Select(i => $"line {i}\n"))));

    private sealed class FakePublisher
    {
        private int _atOnce;

        public List<OutgoingMessage> Messages { get; } = [];

        public IEnumerable<string> Published => Messages.Select(message => Encoding.UTF8.GetString(message.Payload.Span));

        public List<int> BatchSizes { get; } = [];

        public int AtOnceMax { get; private set; }

        public int FailAtBatch { get; init; }

        public WiberApiException? Error { get; init; }

        public async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
            IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
        {
            AtOnceMax = Math.Max(AtOnceMax, Interlocked.Increment(ref _atOnce));
            await Task.Yield();
            Interlocked.Decrement(ref _atOnce);
            BatchSizes.Add(messages.Count);
            if (BatchSizes.Count == FailAtBatch)
            {
                throw Error!;
            }

            int offset = Messages.Count;
            Messages.AddRange(messages);
            return messages.Select((_, i) => new PublishAnswer { Topic = "t", Partition = 0, Offset = offset + i }).ToArray();
        }
    }
}
