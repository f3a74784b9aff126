namespace Wiber.Client.Api;

/// <summary>Identifies a publish request, so that nodes can deduplicate its retries.</summary>
/// <param name="Producer">The producer ID, which is never 0.</param>
/// <param name="Sequence">The sequence number of the request within that producer.</param>
/// <param name="Partition">The partition that the sender chose, or null if the node chose it.</param>
public readonly record struct PublishIdentity(ulong Producer, ulong Sequence, int? Partition = null);
