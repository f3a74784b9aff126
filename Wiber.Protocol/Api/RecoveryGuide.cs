namespace Wiber.Protocol.Api;

/// <summary>The procedures of the manual that findings, errors and logs refer to.</summary>
internal static class RecoveryGuide
{
    public const string LostMajority = "docs/guides/recovery.md#lost-majority";

    public const string TwoClusters = "docs/guides/recovery.md#two-clusters";
}
