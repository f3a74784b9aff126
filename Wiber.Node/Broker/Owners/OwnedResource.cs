using System.Text.Json;

namespace Wiber.Node.Broker.Owners;

/// <summary>What is charged to an owner. The numbers are in the log and the names are in the API: never change either.</summary>
internal enum OwnedResource : byte
{
    Connections = 1,
    Topics = 2,
    Partitions = 3,
    Groups = 4,
    TransactionalIds = 5,
    DelayedMessages = 6,
    Schedules = 7,
    StoredBytes = 8,
    PublishRate = 9,

    /// <summary>Its quota requires <see cref="ClusterFeature.MemberQuotas"/>.</summary>
    GroupMembers = 10,
}

/// <summary>The names of the resources in the API and in metrics.</summary>
internal static class OwnedResources
{
    public static IReadOnlyList<OwnedResource> All { get; } = Enum.GetValues<OwnedResource>();

    public static string Label(this OwnedResource resource) => JsonNamingPolicy.SnakeCaseLower.ConvertName(resource.ToString());
}
