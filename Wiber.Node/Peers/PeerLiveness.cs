using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>
/// The timeouts that detect a silent connection between nodes. Every link carries a <see cref="PeerPing"/> in each interval, and
/// the receiver counts bytes, not round trips: a slow link or a slow disk delays responses, but it does not stop the bytes.
/// </summary>
internal sealed record PeerLiveness
{
    /// <summary>The clock of the links. The ping thread's sleep and a socket's read timeout always run in the kernel.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The time between two pings on a link.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>An inbound stream that delivers no byte for this long is closed.</summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The timeout for a peer that has not opened its own stream.</summary>
    public TimeSpan ReplyTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A younger connection is not replaced: the peer's report may predate it.</summary>
    public TimeSpan GracePeriod { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The timeouts of a cluster. A long election timeout indicates slow machines, so it extends them.</summary>
    public static PeerLiveness For(int electionTimeoutMsMax)
    {
        var defaults = new PeerLiveness();
        TimeSpan silence = TimeSpan.FromMilliseconds(electionTimeoutMsMax);
        return silence > defaults.SilenceTimeout
            ? new PeerLiveness { SilenceTimeout = silence, ReplyTimeout = defaults.ReplyTimeout + silence }
            : defaults;
    }
}

/// <summary>
/// A ping is a pre-vote request for term 0, which no candidate sends. Its log index is 1 if the sender has an inbound stream from the
/// receiver, and 0 if not.
/// </summary>
internal static class PeerPing
{
    private static readonly RequestVote Receiving = new(Term.Zero, LogIndex.Zero.Next, Term.Zero, true, false);
    private static readonly RequestVote NotReceiving = Receiving with { LastLogIndex = LogIndex.Zero };

    public static RaftMessage Create(bool isReceiving) => isReceiving ? Receiving : NotReceiving;

    /// <summary>Returns false if the message is not a ping.</summary>
    public static bool TryRead(RaftMessage message, out bool isReceiving)
    {
        RequestVote? ping = message is RequestVote { IsPreVote: true } request && request.Term == Term.Zero ? request : null;
        isReceiving = ping is not null && ping.LastLogIndex != LogIndex.Zero;
        return ping is not null;
    }
}
