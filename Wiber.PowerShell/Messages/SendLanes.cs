using System.Management.Automation;
using Wiber.Client.Publishing;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>The lanes on which a pipeline sends, each in its order: one for each cluster, topic and partition that was asked for.</summary>
/// <param name="cmdlet">The cmdlet that sends.</param>
/// <param name="session">The session, whose consumers commit only after these messages are acknowledged.</param>
/// <param name="acks">When a message counts as acknowledged, or null for the topic's setting.</param>
internal sealed class SendLanes(WiberCommand cmdlet, Guid session, Acks? acks)
{
    /// <summary>The most topics of one pipeline.</summary>
    public const int TopicsMax = 64;

    private const int LanesMax = 1_024;

    /// <summary>How long a request should take on a slow link, unless -RequestTimeout is too short for that.</summary>
    private static readonly TimeSpan RequestDuration = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(string Cluster, string Topic, int? Partition), SendLane> _lanes = [];

    /// <inheritdoc cref="SendLane.OmitsStored"/>
    public bool OmitsStored { get; init; }

    /// <summary>All lanes.</summary>
    public IReadOnlyCollection<SendLane> All => _lanes.Values;

    /// <summary>How many messages were acknowledged.</summary>
    public PublishTally Tally => new(All.Sum(lane => lane.AcknowledgedCount), All.Sum(lane => lane.DuplicateCount));

    /// <summary>A pipeline has too many places to send to.</summary>
    public static CommandException TooMany() => new(
        new Failure("TooManyTargets", ErrorCategory.LimitsExceeded, "Use a separate pipeline for each topic.", EndsPipeline: true),
        $"a pipeline can send to at most {TopicsMax} topics and {LanesMax} partitions, counted across all clusters");

    /// <summary>Adds the number of stored messages to an error that ends the pipeline.</summary>
    public WiberApiException AddTally(WiberApiException error) =>
        new(error.Code, error.Status, $"{error.Detail}; {Tally} before this error, later input not sent", error);

    /// <summary>Returns the lane to a destination, and opens it for the first message. It can be a queue instead of a topic.</summary>
    /// <exception cref="CommandException">There are too many.</exception>
    public SendLane Find(
        ClusterConnection connection, string topic, int? partition, bool isQueue = false, ParentJob? parent = null)
    {
        (string, string, int?) key = (connection.ConfigOrAddresses, topic, partition);
        if (_lanes.TryGetValue(key, out SendLane? lane))
        {
            return lane;
        }

        if (_lanes.Count >= LanesMax)
        {
            throw TooMany();
        }

        long requests = 0;
        PublishTarget target = isQueue ? PublishTarget.Queue(topic, parent) : new(topic, acks, partition);
        lane = new SendLane(
            connection.ConfigOrAddresses,
            (messages, token) => connection.LoopRouter.PublishAsync(target, messages, isFirstOfCall: ++requests == 1, token),
            cmdlet.StopToken,
            TimeSpan.FromTicks(Math.Min(RequestDuration.Ticks, connection.Options.CallTimeout.Ticks / 4)))
        {
            OmitsStored = OmitsStored,
        };
        _lanes.Add(key, lane);

        // A call without piped input reports its own result before it returns, and the script may catch that error.
        if (cmdlet.MyInvocation.ExpectingInput)
        {
            OpenSenders.Add(session, lane);
        }

        return lane;
    }

    /// <summary>
    /// Ends the sending. If it was not stopped, another command of the pipeline failed, or this one: what went through it before is
    /// stored all the same.
    /// </summary>
    public void Close()
    {
        if (!cmdlet.StopToken.IsCancellationRequested)
        {
            // A request that makes no progress fails, which ends its lane.
            Task.WhenAll(_lanes.Values.Select(lane => lane.Batcher.CompleteAsync(Timeout.InfiniteTimeSpan))).GetAwaiter().GetResult();
        }

        foreach (SendLane lane in _lanes.Values)
        {
            OpenSenders.Remove(lane);
            lane.DisposeAsync().AsTask().GetAwaiter().GetResult();
        }

        cmdlet.ReportIfAbandoned(_lanes.Values.Select(lane => lane.FindUnreportedError()).FirstOrDefault(error => error is not null));
        _lanes.Clear();
    }
}
