using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: an exception says whether to try again, and whether something may be stored; what it gives back is sent as it was the
/// first time, by whichever process, and however much was published since. Method: a node that loses answers and remembers, as nodes
/// do, what it stored of the last 1,024 requests of each producer.
/// </summary>
public sealed class ResendTests : IAsyncLifetime
{
    private static readonly OutgoingMessage Hello = OutgoingMessage.Text("hello") with
    {
        Key = "k",
        Headers = new Dictionary<string, string> { ["trace"] = "7" },
        Timestamp = DateTimeOffset.UnixEpoch,
    };

    private readonly Dictionary<string, SortedSet<ulong>> _stored = [];
    private FakeApiNode _node = null!;
    private int _storedCount;
    private volatile bool _losesAnswers;

    public async ValueTask InitializeAsync() => _node = await FakeApiNode.StartAsync(AnswerAsync);

    public async ValueTask DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData(null)]
    [InlineData(2)]
    public async Task What_may_be_stored_is_given_back_and_stored_once_also_by_another_process(int? partition)
    {
        string kept;
        using (var client = new WiberClient([_node.Uri]))
        {
            WiberApiException error = await LoseAsync(client, Hello, partition);
            Assert.True(error is { MayBeStored: true, IsTransient: true });
            kept = JsonSerializer.Serialize(Assert.Single(error.Unacknowledged));

            // More than a node remembers of one producer.
            await Task.WhenAll(Enumerable.Range(0, 1_100).Select(_ => client.PublishAsync("t", Hello)));
        }

        int before = _storedCount;
        using var restarted = new WiberClient([_node.Uri], LongTimeouts.Client);
        PublishAnswer answer = await restarted.PublishAsync("t", JsonSerializer.Deserialize<OutgoingMessage>(kept)!);

        Assert.True(answer.Duplicate);
        Assert.Equal(before, _storedCount);
        FakeApiNode.Recorded first = _node.Requests.First();
        Assert.Equal(first, _node.Requests.Last());
        Assert.Equal(partition is not null, first.Target.Contains("partition=2", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_conflict_settles_an_earlier_attempt_with_an_unknown_outcome(bool isResend)
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        int attempts = 0;
        _node.Answer = (context, _) => Interlocked.Increment(ref attempts) == 1
            ? FakeApiNode.ProblemAsync(context, 504, WiberErrorCodes.OutcomeUnknown)
            : FakeApiNode.ProblemAsync(context, 409, WiberErrorCodes.ConditionFailed);
        OutgoingMessage message = Hello with { ExpectedOffset = 3, FirstTry = isResend ? new PublishIdentity(7, 1) : null };

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", message));

        Assert.Equal((WiberErrorCodes.ConditionFailed, false, 0), (error.Code, error.MayBeStored, error.Unacknowledged.Count));
        Assert.All(_node.Requests, request => Assert.EndsWith("expectedOffset=3", request.Target, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_message_that_is_simply_published_again_is_another_one()
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        await LoseAsync(client, Hello);

        PublishAnswer answer = await client.PublishAsync("t", Hello);

        Assert.False(answer.Duplicate);
        Assert.Equal(2, _storedCount);
    }

    [Fact]
    public async Task A_second_try_that_fails_too_gives_the_same_back()
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        OutgoingMessage again = (await LoseAsync(client, Hello)).Unacknowledged[0];

        WiberApiException lost = await LoseAsync(client, again);
        _node.Answer = (context, _) => PutOffAsync(context, 503, "overloaded");
        WiberApiException overloaded = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", again));
        _node.Answer = (context, _) => FakeApiNode.ProblemAsync(context, 401, "unauthorized");
        WiberApiException refused = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", again));

        Assert.All([lost, overloaded, refused], error => Assert.Equal((true, again), (error.MayBeStored, error.Unacknowledged[0])));
        Assert.Equal(("outcome_unknown", "unauthorized"), (overloaded.Code, refused.Code));
        Assert.True(overloaded.IsTransient);
        Assert.False(refused.IsTransient);
    }

    [Fact]
    public async Task What_is_not_stored_is_given_back_as_a_new_message_and_what_is_refused_is_not()
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        _node.Answer = (context, _) => PutOffAsync(context, 503, "overloaded");
        WiberApiException overloaded = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", Hello));
        _node.Answer = (context, _) => FakeApiNode.ProblemAsync(context, 400, "invalid_message");
        WiberApiException refused = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", Hello));

        Assert.True(overloaded is { MayBeStored: false, IsTransient: true });
        Assert.Equal(Hello, Assert.Single(overloaded.Unacknowledged));
        Assert.True(refused is { MayBeStored: false, IsTransient: false, Unacknowledged.Count: 0 });
    }

    [Fact]
    public async Task Messages_of_different_tries_are_not_sent_together_nor_to_another_partition()
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        OutgoingMessage again = (await LoseAsync(client, Hello, partition: 1)).Unacknowledged[0];

        await Assert.ThrowsAsync<ArgumentException>(() => client.PublishAsync("t", [again, Hello]));
        await Assert.ThrowsAsync<ArgumentException>(() => client.PublishAsync("t", again, partition: 2));
        Assert.True((await client.PublishAsync("t", again, partition: 1)).Duplicate);
    }

    [Fact]
    public async Task A_publisher_for_many_gives_back_the_whole_request_and_sends_it_with_no_other()
    {
        using var client = new WiberClient([_node.Uri], LongTimeouts.Client);
        await using var publisher = new TopicPublisher(client, "t");
        _losesAnswers = true;
        WiberApiException first = await Assert.ThrowsAsync<WiberApiException>(() => publisher.PublishAsync(Hello));
        OutgoingMessage alone = Assert.Single(first.Unacknowledged);
        WiberApiException[] errors = await Task.WhenAll(Enumerable.Range(0, 5).Select(i => Assert.ThrowsAsync<WiberApiException>(
            () => publisher.PublishAsync(OutgoingMessage.Text($"m{i}")))));
        _losesAnswers = false;
        int before = _storedCount;

        foreach (WiberApiException error in errors)
        {
            Assert.All(await client.PublishAsync("t", error.Unacknowledged), answer => Assert.True(answer.Duplicate));
        }

        PublishAnswer[] answers = await Task.WhenAll(publisher.PublishAsync(Hello), publisher.PublishAsync(alone));
        Assert.Equal([false, true], answers.Select(answer => answer.Duplicate));
        Assert.Equal(before + 1, _storedCount);
    }

    private async Task<WiberApiException> LoseAsync(WiberClient client, OutgoingMessage message, int? partition = null)
    {
        _losesAnswers = true;
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => client.PublishAsync("t", message, partition: partition));
        _losesAnswers = false;
        return error;
    }

    /// <summary>Asks to be left alone for longer than a call may take, so that it gives up at once.</summary>
    private static Task PutOffAsync(HttpContext context, int status, string code)
    {
        context.Response.Headers.RetryAfter = "60";
        return FakeApiNode.ProblemAsync(context, status, code);
    }

    private Task AnswerAsync(HttpContext context, string body)
    {
        bool isNew;
        lock (_stored)
        {
            string producer = context.Request.Headers["Wiber-Producer"].ToString();
            ulong sequence = ulong.Parse(context.Request.Headers["Wiber-Sequence"].ToString());
            if (!_stored.TryGetValue(producer, out SortedSet<ulong>? sequences))
            {
                _stored.Add(producer, sequences = []);
            }

            if (sequences.Count == 1_024 && sequence < sequences.Min)
            {
                return FakeApiNode.ProblemAsync(context, 409, "sequence_too_old");
            }

            isNew = sequences.Add(sequence);
            _storedCount += isNew ? 1 : 0;
            if (sequences.Count > 1_024)
            {
                sequences.Remove(sequences.Min);
            }
        }

        if (_losesAnswers)
        {
            return PutOffAsync(context, 504, "outcome_unknown");
        }

        bool isArray = body.StartsWith('[');
        int count = isArray ? JsonDocument.Parse(body).RootElement.GetArrayLength() : 1;
        string answer = $$"""{"topic":"t","partition":0,"offset":0,"id":"i","duplicate":{{(isNew ? "false" : "true")}}}""";
        return FakeApiNode.JsonAsync(
            context, isArray ? $"[{string.Join(',', Enumerable.Repeat(answer, count))}]" : answer);
    }
}
