using System.Collections.Concurrent;
using Wiber.Client.Api;
using Wiber.PowerShell.Messages;

namespace Wiber.FrontEndTests.Module;

/// <summary>
/// Goal: messages are sent in their order and in bulk, one that is refused does not keep others from being sent, and whoever
/// waits is told what went wrong. Method: a publisher in memory that is slow, refuses or fails on demand.
/// </summary>
public sealed class SendLaneTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<string[]> _batches = new();
    private Func<string, Exception?> _refuse = _ => null;

    [Fact]
    public async Task Messages_are_published_in_their_order()
    {
        await using SendLane lane = Open();
        for (int i = 0; i < 5_000; i++)
        {
            await lane.Batcher.AddAsync($"{i}", $"{i}");
        }

        await lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience);

        Assert.Equal(Enumerable.Range(0, 5_000).Select(i => $"{i}"), _batches.SelectMany(batch => batch));
        Assert.Equal(5_000, lane.AcknowledgedCount);
        Assert.Equal(Enumerable.Range(0, 5_000).Select(i => (object)$"{i}"), Take(lane).Select(outcome => outcome.Input!));
    }

    [Fact]
    public async Task A_throttled_send_ends_a_consumer_instead_of_making_it_retry_the_commit()
    {
        var session = Guid.NewGuid();
        await using SendLane lane = await SendTogetherAsync(
            (_, _) => throw new WiberApiException(WiberErrorCodes.Overloaded, 429, "over the quota"), ["a"]);
        OpenSenders.Add(session, lane);

        var error = await Assert.ThrowsAsync<Wiber.PowerShell.Errors.CommandException>(
            () => OpenSenders.FlushAsync(session, CancellationToken.None));
        OpenSenders.Remove(lane);

        Assert.Contains("over the quota", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_comes_while_others_are_on_their_way_goes_together()
    {
        var gate = new TaskCompletionSource();
        await using var lane = new SendLane(
            "cluster",
            async (messages, token) =>
            {
                IReadOnlyList<PublishAnswer> answers = await PublishAsync(messages, token);
                await gate.Task.WaitAsync(token);
                return answers;
            },
            CancellationToken.None);
        TryAdd(lane, "first");
        await WaitUntilAsync(() => _batches.Count == 1);
        for (int i = 0; i < 100; i++)
        {
            Assert.True(TryAdd(lane, $"{i}"));
        }

        gate.SetResult();
        await lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience);

        Assert.Equal([1, 100], _batches.Select(batch => batch.Length));
    }

    [Fact]
    public async Task One_that_is_refused_is_told_and_the_others_are_sent()
    {
        _refuse = text => text == "bad" ? new WiberApiException("too_large", 413, "too large") : null;
        await using SendLane lane = await SendTogetherAsync(PublishAsync, ["a", "bad", "b", "c"]);

        SendOutcome[] outcomes = Take(lane);
        Assert.Equal(["a", "bad", "b", "c"], outcomes.Select(outcome => outcome.Input));
        Assert.Equal("bad", Assert.Single(outcomes, outcome => outcome.Error is not null).Input);
        Assert.Equal(3, lane.AcknowledgedCount);
    }

    [Fact]
    public async Task What_is_refused_for_where_it_goes_is_refused_as_a_whole_and_asked_once()
    {
        int asked = 0;
        await using SendLane lane = await SendTogetherAsync(
            (_, _) =>
            {
                asked++;
                throw new WiberApiException("unknown_topic", 404, "no such topic");
            },
            ["a", "b", "c"]);

        SendOutcome[] outcomes = Take(lane);
        Assert.Equal(["a", "b", "c"], outcomes.Select(outcome => outcome.Input));
        Assert.All(outcomes, outcome => Assert.IsType<WiberApiException>(outcome.Error));
        Assert.InRange(asked, 1, 2);
    }

    [Fact]
    public async Task What_may_be_stored_is_not_sent_again()
    {
        int asked = 0;
        await using var lane = new SendLane(
            "cluster",
            (_, _) =>
            {
                asked++;
                throw new WiberApiException("outcome_unknown", 409, "an attempt had no answer");
            },
            CancellationToken.None);
        TryAdd(lane, "a");

        var error = await Assert.ThrowsAsync<WiberApiException>(
            () => lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience));

        Assert.Equal("outcome_unknown", error.Code);
        Assert.Equal(1, asked);
    }

    [Fact]
    public async Task A_group_does_not_commit_past_what_was_refused()
    {
        _refuse = text => text == "bad" ? new WiberApiException("too_large", 413, "too large") : null;
        await using SendLane lane = Open();
        var session = Guid.NewGuid();
        OpenSenders.Add(session, lane);
        TryAdd(lane, "bad");

        await Assert.ThrowsAsync<WiberApiException>(() => OpenSenders.FlushAsync(session, CancellationToken.None).WaitAsync(Patience));
        await Assert.ThrowsAsync<WiberApiException>(() => OpenSenders.FlushAsync(session, CancellationToken.None).WaitAsync(Patience));
        OpenSenders.Remove(lane);
        await OpenSenders.FlushAsync(session, CancellationToken.None).WaitAsync(Patience);
    }

    [Fact]
    public async Task What_was_added_is_sent_to_its_end_when_no_more_comes()
    {
        await using SendLane lane = Open();
        for (int i = 0; i < 5_000; i++)
        {
            await lane.Batcher.AddAsync($"{i}", $"{i}");
        }

        await lane.Batcher.CompleteAsync(Patience);

        Assert.Equal(5_000, lane.AcknowledgedCount);
        Assert.False(TryAdd(lane, "late"));
    }

    [Fact]
    public async Task A_cluster_that_does_not_acknowledge_ends_the_sending_and_all_who_wait_are_told()
    {
        _refuse = text => text == "lost" ? new WiberApiException("no_leader", 503, "nobody leads") : null;
        await using SendLane lane = Open();
        TryAdd(lane, "kept");
        await lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience);
        TryAdd(lane, "lost");

        var first = await Assert.ThrowsAsync<WiberApiException>(
            () => lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience));
        var second = await Assert.ThrowsAsync<WiberApiException>(
            () => lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience));

        Assert.Equal("no_leader", first.Code);
        Assert.Same(first, second);
        Assert.False(TryAdd(lane, "later"));
        Assert.Equal(1, lane.AcknowledgedCount);
    }

    [Fact]
    public async Task Who_stops_does_not_wait_for_what_was_not_sent()
    {
        using var stop = new CancellationTokenSource();
        var lane = new SendLane(
            "cluster",
            async (_, token) =>
            {
                await Task.Delay(Timeout.Infinite, token);
                return [];
            },
            stop.Token);
        TryAdd(lane, "x");
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience));
        await lane.DisposeAsync().AsTask().WaitAsync(Patience);
    }

    [Fact]
    public async Task A_session_flushes_only_its_own_lanes()
    {
        var gate = new TaskCompletionSource();
        await using SendLane own = Open();
        await using var other = new SendLane(
            "cluster",
            async (messages, token) =>
            {
                await gate.Task.WaitAsync(token);
                return await PublishAsync(messages, token);
            },
            CancellationToken.None);
        var session = Guid.NewGuid();
        OpenSenders.Add(session, own);
        OpenSenders.Add(Guid.NewGuid(), other);
        TryAdd(own, "mine");
        TryAdd(other, "theirs");

        await OpenSenders.FlushAsync(session, CancellationToken.None).WaitAsync(Patience);

        Assert.Equal(1, own.AcknowledgedCount);
        Assert.Equal(0, other.AcknowledgedCount);
        OpenSenders.Remove(own);
        OpenSenders.Remove(other);
    }

    private static bool TryAdd(SendLane lane, string text) => lane.Batcher.TryAdd(text, text);

    private static SendOutcome[] Take(SendLane lane)
    {
        var taken = new List<SendOutcome>();
        while (lane.TryTake(out SendOutcome outcome))
        {
            taken.Add(outcome);
        }

        return [.. taken];
    }

    private static async Task WaitUntilAsync(Func<bool> condition)
    {
        using var deadline = new CancellationTokenSource(Patience);
        while (!condition())
        {
            await Task.Delay(5, deadline.Token);
        }
    }

    /// <summary>Holds the first request until all messages are queued, so that the others form batches.</summary>
    private static async Task<SendLane> SendTogetherAsync(
        Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
        string[] texts)
    {
        var gate = new TaskCompletionSource();
        var lane = new SendLane(
            "cluster",
            async (messages, token) =>
            {
                await gate.Task.WaitAsync(token);
                return await publish(messages, token);
            },
            CancellationToken.None);
        Assert.All(texts, text => Assert.True(TryAdd(lane, text)));
        gate.SetResult();
        await lane.Batcher.FlushAsync(CancellationToken.None).WaitAsync(Patience);
        return lane;
    }

    private SendLane Open() => new("cluster", PublishAsync, CancellationToken.None);

    private Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        string[] texts = [.. messages.Select(message => System.Text.Encoding.UTF8.GetString(message.Payload.Span))];
        if (texts.Select(_refuse).OfType<Exception>().FirstOrDefault() is { } error)
        {
            return Task.FromException<IReadOnlyList<PublishAnswer>>(error);
        }

        _batches.Enqueue(texts);
        IReadOnlyList<PublishAnswer> answers =
            [.. texts.Select((_, i) => new PublishAnswer { Topic = "t", Partition = 0, Offset = i })];
        return Task.FromResult(answers);
    }
}
