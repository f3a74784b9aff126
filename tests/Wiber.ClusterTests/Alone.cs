using Wiber.Client.Configuration;

namespace Wiber.ClusterTests;

/// <summary>
/// Tests of timing, and tests that use all the CPU time they get. They run after the other classes, one at a time. A test that only
/// needs a stable leader uses <see cref="StableLeader"/> instead.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}

/// <summary>Settings for tests that rely on which node leads, but not on how long an election takes.</summary>
internal static class StableLeader
{
    /// <summary>An election timeout that load does not reach. A killed leader is still replaced at once, as its connections close.</summary>
    public static readonly RaftOptions Raft = new() { ElectionTimeoutMsMin = 2_000, ElectionTimeoutMsMax = 3_000 };
}
