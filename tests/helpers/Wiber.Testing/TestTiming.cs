using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.Testing;

/// <summary>The timeouts of a <see cref="TestCluster"/>.</summary>
/// <param name="Raft">Those of the nodes.</param>
/// <param name="StatusTimeout">That of its clients, after which a node counts as down.</param>
public sealed record TestTiming(RaftOptions Raft, TimeSpan StatusTimeout)
{
    /// <summary>
    /// Timeouts that a busy machine does not reach, so only the test changes the leader. A killed leader is still replaced at once,
    /// because its connections close.
    /// </summary>
    public static TestTiming Stable { get; } =
        new(new RaftOptions { ElectionTimeoutMsMin = 2_000, ElectionTimeoutMsMax = 3_000 }, TimeSpan.FromSeconds(60));

    /// <summary>The defaults that users get. A test with these must tolerate an election at any time.</summary>
    public static TestTiming Product { get; } = new(new RaftOptions(), new WiberClientOptions().StatusTimeout);

    /// <summary>The timeouts in this process. A program that measures the product sets them before it starts a cluster.</summary>
    public static TestTiming Default { get; set; } = Stable;
}
