using Wiber.Fuzz.Engine;

namespace Wiber.Fuzz.Targets;

/// <summary>Every parser that is fed by others, or by a disk.</summary>
internal static class TargetList
{
    public static IReadOnlyList<FuzzTarget> All { get; } =
    [
        new MessagesJsonTarget(isLines: false),
        new MessagesJsonTarget(isLines: true),
        .. SeedsJsonTarget.All,
        .. Documents.All,
        .. QueryTarget.All,
        .. CursorTarget.All,
        new BatchFormatTarget(),
        new BatchPublishTarget(),
        new PlainPostTarget(),
        new PublishFrameTarget(),
        new PublishResponseTarget(),
        new BatchFetchTarget(),
        new EncodedFetchTarget(),
        new KafkaRecordsTarget(),
        new PeerRequestTarget(),
        new PeerHelloTarget(),
        new PeerFrameTarget(),
        new MembershipTarget(),
        new CommandTarget(),
        new RecordTarget(),
        .. DiskFiles.All,
        new SnapshotTarget(),
        new ClusterTomlTarget(),
        .. Connections.All,
        .. KafkaTarget.All,
        new NtpTarget(),
    ];
}
