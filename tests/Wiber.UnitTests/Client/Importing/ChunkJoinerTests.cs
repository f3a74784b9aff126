using System.Text;
using Wiber.Admin.Importing;
using Wiber.Client.Api;
using Wiber.Protocol.Api;

namespace Wiber.UnitTests.Client.Importing;

/// <summary>
/// Goal: chunks share a request only if that changes neither what is stored nor what is reported. Method: an import of five
/// chunks of ten lines, whose first request ends when the other four are queued.
/// </summary>
public sealed class ChunkJoinerTests
{
    private readonly List<int> _requests = [];
    private Func<IReadOnlyList<OutgoingMessage>, Exception?> _fault = _ => null;
    private TimeSpan _durationMax = TimeSpan.FromDays(1);

    [Theory]
    [InlineData(1, false, "", new[] { 10, 40 })]
    [InlineData(4, false, "", new[] { 10, 10, 10, 10, 10 })]
    [InlineData(4, true, "", new[] { 10, 40 })]
    [InlineData(4, false, ""","key":"k#" """, new[] { 10, 40 })]
    [InlineData(4, false, ""","key":"k#","id":"#" """, new[] { 10, 40 })]
    [InlineData(4, false, ""","key":"k#","id":"%" """, new[] { 10, 20, 20 })]
    [InlineData(1, false, ""","delayMs":5""", new[] { 10, 10, 10, 10, 10 })]
    [InlineData(null, true, "", new[] { 10, 10, 10, 10, 10 })]
    public async Task Chunks_are_joined_if_their_messages_are_stored_as_without_it(
        int? partitions, bool hasPartition, string fields, int[] requests)
    {
        await ImportAsync(partitions, hasPartition, fields);

        Assert.Equal(requests, _requests);
    }

    [Fact]
    public async Task Requests_do_not_grow_on_a_slow_link()
    {
        _durationMax = TimeSpan.FromTicks(1);

        await ImportAsync();

        Assert.Equal([10, 10, 10, 10, 10], _requests);
    }

    [Fact]
    public async Task The_chunks_before_a_rejected_one_are_stored_and_the_later_ones_are_not_sent()
    {
        _fault = messages => messages.Any(message => message.Payload.Span.SequenceEqual("35"u8))
            ? new WiberApiException("too_large", 413, "too large")
            : null;

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(() => ImportAsync());

        Assert.Equal(
            "line 31 and all later lines were not acknowledged: too large (too_large). (the 30 messages before it were stored)",
            error.Message);
        Assert.Equal([10, 40, 10, 10, 10], _requests);
    }

    [Theory]
    [InlineData(504)]
    [InlineData(413)]
    public async Task An_unknown_outcome_covers_the_whole_request_which_is_not_resent(int status)
    {
        _fault = messages => messages.Count > 10
            ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, status, "gave up")
            : null;

        MessageImportException error = await Assert.ThrowsAsync<MessageImportException>(() => ImportAsync());

        Assert.Contains("Lines 11 to 50 may have been stored", error.Message);
        Assert.Equal([10, 40], _requests);
    }

    /// <param name="partitions">The partition count of the topic; null for a node of an earlier release.</param>
    /// <param name="hasPartition">Whether the user specified the partition.</param>
    /// <param name="fields">Further fields of each line, in which # is the line number and % the number modulo 20.</param>
    private Task ImportAsync(int? partitions = 1, bool hasPartition = false, string fields = "")
    {
        var input = new ObservedStream(Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(1, 50).Select(line =>
            $"{{\"payload\":\"{line}\"{fields.Replace("#", $"{line}").Replace("%", $"{line % 20}")}}}\n"))));
        var format = new JsonLines(new OutgoingMessage { Payload = default });
        var sender = new LineSender(PublishAsync, format, _ => Task.CompletedTask)
        {
            Joiner = new ChunkJoiner(hasPartition) { DurationMax = _durationMax },
        };
        var options = new LineChunkOptions { LinesMax = 10, Linger = TimeSpan.FromHours(1) };
        return sender.SendAsync(input, options, CancellationToken.None);

        async Task<IReadOnlyList<PublishAnswer>> PublishAsync(IReadOnlyList<OutgoingMessage> messages, CancellationToken token)
        {
            _requests.Add(messages.Count);
            await input.Ended.Task.WaitAsync(TimeSpan.FromSeconds(30), token);
            string body = $$"""{"partitionCount":{{partitions ?? 1}},"batches":[{"partition":0,"count":{{messages.Count}}}]}""";
            var summary = PublishSummary.Read(Encoding.UTF8.GetBytes(body), "t", messages, requestBytes: 1_000);
            return _fault(messages) is { } fault ? throw fault : partitions is null ? summary.ToArray() : summary;
        }
    }

    private sealed class ObservedStream(byte[] bytes) : MemoryStream(bytes)
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int length = await base.ReadAsync(buffer, cancellationToken);
            if (length == 0)
            {
                Ended.TrySetResult();
            }

            return length;
        }
    }
}
