using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Model;

/// <summary>Identifies the jobs that could run at a tick of a queue's wait clock.</summary>
/// <param name="TimeUs">Its timestamp.</param>
/// <param name="Index">Its entry.</param>
/// <param name="StableOffsets">For each partition with an open transaction, the offset from which no worker could read.</param>
internal sealed record WaitTick(long TimeUs, LogIndex Index, IReadOnlyDictionary<int, long> StableOffsets);

/// <summary>For each partition, the offset after the messages that workers could read at a tick.</summary>
internal sealed record CutoffOffsets(WaitTick Tick, long[] Ends);
