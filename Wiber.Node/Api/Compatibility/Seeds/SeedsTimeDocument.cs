using System.Text.Json.Serialization;
using Wiber.Node.Api.Json;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using static Wiber.Node.Api.Compatibility.Seeds.SeedsTopic;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>Converts the status of a node's clock to the documents of the ds_messaging API.</summary>
internal static class SeedsTimeDocument
{
    private const double RatePerPpm = 1e-6;

    public static SeedsSync ToSync(ClockStatus status, Membership membership, NodeAddresses addresses)
    {
        return new SeedsSync(
            status.IsSynchronized,
            ClockOffset: Seconds(status.OffsetUs),
            NetworkDelay: Seconds(status.DelayUs),
            SyncAccuracy: Seconds(status.BoundUs),
            DriftRate: status.DriftPpm * RatePerPpm,
            PredictedOffset: Seconds(status.PredictedOffsetUs),
            status.OffsetHistorySize,
            LastSyncTime: Seconds(status.LastSyncUs),
            status.SyncAttempts,
            status.SuccessfulSyncs,
            status.SuccessRate,
            PeerOffsets: ByUrl(peer => peer.OffsetUs),
            PeerDelays: ByUrl(peer => peer.DelayUs));

        Dictionary<string, double> ByUrl(Func<PeerClock, long?> value)
        {
            var seconds = new Dictionary<string, double>();
            foreach (Member member in membership.Members)
            {
                if (status.Peers.FirstOrDefault(peer => peer.Node == member.Id.Value) is { } peer && value(peer) is { } us)
                {
                    seconds[JsonText.BaseAddress(addresses.ClientUri(member))] = Seconds(us);
                }
            }

            return seconds;
        }
    }

    public static SeedsSkew ToSkew(ClockStatus status, SkewStatistics skew) => new(
        CurrentSkew: Seconds(skew.CurrentUs),
        DriftRate: status.DriftPpm * RatePerPpm,
        Measurements: skew.Count,
        MeanOffset: skew.MeanUs / UsPerSecond,
        MedianOffset: skew.MedianUs / UsPerSecond,
        StdDeviation: skew.DeviationUs / UsPerSecond,
        MinOffset: Seconds(skew.MinUs),
        MaxOffset: Seconds(skew.MaxUs),
        Range: Seconds(skew.MaxUs - skew.MinUs),
        Acceptable: status.IsInBound ?? false,
        LastAnalysis: Seconds(status.LastSyncUs),
        status.Peers.ToDictionary(peer => peer.Node, peer => new SeedsPeerSkew(Seconds(peer.OffsetUs), peer.DriftPpm * RatePerPpm)));
}

internal sealed record SeedsTime(
    double ServerReceiveTime, double SynchronizedTime, double LocalTime, string NodeId, bool IsSynchronized, double ClockOffset,
    double? SyncAccuracy, double? LastSyncTime, double ServerSendTime);

/// <summary>The analysis is a <see cref="SeedsSkew"/>, or a <see cref="SeedsNoSkew"/> before the first measurement.</summary>
internal sealed record SeedsClock(
    double CurrentTime, string NodeId, double Timestamp, SeedsSync TimeSynchronization, double SynchronizedTime, object ClockSkewAnalysis,
    SeedsCorrections TimestampCorrection, SeedsBuffer MessageOrdering);

internal sealed record SeedsSync(
    bool Synchronized, double ClockOffset, double? NetworkDelay, double? SyncAccuracy, double? DriftRate, double PredictedOffset,
    int OffsetHistorySize, double? LastSyncTime, long SyncAttempts, long SuccessfulSyncs, double SuccessRate,
    Dictionary<string, double> PeerOffsets, Dictionary<string, double> PeerDelays);

internal sealed record SeedsSkew(
    double CurrentSkew, double? DriftRate, int Measurements, double MeanOffset, double MedianOffset, double StdDeviation, double MinOffset,
    double MaxOffset, double Range, bool Acceptable, double? LastAnalysis, Dictionary<string, SeedsPeerSkew> PeerStatistics);

internal sealed record SeedsNoSkew(string Error);

/// <summary>The node keeps no history of a peer's clock, so the statistics are null.</summary>
internal sealed record SeedsPeerSkew(
    double? CurrentOffset, double? DriftRate, int? Measurements = null, double? MeanOffset = null, double? StdDeviation = null);

internal sealed record SeedsCorrections(
    long CorrectionsApplied, double AverageCorrectionMagnitude, double MaxCorrectionMagnitude, string CurrentMethod);

internal sealed record SeedsSynced(string Status, string Message, SeedsSync SyncStatus);

internal sealed record SeedsCorrected(
    string Status, double OriginalTimestamp, double CorrectedTimestamp, SeedsCorrectionInfo CorrectionInfo, SeedsAccuracy EstimatedAccuracy);

internal sealed record SeedsCorrectionInfo(double AppliedOffset, string Method, double Magnitude);

internal sealed record SeedsNotice(
    string Status, string Message, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? Timestamp = null);

internal sealed record SeedsStats(string Status, SeedsStatistics Statistics);

internal sealed record SeedsStatistics(
    double Timestamp, string NodeId, SeedsSyncStats Synchronization,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] SeedsSkewStats? ClockSkew, SeedsCorrectionStats TimestampCorrection,
    SeedsOrderingStats MessageOrdering);

internal sealed record SeedsSyncStats(
    bool IsSynchronized, double SuccessRate, long Attempts, long Successful, double CurrentOffset, double? Accuracy, int PeerCount);

internal sealed record SeedsSkewStats(
    double CurrentSkew, double? DriftRate, int Measurements, double StdDeviation, bool Acceptable, int RecommendedSyncInterval);

internal sealed record SeedsCorrectionStats(long CorrectionsApplied, double AverageMagnitude, double MaxMagnitude, string Method);

internal sealed record SeedsOrderingStats(
    int BufferSize, double Utilization, long Reordered, long Delivered, double ReorderRate, double AverageAge);
