namespace Wiber.Node.Broker;

/// <summary>
/// Versions of what may be in the log. A cluster begins with the first one, so that nodes of release 0.1.0 can belong to it. The
/// leader raises it with <c>RaiseVersion</c> once every member has said that it knows more, and it never goes back: from
/// that entry on an older build can neither apply the log nor take over the state. To check for a capability, use
/// <see cref="ClusterFeature"/> instead of comparing versions.
/// </summary>
internal static class ClusterVersion
{
    /// <summary>That of release 0.1.0.</summary>
    public const int First = 1;

    /// <summary>The version that introduced Kafka clients, among other features.</summary>
    public const int Kafka = 2;

    /// <summary>The version that introduced the archive, among other features.</summary>
    public const int Archive = 3;

    /// <summary>The version that introduced conditional publishing, among other features.</summary>
    public const int Conditions = 4;

    /// <summary>The version that introduced schedules, job control and quotas, among other features.</summary>
    public const int Schedules = 5;

    /// <summary>The version that introduced the run histories of schedules and prompt key expiry, among other features.</summary>
    public const int Clocks = 6;

    /// <summary>The version that introduced the details of failed attempts, among other features.</summary>
    public const int JobRecords = 7;

    /// <summary>The version that introduced job rows on disk, among other features.</summary>
    public const int JobRows = 8;

    /// <summary>The version that introduced one rule for when a job may run, among other features.</summary>
    public const int JobConditions = 9;

    /// <summary>The version that introduced the reason for a missed deadline, among other features.</summary>
    public const int DeadlineReasons = 10;

    /// <summary>The newest that this build knows.</summary>
    public const int Newest = DeadlineReasons;
}
