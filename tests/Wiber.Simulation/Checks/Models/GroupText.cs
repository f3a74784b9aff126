using System.Globalization;
using System.Text;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;

namespace Wiber.Simulation.Checks.Models;

/// <summary>All that a node has of consumer groups, as text, to compare nodes that are at the same entry.</summary>
internal static class GroupText
{
    public static string Of(ConsumerGroups groups)
    {
        var text = new StringBuilder();
        foreach (GroupListing summary in groups.ListGroups())
        {
            Append(text, groups.DescribeGroup(summary.Name)!);
        }

        return text.ToString();
    }

    private static void Append(StringBuilder text, GroupMetadata group)
    {
        text.Append(CultureInfo.InvariantCulture, $"{group.Name} {group.Kind} {group.Phase} {group.Generation}:");
        text.Append(CultureInfo.InvariantCulture, $" {group.IsPaused} {group.Jobs?.Running} {group.Jobs?.Retrying}");
        foreach (GroupMember member in group.Members.Select(each => each.Member))
        {
            text.Append(CultureInfo.InvariantCulture, $" {member.Name}@{member.JoinedAt}/{member.AssignedGeneration}");
            text.Append(Convert.ToBase64String(member.Kafka?.Encode() ?? []));
        }

        foreach (GroupPartitionDescription each in group.Partitions)
        {
            PartitionOwnership? owned = each.Ownership;
            text.Append(
                CultureInfo.InvariantCulture,
                $" {each.Partition.Topic}.{each.Partition.Partition}={each.Committed?.Offset} {each.Committed?.Metadata}");
            text.Append(CultureInfo.InvariantCulture, $" {owned?.Owner}>{owned?.Target}/{owned?.RevokedGeneration}");
        }

        text.Append("; ");
    }
}
