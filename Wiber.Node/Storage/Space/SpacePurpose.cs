namespace Wiber.Node.Storage.Space;

/// <summary>Decides which part of the free space a reservation can use.</summary>
internal enum SpacePurpose
{
    /// <summary>Messages that other nodes already store: the headroom, and the first half of the reserve.</summary>
    Replicate,

    /// <summary>The same while the cluster cannot commit without this node. They can also use the third quarter of the reserve.</summary>
    CompleteMajority,

    /// <summary>A copy of local data: the headroom that is not granted to the log, and the third quarter of the reserve.</summary>
    Rewrite,

    /// <summary>A rewrite that frees more than it writes, or repairs a file. It can also use the archiver's ballast.</summary>
    Reclaim,
}
