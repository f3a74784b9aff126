namespace Wiber.Node.Broker;

/// <summary>
/// Versions of what may be in the log. A node applies the entries of every version, and proposes only those of <see cref="Baseline"/>
/// and later. The leader raises the version with <c>RaiseVersion</c>, and it never goes back: from that entry on, an older build can
/// neither apply the log nor install the state. To check for a capability, use <see cref="ClusterFeature"/> instead of comparing versions.
/// </summary>
internal static class ClusterVersion
{
    /// <summary>That of release 0.1.0, and of every log before its first <c>RaiseVersion</c>.</summary>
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

    /// <summary>That of release 0.8.0. Below it, a leader proposes nothing but <c>RaiseVersion</c>.</summary>
    public const int Baseline = JobConditions;

    /// <summary>The newest that this build knows.</summary>
    public const int Newest = DeadlineReasons;
}
