using System.Text.Json;

namespace Wiber.Node.Broker.Model;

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

    GroupMembers = 10,
}

/// <summary>The names of the resources in the API and in metrics.</summary>
internal static class OwnedResources
{
    public static IReadOnlyList<OwnedResource> All { get; } = Enum.GetValues<OwnedResource>();

    public static string Label(this OwnedResource resource) => JsonNamingPolicy.SnakeCaseLower.ConvertName(resource.ToString());
}

/// <summary>Identifies a resource by its name, or a quota by the name of its owner.</summary>
internal readonly record struct OwnerKey(OwnedResource Resource, bool IsQuota, string Name);

/// <summary>A row of the state store.</summary>
/// <param name="Key">The resource or quota.</param>
/// <param name="Owner">The owner. In a checkpoint, null deletes the row.</param>
/// <param name="Value">The <see cref="Commands.ClaimKind"/> of a resource, or the maximum of a quota.</param>
internal sealed record OwnerRow(OwnerKey Key, string? Owner, long Value);
