using Wiber.Node.Api.Json;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>/v1/time</c>: what this node's clock says and what that rests on. Its two times make it a client's side of a four-timestamp
/// exchange. Any node answers for itself.
/// </summary>
internal sealed class TimeEndpoint(NodeId self, ClockSynchronizer clocks)
{
    public Task HandleAsync(HttpContext context)
    {
        ClockReading received = clocks.Clock.Read();
        return AnswerAsync(context, clocks.Status, received);
    }

    /// <summary>Measures all clocks now, and answers with what came of it.</summary>
    public async Task HandleSyncAsync(HttpContext context)
    {
        ClockReading received = clocks.Clock.Read();
        ClockStatus status = await clocks.SyncAsync(context.RequestAborted);
        await AnswerAsync(context, status, received);
    }

    public Task HandleStatisticsAsync(HttpContext context) => JsonAnswer.WriteAsync(
        context.Response, TimeDocument.ToStatistics(self.Value, clocks.Status), WiberJsonContext.Default.NodeTimeStatistics);

    private Task AnswerAsync(HttpContext context, ClockStatus status, ClockReading received) => JsonAnswer.WriteAsync(
        context.Response, TimeDocument.Of(self.Value, status, received, clocks.Clock), WiberJsonContext.Default.NodeTime);
}

/// <summary>Converts the status of a node's clock to the documents of the API.</summary>
internal static class TimeDocument
{
    public static NodeTime Of(string node, ClockStatus status, ClockReading received, SynchronizedClock clock) => new()
    {
        Node = node,
        ReceiveTimeUs = received.TimeUs,
        State = ClockStateText.Of(status.State),
        OffsetUs = status.OffsetUs,
        BoundUs = status.BoundUs,
        InBound = status.IsInBound,
        TimestampsAheadUs = status.TimestampsAheadUs,
        Time = JsonText.ToDate(status.TimeUs),
        WallTime = JsonText.ToDate(status.WallUs),
        Source = status.Source,
        Reign = (long)status.Reign,
        SlewRemainingUs = status.SlewRemainingUs,
        OutsideUs = status.OutsideUs,
        DelayUs = status.DelayUs,
        DriftPpm = Round(status.DriftPpm),
        PredictedOffsetUs = status.PredictedOffsetUs,
        LastSync = FindLastSync(status),
        SyncAttempts = status.SyncAttempts,
        SuccessfulSyncs = status.SuccessfulSyncs,
        Peers = [.. status.Peers.Select(peer => peer with { DriftPpm = Round(peer.DriftPpm) })],
        NtpServers = [.. status.NtpServers.Select(Describe)],

        // Last, so that the time to build the rest does not count as network delay.
        SendTimeUs = clock.Read().TimeUs,
    };

    public static NodeTimeStatistics ToStatistics(string node, ClockStatus status) => new()
    {
        Node = node,
        State = ClockStateText.Of(status.State),
        OffsetUs = status.OffsetUs,
        BoundUs = status.BoundUs,
        InBound = status.IsInBound,
        TimestampsAheadUs = status.TimestampsAheadUs,
        DriftPpm = Round(status.DriftPpm),
        LastSync = FindLastSync(status),
        SyncAttempts = status.SyncAttempts,
        SuccessfulSyncs = status.SuccessfulSyncs,
        SuccessRate = Math.Round(status.SuccessRate, 4),
        Offsets = status.Skew is { } skew ? Describe(skew) : null,
    };

    public static ClockSummary Summarize(ClockStatus status) => new()
    {
        State = ClockStateText.Of(status.State),
        OffsetUs = status.OffsetUs,
        BoundUs = status.BoundUs,
        InBound = status.IsInBound,
        TimestampsAheadUs = status.TimestampsAheadUs,
    };

    private static OffsetStatistics Describe(SkewStatistics skew) => new()
    {
        Count = skew.Count,
        CurrentUs = skew.CurrentUs,
        MeanUs = Math.Round(skew.MeanUs, 3),
        MedianUs = skew.MedianUs,
        DeviationUs = Math.Round(skew.DeviationUs, 3),
        MinUs = skew.MinUs,
        MaxUs = skew.MaxUs,
    };

    private static NtpServerStatus Describe(NtpMeasurement server) =>
        new() { Server = server.Server, Stratum = server.Stratum, DelayUs = server.DelayUs, Problem = server.Problem };

    private static DateTimeOffset? FindLastSync(ClockStatus status) => status.LastSyncUs is { } us ? JsonText.ToDate(us) : null;

    private static double? Round(double? ppm) => ppm is { } known ? Math.Round(known, 3) : null;
}

/// <summary>States of a clock as the API names them.</summary>
internal static class ClockStateText
{
    public static string Of(ClockState state) => state switch
    {
        ClockState.Leading => "leading",
        ClockState.Following => "following",
        ClockState.Holdover => "holdover",
        _ => "unsynchronized",
    };
}
