using Wiber.Client.Problems;

namespace Wiber.Admin.Diagnostics;

internal static class MarginPrompt
{
    /// <summary>Returns the sentence that a prompt shows before it stops, suspends or isolates a node.</summary>
    public static string DescribeWithout(this ClusterMargin margin, string? node) =>
        margin.Voters == 0 ? "No node reports the membership, so the effect is unknown."
        : margin.LacksMajorityWithout(node) ? "No majority will remain: the cluster will not accept writes."
        : $"{margin.Usable.Count(each => each.Node != node)} of {margin.Voters} voters will remain up.";
}
