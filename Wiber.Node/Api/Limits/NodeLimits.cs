using Microsoft.AspNetCore.Connections;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Compatibility.Chat;
using Wiber.Node.Api.Compatibility.Lines;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Metrics;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Limits;

/// <summary>How much a node takes and holds at a time, by whatever protocol it comes, and how much of that is used.</summary>
internal sealed class NodeLimits(LimitOptions options, OpenFiles? files = null)
{
    /// <summary>What cluster.toml says.</summary>
    public LimitOptions Options => options;

    /// <summary>Bytes of request bodies.</summary>
    public ResourceLimit RequestBytes { get; } = new(options.RequestBytesMax);

    /// <summary>The Kafka requests that a publish rate may delay, with their input buffers. The other half is left to other clients.</summary>
    public FairMemory ThrottledBytes { get; } = new(options.RequestBytesMax / 2);

    /// <summary>Bytes of messages in answers that are being taken.</summary>
    public FairMemory AnswerBytes { get; } = new(options.AnswerBytesMax);

    /// <summary>Bytes of messages that streams and subscriptions are giving out.</summary>
    public FairMemory StreamBytes { get; } = new(options.StreamBytesMax);

    /// <summary>Bytes that ordered reads hold back.</summary>
    public ResourceLimit OrderedBytes { get; } = new(ApiLimits.OrderedBytesHeldMax);

    /// <summary>Connections of clients by HTTP.</summary>
    public ResourceLimit Connections { get; } = new(options.ConnectionsMax);

    /// <summary>Connections of other nodes. A limit of its own, so that clients cannot lock them out.</summary>
    public ResourceLimit PeerConnections { get; } = new(ApiLimits.PeerConnectionsMax);

    public ResourceLimit LineConnections { get; } = new(LineLimits.ConnectionsMax);

    public ResourceLimit ChatConnections { get; } = new(ChatLimits.ConnectionsMax);

    public ResourceLimit KafkaConnections { get; } = new(options.ConnectionsMax);

    /// <summary>
    /// A Kafka connection without a request for this long is closed. It is Kafka's default, and longer than the five minutes after which
    /// idle clients refresh their metadata.
    /// </summary>
    public TimeSpan KafkaIdleTimeout { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>The files of the process; null where the system has no limit for them.</summary>
    public OpenFiles? Files => files;

    /// <summary>Requests that are passed on to the leader: each takes a second connection.</summary>
    public ResourceLimit Forwarded { get; } =
        new(Math.Min(ApiLimits.ForwardedMax, (files?.ClientsMax ?? long.MaxValue) / 4));

    /// <summary>Streams of messages by HTTP.</summary>
    public ResourceLimit Streams { get; } = new(options.StreamsMax);

    /// <summary>All of them, as they are named to those who watch.</summary>
    public IReadOnlyList<(string Name, ResourceLimit Limit)> All =>
    [
        ("request_bytes", RequestBytes),
        ("answer_bytes", AnswerBytes.Total),
        ("stream_bytes", StreamBytes.Total),
        ("ordered_bytes", OrderedBytes),
        ("connections", Connections),
        ("peer_connections", PeerConnections),
        ("line_connections", LineConnections),
        ("chat_connections", ChatConnections),
        ("kafka_connections", KafkaConnections),
        ("streams", Streams),
        ("forwarded_requests", Forwarded),
    ];

    /// <summary>Before messages of an answer are read: only then it is known how much they are.</summary>
    /// <exception cref="ProblemException">The node holds as much as it may for readers who take it slowly.</exception>
    public void RequireAnswerRoom(in Caller caller)
    {
        if (!AnswerBytes.HasRoom(caller.Grant?.Name))
        {
            throw new ProblemException(Problem.Overloaded() with
            {
                Detail =
                    "this node has reached its memory limit for responses (answer_bytes_max); "
                    + "retry later, or read from another node",
            });
        }
    }

    /// <summary>Counts messages of an answer until they are given out.</summary>
    public MemoryUse HoldAnswer(in Caller caller, IEnumerable<StoredMessage> messages) =>
        AnswerBytes.Hold(caller.Grant?.Name, messages.Sum(message => (long)message.Bytes));

    /// <summary>Counts a stream until it ends.</summary>
    /// <exception cref="ProblemException">As many are open as may be.</exception>
    public LimitUse OpenStream() => Open(Streams, "open streams");

    /// <summary>Counts a request that is passed on to the leader until it is answered. Admins have a reserve.</summary>
    /// <exception cref="ProblemException">As many are passed on as may be.</exception>
    public LimitUse OpenForwarded(in Caller caller) =>
        caller.Grant is { } grant && Authorization.IsAdmin(grant) && Forwarded.Used < Forwarded.Max + ConnectionReserve.ConnectionsMax
            ? LimitUse.Of(Forwarded, 1)
            : Open(Forwarded, "requests being forwarded to the leader");

    private static LimitUse Open(ResourceLimit limit, string what) =>
        LimitUse.TryOf(limit, 1) ?? throw new ProblemException(Problem.Overloaded() with
        {
            Detail = $"this node has reached its limit of {limit.Max} {what}; retry later, or use another node",
        });
}

/// <summary>A part of a limit that is in use until this is disposed.</summary>
internal readonly struct LimitUse : IDisposable
{
    private readonly ResourceLimit _limit;
    private readonly long _amount;

    private LimitUse(ResourceLimit limit, long amount)
    {
        _limit = limit;
        _amount = amount;
    }

    /// <summary>Uses a part, also where no more is left: what is there already can only be counted.</summary>
    public static LimitUse Of(ResourceLimit limit, long amount)
    {
        limit.Take(amount);
        return new LimitUse(limit, amount);
    }

    /// <summary>Uses a part if it is left.</summary>
    public static LimitUse? TryOf(ResourceLimit limit, long amount) =>
        limit.TryTake(amount) ? new LimitUse(limit, amount) : null;

    public void Dispose() => _limit.Return(_amount);
}

/// <summary>Closes the connections that exceed a limit, or passes them to the reserve if there is one.</summary>
internal sealed class ConnectionLimit(ResourceLimit limit, ConnectionReserve? reserve)
{
    public ConnectionDelegate Limit(ConnectionDelegate next) => async connection =>
    {
        if (reserve?.IsRequiredFor(connection) == true || !limit.TryTake())
        {
            await (reserve?.RunAsync(connection, next) ?? Task.CompletedTask);
            return;
        }

        try
        {
            await next(connection);
        }
        finally
        {
            limit.Return();
        }
    };
}

/// <summary>How much of each limit is used: families with the limit's name as label, so that one alert covers all.</summary>
internal static class LimitMetrics
{
    private const string Label = "limit";

    public static IEnumerable<Metric> Of(NodeLimits limits, ClusterLimits cluster) =>
    [
        Metric.Gauges(
            "wiber.limit.used",
            MetricUnit.Count,
            "Current usage of a limit, in bytes if its name ends in _bytes.",
            () =>
            [
                .. limits.All.Select(each => MetricSample.Of(each.Limit.Used, Label, each.Name)),
                .. OfFiles(limits, _ => OpenFiles.Count()),
                .. cluster.All.Select(each => MetricSample.Of(each.Used, Label, each.Name)),
            ]),
        Metric.Gauges(
            "wiber.limit.max",
            MetricUnit.Count,
            "Maximum value of a limit.",
            () =>
            [
                .. limits.All.Select(each => MetricSample.Of(each.Limit.Max, Label, each.Name)),
                .. OfFiles(limits, files => files.Max),
                .. cluster.All.Select(each => MetricSample.Of(each.Max, Label, each.Name)),
            ]),
        Metric.Counters(
            "wiber.limit.refused",
            MetricUnit.Count,
            "Times that a request or connection was rejected or delayed because a limit was reached.",
            () =>
            [
                .. limits.All.Select(each => MetricSample.Of(each.Limit.Refused, Label, each.Name)),
                .. OfFiles(limits, files => files.Refused),
            ]),
    ];

    private static MetricSample[] OfFiles(NodeLimits limits, Func<OpenFiles, long> figure) =>
        limits.Files is { } files ? [MetricSample.Of(figure(files), Label, "open_files")] : [];
}
