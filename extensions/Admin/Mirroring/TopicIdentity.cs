using System.Globalization;

namespace Wiber.Admin.Mirroring;

/// <summary>Identifies one incarnation of a topic, as far as its cluster can.</summary>
/// <param name="Cluster">The name of a Wiber cluster, or the id of a Kafka cluster.</param>
/// <param name="History">The <see cref="FetchAnswer.History"/>, or null if the cluster does not report one.</param>
/// <param name="TopicId">Wiber's topic number or Kafka's topic id, or null if the cluster does not report one.</param>
/// <param name="IsUnique">Whether no topic of another cluster has this identity.</param>
internal sealed record TopicIdentity(string Cluster, string? History, string? TopicId, bool IsUnique)
{
    /// <summary>Returns the identity that a page from a Wiber cluster belongs to.</summary>
    public static TopicIdentity Of(string cluster, FetchAnswer page) => new(
        cluster, page.History, page.GetPosition().TopicNumber?.ToString(CultureInfo.InvariantCulture), page.History is not null);

    /// <summary>Whether nothing indicates that another identity is of another cluster, or of another history.</summary>
    public bool MayShareHistory(TopicIdentity other) =>
        Cluster == other.Cluster && (History is null || other.History is null || History == other.History);

    public bool MayHaveId(string? topicId) => TopicId is null || topicId is null || TopicId == topicId;

    public bool MayEqual(TopicIdentity other) => MayShareHistory(other) && MayHaveId(other.TopicId);

    /// <summary>Returns the name of a partition in <see cref="MirrorCopy.PathHeader"/>.</summary>
    public string TagOf(string topic, int partition) =>
        MirrorCopy.ShortHash(string.Create(CultureInfo.InvariantCulture, $"{Cluster}/{History}/{TopicId}/{topic}/{partition}"));
}

/// <summary>A topic on one side of a mirror.</summary>
internal sealed record MirrorTopicState(TopicDescription Description, TopicIdentity Identity)
{
    public string Name => Description.Topic;

    public bool IsCompacted => Description.CleanupPolicy is not (null or CleanupPolicies.Delete);
}
