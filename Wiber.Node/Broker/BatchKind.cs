using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker;

/// <summary>What the <see cref="BatchCondition"/> of a batch means. A client can request no expected offset below -1.</summary>
internal enum BatchKind
{
    Plain,

    /// <summary>It is stored only if its key has the expected offset.</summary>
    Conditional,

    /// <summary>It also advances a schedule.</summary>
    Scheduled,

    /// <summary>It also acknowledges the jobs of its records.</summary>
    Acknowledging,

    /// <summary>Its jobs have a parent.</summary>
    Children,
}

internal static class BatchKinds
{
    /// <summary>
    /// The expected offset of <see cref="BatchKind.Children"/>. The other kinds have the complement of a log index.
    /// </summary>
    public const long ChildrenMark = long.MinValue;

    public static BatchKind Of(in MessageBatchReader batch) => batch.ExpectedOffset switch
    {
        null => BatchKind.Plain,
        >= OutgoingMessage.NoValue => BatchKind.Conditional,
        ChildrenMark => BatchKind.Children,
        _ => batch.Witness is null ? BatchKind.Scheduled : BatchKind.Acknowledging,
    };
}
