using Wiber.Client.Configuration;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Replica;
using static Wiber.Node.Api.Compatibility.Seeds.SeedsTopic;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary><c>/time</c>, <c>/clock</c> and what lies under <c>/time</c>: the node's clock, and times corrected by it.</summary>
internal sealed class SeedsTimeEndpoint(
    NodeConfig nodeConfig, ReplicaLoop loop, NodeLimits limits, NodeAddresses addresses, ClockSynchronizer clocks,
    CorrectionCounts corrections, OrderedReads ordered)
{
    private const int BodyBytesMax = 64 * 1024;
    private const double AheadSecondsMax = 5;
    private const double OldSecondsMax = 60;

    /// <summary>The offset of the clock that a time was read from is added.</summary>
    private const string Method = "offset";

    /// <summary>How often the other clocks should be measured: rarer, the less the node's own drifts.</summary>
    private static readonly (double DriftMax, int Seconds)[] SyncIntervals = [(1e-9, 300), (1e-7, 120), (1e-6, 60)];

    private const int SyncIntervalLeast = 30;

    public Task HandleTimeAsync(HttpContext context)
    {
        double received = Now;
        ClockStatus status = clocks.Status;
        var time = new SeedsTime(
            ServerReceiveTime: received,
            SynchronizedTime: Seconds(status.TimeUs),
            LocalTime: Seconds(status.WallUs),
            nodeConfig.Id,
            status.IsSynchronized,
            ClockOffset: Seconds(status.OffsetUs),
            SyncAccuracy: Seconds(status.BoundUs),
            LastSyncTime: Seconds(status.LastSyncUs),
            ServerSendTime: Now);
        return JsonAnswer.WriteAsync(context.Response, time, SeedsJsonContext.Default.SeedsTime);
    }

    public Task HandleClockAsync(HttpContext context)
    {
        ClockStatus status = clocks.Status;
        (long count, double average, double max) = corrections.Values;
        var clock = new SeedsClock(
            CurrentTime: Seconds(status.WallUs),
            nodeConfig.Id,
            Timestamp: Seconds(status.WallUs),
            SeedsTimeDocument.ToSync(status, loop.Status.Membership, addresses),
            SynchronizedTime: Seconds(status.TimeUs),
            status.Skew is { } skew ? SeedsTimeDocument.ToSkew(status, skew) : new SeedsNoSkew("No data available"),
            new SeedsCorrections(count, average, max, Method),
            SeedsOrderingEndpoint.ToBuffer(ordered.Status, []));
        return JsonAnswer.WriteAsync(context.Response, clock, SeedsJsonContext.Default.SeedsClock);
    }

    public async Task HandleSyncAsync(HttpContext context)
    {
        ClockStatus status = await clocks.SyncAsync(context.RequestAborted);
        bool isPartial = status.Peers.Count > 0 && !status.Peers.Any(peer => peer.Reached);
        context.Response.StatusCode = isPartial ? StatusCodes.Status206PartialContent : StatusCodes.Status200OK;
        SeedsSync sync = SeedsTimeDocument.ToSync(status, loop.Status.Membership, addresses);
        SeedsSynced synced = isPartial
            ? new("partial", "Time synchronization completed with limited success", sync)
            : new("ok", "Time synchronization completed", sync);
        await JsonAnswer.WriteAsync(context.Response, synced, SeedsJsonContext.Default.SeedsSynced);
    }

    /// <summary>
    /// Corrects a time that was read from this machine's clock, by as much as that is off. How far other machines' clocks are off
    /// is for them to measure, by <c>/time</c>.
    /// </summary>
    public async Task HandleCorrectAsync(HttpContext context)
    {
        ClockStatus status = clocks.Status;
        double original;
        try
        {
            original = await ReadTimestampAsync(context, Seconds(status.WallUs));
        }
        catch (ProblemException exception) when (exception.Problem.Status == StatusCodes.Status400BadRequest)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            await JsonAnswer.WriteAsync(context.Response, new SeedsNotice("error", exception.Problem.Detail), SeedsJsonContext.Default.SeedsNotice);
            return;
        }

        double offset = Seconds(status.OffsetUs);
        double corrected = original + offset;
        corrections.Add(Math.Abs(offset));
        long? correctedUs = Microseconds(corrected);
        var accuracy = new SeedsAccuracy(Seconds(status.BoundUs), Seconds(correctedUs - status.BoundUs), Seconds(correctedUs + status.BoundUs));
        var result = new SeedsCorrected("ok", original, corrected, new SeedsCorrectionInfo(offset, Method, Math.Abs(offset)), accuracy);
        await JsonAnswer.WriteAsync(context.Response, result, SeedsJsonContext.Default.SeedsCorrected);
    }

    public Task HandleStatsAsync(HttpContext context)
    {
        ClockStatus status = clocks.Status;
        ReorderStatus reads = ordered.Status;
        (long count, double average, double max) = corrections.Values;
        var statistics = new SeedsStatistics(
            Seconds(status.TimeUs),
            nodeConfig.Id,
            new SeedsSyncStats(
                status.IsSynchronized, status.SuccessRate, status.SyncAttempts, status.SuccessfulSyncs, Seconds(status.OffsetUs),
                Seconds(status.BoundUs), status.Peers.Count),
            status.Skew is { } skew ? Summarize(SeedsTimeDocument.ToSkew(status, skew)) : null,
            new SeedsCorrectionStats(count, average, max, Method),
            new SeedsOrderingStats(
                reads.Held, reads.Utilization, reads.Reordered, reads.Delivered, SeedsOrderingEndpoint.ReorderRate(reads),
                SeedsOrderingEndpoint.AverageAge(reads)));
        return JsonAnswer.WriteAsync(context.Response, new SeedsStats("ok", statistics), SeedsJsonContext.Default.SeedsStats);
    }

    /// <summary>The counts of corrections and of ordered reads begin anew.</summary>
    public Task HandleResetAsync(HttpContext context)
    {
        corrections.Reset();
        ordered.ResetCounts();
        return JsonAnswer.WriteAsync(
            context.Response, new SeedsNotice("ok", "Reset 2 statistics modules", Now), SeedsJsonContext.Default.SeedsNotice);
    }

    private double Now => Seconds(clocks.Clock.Read().TimeUs);

    private static SeedsSkewStats Summarize(SeedsSkew skew) => new(
        skew.CurrentSkew, skew.DriftRate, skew.Measurements, skew.StdDeviation, skew.Acceptable, RecommendInterval(Math.Abs(skew.DriftRate ?? 0)));

    private static int RecommendInterval(double drift)
    {
        foreach ((double driftMax, int seconds) in SyncIntervals)
        {
            if (drift < driftMax)
            {
                return seconds;
            }
        }

        return SyncIntervalLeast;
    }

    private async Task<double> ReadTimestampAsync(HttpContext context, double wallSeconds)
    {
        using RequestBody body = await RequestBody.ReadAsync(
            context.Request, limits.RequestBytes, context.RequestAborted, BodyBytesMax);
        double? given = SeedMessageReader.ReadTimestamp(body.Memory);
        string? problem = given switch
        {
            null => "Missing timestamp parameter",
            { } seconds when seconds - wallSeconds > AheadSecondsMax =>
                "Invalid timestamp: timestamp is implausibly ahead of local clock",
            { } seconds when wallSeconds - seconds > OldSecondsMax => "Invalid timestamp: timestamp is excessively old",
            _ => null,
        };
        return problem is null ? given!.Value : throw new ProblemException(Problem.InvalidMessage(problem));
    }
}

/// <summary>What <c>/time/correct</c> did since the node started or the counts were reset. For any number of threads.</summary>
internal sealed class CorrectionCounts
{
    private readonly Lock _gate = new();
    private long _count;
    private double _sum;
    private double _max;

    /// <summary>How many times were corrected, and by how many seconds on average and at most.</summary>
    public (long Count, double Average, double Max) Values
    {
        get
        {
            lock (_gate)
            {
                return (_count, _count == 0 ? 0 : _sum / _count, _max);
            }
        }
    }

    /// <param name="magnitude">By how many seconds.</param>
    public void Add(double magnitude)
    {
        lock (_gate)
        {
            _count++;
            _sum += magnitude;
            _max = Math.Max(_max, magnitude);
        }
    }

    public void Reset()
    {
        lock (_gate)
        {
            (_count, _sum, _max) = (0, 0, 0);
        }
    }
}
