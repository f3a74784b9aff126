using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Queues;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>What the nodes hold back for reads in the order of timestamps.</summary>
internal sealed class OrderingFeed(GatewayContext gateway) : ILiveFeed
{
    public string Name => "ordering";

    public TimeSpan Interval => TimeSpan.FromMilliseconds(700);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        OrderingStatus[] nodes =
            await NodeQueries.AskAllAsync(gateway.Cluster, gateway.Poller.GetOrderingAsync, cancellationToken);
        return JsonSerializer.SerializeToUtf8Bytes(new OrderingFrame(nodes), GatewayJsonContext.Default.OrderingFrame);
    }
}

/// <summary>The nodes' clocks and what they know of each other's.</summary>
internal sealed class TimeFeed(GatewayContext gateway) : ILiveFeed
{
    public string Name => "time";

    public TimeSpan Interval => TimeSpan.FromSeconds(1.5);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        NodeTime[] nodes = await NodeQueries.AskAllAsync(gateway.Cluster, gateway.Poller.GetTimeAsync, cancellationToken);
        return JsonSerializer.SerializeToUtf8Bytes(new TimeFrame(nodes), GatewayJsonContext.Default.TimeFrame);
    }
}

/// <summary>The topics.</summary>
internal sealed class TopicsFeed(TopicWatch watch, OwnTopicsCache owners) : ILiveFeed
{
    private const int TopicsMax = 500;

    public string Name => "topics";

    public TimeSpan Interval => TimeSpan.FromSeconds(1.5);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken) => JsonSerializer.SerializeToUtf8Bytes(
        await FindAsync("", cancellationToken), GatewayJsonContext.Default.TopicsFrame);

    /// <summary><c>GET /cluster/topics?contains=</c>.</summary>
    public async Task HandleSearchAsync(HttpContext context) => await JsonAnswer.WriteAsync(
        context,
        await FindAsync(context.Request.Query["contains"].ToString(), context.RequestAborted),
        GatewayJsonContext.Default.TopicsFrame);

    /// <summary>Names that begin with the text come first, so that a topic is always found by its whole name.</summary>
    private async Task<TopicsFrame> FindAsync(string text, CancellationToken cancellationToken)
    {
        TopicLook look = await watch.LookAsync(cancellationToken);
        OwnTopics own = await owners.GetAsync(look.Topics.Count, cancellationToken);
        WatchedTopic[] matches = [.. look.Topics.Where(each => each.Topic.Topic.Contains(text, StringComparison.OrdinalIgnoreCase))];
        IEnumerable<WatchedTopic> first = matches.OrderBy(each => !each.Topic.Topic.StartsWith(text, StringComparison.Ordinal))
            .ThenBy(each => each.Topic.Topic, StringComparer.Ordinal).Take(TopicsMax);
        return new TopicsFrame(
            [.. first.Select(each => TopicHead.Of(each, own))],
            matches.Length,
            matches.Count(each => own.FindQueue(each.Topic.Topic) is not null));
    }
}

/// <summary>
/// A question that is asked again and again, one at a time: whoever looks waits only a moment, and gets the last answer while the
/// next is still open. So a node that is halted does not hold up what is known of the others.
/// </summary>
internal sealed class Patient<T>(Func<CancellationToken, Task<T>> ask, TimeSpan patience)
    where T : class
{
    /// <summary>Who has not looked for so long begins anew.</summary>
    private const long StaleAfterMs = 3_000;

    private Task<T?>? _asking;
    private long _lookedAt;
    private long _answeredAt;

    /// <summary>The last answer; null if the last question had none.</summary>
    public T? Answer { get; private set; }

    /// <summary>Why the last question that ended had no answer; null if it had one.</summary>
    public WiberApiException? Failure { get; private set; }

    /// <summary>For how long there has been no answer; 0 if the last question had one at once.</summary>
    public long SilentMs => _asking is null && Answer is not null ? 0 : Environment.TickCount64 - _answeredAt;

    /// <summary>Asks, or waits a moment for what was asked before.</summary>
    public async Task<T?> LookAsync(CancellationToken cancellationToken)
    {
        long now = Environment.TickCount64;
        if (now - _lookedAt > StaleAfterMs)
        {
            (_asking, Answer, _answeredAt) = (null, null, now);
        }

        _lookedAt = now;
        _asking ??= AskAsync(cancellationToken);
        await Task.WhenAny(_asking, Task.Delay(patience, cancellationToken));
        cancellationToken.ThrowIfCancellationRequested();
        if (_asking.IsCompleted)
        {
            // A question that fails is told once, and does not keep the next from being asked.
            Task<T?> asked = _asking;
            (_asking, Answer) = (null, null);
            Answer = await asked;
            _answeredAt = Answer is null ? _answeredAt : Environment.TickCount64;
        }

        return Answer;
    }

    private async Task<T?> AskAsync(CancellationToken cancellationToken)
    {
        try
        {
            T answer = await ask(cancellationToken);
            Failure = null;
            return answer;
        }
        catch (WiberApiException error)
        {
            // That nobody answers is the answer.
            Failure = error;
            return null;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
