using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>Describes the progress of a node that is receiving the log, a snapshot or the archive from other nodes.</summary>
public sealed record CatchUpStatus
{
    /// <summary>A healthy follower under load lags too, but by less than this size or time.</summary>
    private const long LagBytesMin = 256 * 1024;
    private const long LagMsMin = 2_000;

    /// <summary>Gets the estimated number of bytes that the node has yet to receive.</summary>
    public long RemainingBytes { get; init; }

    /// <summary>Gets the rate at which the node received data in the last 5 seconds.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>Gets the estimated time left without new writes, in milliseconds, or null if no data is arriving.</summary>
    public long? RemainingMs => BytesPerSecond > 0 ? RemainingBytes * 1_000 / BytesPerSecond : null;

    /// <summary>Returns the size, the rate and the time left, for display.</summary>
    public override string ToString() => RemainingMs is { } ms
        ? $"{Quantity.RoughBytes(RemainingBytes)} left at {Quantity.RoughBytes(BytesPerSecond)}/s, about {Quantity.RoughTime(Math.Max(ms, 1_000))}"
        : $"{Quantity.RoughBytes(RemainingBytes)} left, but no data is arriving";

    /// <summary>Returns null if the node is current, or if it or the leader does not report the measurements.</summary>
    internal static CatchUpStatus? Of(NodeStatus? node, NodeStatus? leader)
    {
        if (node?.ReceivedBytesPerSecond is not { } rate || leader?.Peers is null)
        {
            return null;
        }

        long bytes = Array.Find(leader.ReadPeers(), peer => peer.Id == node.Node)?.LagBytes ?? 0;
        if (node.Storage is { MissingEntries: > 0 } storage && leader.Storage is { } source)
        {
            bytes += Math.Max(0, source.ArchiveBytes - storage.ArchiveBytes - storage.FetchedBytes);
        }

        var status = new CatchUpStatus { RemainingBytes = bytes, BytesPerSecond = rate };
        return bytes < LagBytesMin || status.RemainingMs < LagMsMin ? null : status;
    }
}
