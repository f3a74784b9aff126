using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Writes;

/// <summary>The topics to which all teams write: delayed messages, replies and mirror checkpoints.</summary>
internal static class SharedTopicNames
{
    public static bool Contains(string topic) => topic is PlannedDelivery.WaitingTopic or ReplyAddress.RepliesTopic or TopicName.MirrorCheckpoints;
}
