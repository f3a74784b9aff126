using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The consumer groups in short. A page that shows one of them asks for its partitions itself.</summary>
internal sealed class GroupsFeed(GatewayContext gateway, GroupLags lags) : ILiveFeed
{
    private const int GroupsMax = 200;

    /// <summary>Questions that are open at a time.</summary>
    private const int AskingMax = 16;

    public string Name => "groups";

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public TimeSpan? IdleInterval => TimeSpan.FromSeconds(30);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        GroupsFrame frame = await FindAsync(null, cancellationToken);
        lags.Add(frame.Groups, DateTimeOffset.UtcNow);
        return JsonSerializer.SerializeToUtf8Bytes(frame, GatewayJsonContext.Default.GroupsFrame);
    }

    /// <summary><c>GET /cluster/groups?contains=</c>.</summary>
    public async Task HandleSearchAsync(HttpContext context) => await JsonAnswer.WriteAsync(
        context,
        await FindAsync(context.Request.Query["contains"].ToString() is { Length: > 0 } text ? text : null, context.RequestAborted),
        GatewayJsonContext.Default.GroupsFrame);

    /// <summary><c>GET /live/groups/{group}</c>.</summary>
    public async Task HandleGroupAsync(HttpContext context)
    {
        GroupDescription group = await gateway.Client.GetGroupAsync(
            GroupSegment.Decode((string)context.Request.RouteValues["group"]!), context.RequestAborted);
        await JsonAnswer.WriteAsync(context, new GroupView(GroupHead.Of(group), group), GatewayJsonContext.Default.GroupView);
    }

    /// <summary>The count stops at one more than the list holds, because a list of all groups can take megabytes.</summary>
    private async Task<GroupsFrame> FindAsync(string? text, CancellationToken cancellationToken)
    {
        IReadOnlyList<GroupSummary> all = await gateway.Poller.FindGroupsAsync(text, GroupsMax + 1, cancellationToken);
        string[] names = [.. all.Select(group => group.Group).Take(GroupsMax).Order(StringComparer.Ordinal)];
        var groups = new GroupHead?[names.Length];
        await Parallel.ForAsync(
            0,
            names.Length,
            new ParallelOptions { MaxDegreeOfParallelism = AskingMax, CancellationToken = cancellationToken },
            async (i, token) => groups[i] = await DescribeAsync(names[i], token));
        GroupHead[] found = [.. groups.OfType<GroupHead>()];
        return new GroupsFrame(found, all.Count > GroupsMax ? all.Count : found.Length);
    }

    private async Task<GroupHead?> DescribeAsync(string group, CancellationToken cancellationToken)
    {
        try
        {
            return GroupHead.Of(await gateway.Poller.GetGroupAsync(group, cancellationToken));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            // Deleted since it was listed.
            return null;
        }
    }
}

/// <summary>How far consumer groups were behind over the last hours. Thread-safe.</summary>
internal sealed class GroupLags
{
    private const long IntervalMs = 20_000;
    private const long SpanMs = 6 * 60 * 60_000;

    private readonly Lock _sync = new();
    private readonly Dictionary<string, Queue<(long At, long Lag)>> _lags = [];
    private long _addedAt;

    /// <summary>Takes the lags of now, if the last ones are old enough.</summary>
    /// <param name="groups">All groups that there are; others are forgotten.</param>
    /// <param name="now">The time.</param>
    public void Add(IReadOnlyCollection<GroupHead> groups, DateTimeOffset now)
    {
        long at = now.ToUnixTimeMilliseconds();
        lock (_sync)
        {
            if (at - _addedAt < IntervalMs)
            {
                return;
            }

            _addedAt = at;
            foreach (string gone in _lags.Keys.Except(groups.Select(group => group.Group)).ToArray())
            {
                _lags.Remove(gone);
            }

            foreach (GroupHead group in groups)
            {
                if (!_lags.TryGetValue(group.Group, out Queue<(long At, long Lag)>? points))
                {
                    _lags[group.Group] = points = new Queue<(long At, long Lag)>();
                }

                points.Enqueue((at, group.Lag));
                while (points.Peek().At < at - SpanMs)
                {
                    points.Dequeue();
                }
            }
        }
    }

    /// <summary>The lags of a group, the oldest first, each behind its time in milliseconds since 1970.</summary>
    public long[][] Of(string group)
    {
        lock (_sync)
        {
            return _lags.TryGetValue(group, out Queue<(long At, long Lag)>? points)
                ? [.. points.Select(point => new[] { point.At, point.Lag })]
                : [];
        }
    }

    /// <summary><c>GET /cluster/groups/{group}/lag</c>.</summary>
    public Task HandleAsync(HttpContext context) => JsonAnswer.WriteAsync(
        context,
        new LagAnswer(Of(GroupSegment.Decode((string)context.Request.RouteValues["group"]!))),
        GatewayJsonContext.Default.LagAnswer);
}
