namespace Wiber.Node;

/// <summary>What a request does. Each protocol maps its requests to these, and each log command declares one.</summary>
internal enum ClientAction
{
    /// <summary>An internal command, or a request that its protocol does not map. It is denied, even without tokens.</summary>
    None,

    /// <summary>Needs no token: health probes, version negotiation, logging in.</summary>
    Handshake,

    /// <summary>Reads node state, or a list filtered by <see cref="Api.Admission.Caller.May"/>. Any token may.</summary>
    DescribeCluster,

    /// <summary>Reads the partitions and offsets of a topic.</summary>
    DescribeTopic,

    /// <summary>Reads only the settings of a topic.</summary>
    DescribeSettings,

    /// <summary>Reads the messages of a topic.</summary>
    ReadTopic,

    /// <summary>Reads the messages of a topic that pass <see cref="Api.Admission.Authorization.Narrow"/>.</summary>
    ReadFiltered,

    /// <summary>Reads the members or offsets of a group.</summary>
    DescribeGroup,

    Publish,

    /// <summary>Creates a topic with default settings, as publishing to it would.</summary>
    AutoCreateTopic,

    /// <summary>Takes part in a group: joins, sends heartbeats, commits, leaves.</summary>
    Consume,

    /// <summary>Creates a topic with the caller's settings.</summary>
    CreateTopic,

    /// <summary>Changes the settings of a topic.</summary>
    ConfigureTopic,

    /// <summary>Adds partitions to a topic.</summary>
    GrowTopic,

    /// <summary>Deletes a topic or a range of its messages.</summary>
    ManageTopic,

    /// <summary>Deletes one message. A delayed message belongs to the topic that it is for.</summary>
    DeleteMessage,

    /// <summary>Resets or deletes a group or its offsets.</summary>
    ManageGroup,

    /// <summary>Reads the state of a transactional id.</summary>
    DescribeTransaction,

    /// <summary>Begins, extends or ends the transactions of a transactional id.</summary>
    Transact,

    /// <summary>Reads the rules of all tokens.</summary>
    DescribeRules,

    /// <summary>
    /// Changes members, leadership, clocks or settings, reclaims space, or reads a backup or the list of clients.
    /// </summary>
    ManageCluster,
}
