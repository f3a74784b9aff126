using Wiber.Client.Configuration;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Cluster;

/// <summary>The isolation, the slowdown and the clock skew that a client has injected into this node, in their API form.</summary>
internal sealed class InjectedFaults(NodeId self, ClusterConfig clusterConfig, PeerNetwork network, DiskDelay diskDelay, SkewedClock clock)
{
    private const long DelayMsMax = 10_000;
    private const long DiskDelayMsMax = 3_600_000;
    private const long SkewMsMax = 3_600_000;
    private const long BitsPerSecondMin = 64_000;
    private const long BitsPerSecondMax = 100_000_000_000;

    public IReadOnlyList<string> IsolatedFrom => network.Isolation.From(
        clusterConfig.Nodes.Select(each => each.Id).Concat(network.Members.Members.Select(each => each.Id.Value)).Where(id => id != self.Value));

    public NodeSlowdown? Slowdown => (network.Isolation.Slowdown, diskDelay.Milliseconds) switch
    {
        (null, 0) => null,
        var (link, diskMs) => new NodeSlowdown
        {
            LinkDelayMs = (long)(link?.Delay.TotalMilliseconds ?? 0),
            LinkBitsPerSecond = link?.BitsPerSecond ?? 0,
            DiskDelayMs = diskMs,
        },
    };

    public long ClockSkewMs => clock.SkewMs;

    public void Heal()
    {
        network.Isolation.Heal();
        (diskDelay.Milliseconds, clock.SkewMs) = (0, 0);
    }

    public void Apply(ClockSkew skew) => clock.SkewMs = (int)skew.ClockSkewMs;

    public void Apply(NodeSlowdown slowdown)
    {
        diskDelay.Milliseconds = (int)slowdown.DiskDelayMs;
        network.Isolation.Slowdown = slowdown is { LinkDelayMs: 0, LinkBitsPerSecond: 0 }
            ? null
            : new LinkSlowdown(TimeSpan.FromMilliseconds(slowdown.LinkDelayMs), slowdown.LinkBitsPerSecond);
    }

    /// <exception cref="ProblemException">The body is malformed or outside the limits.</exception>
    public static async Task<NodeSlowdown> ReadAsync(HttpRequest request)
    {
        NodeSlowdown wanted = await SmallBody.ReadAsync(request, FaultJsonContext.Default.NodeSlowdown, Malformed);
        return FindProblem(wanted) is { } problem
            ? throw new ProblemException(Problem.InvalidArgument(problem))
            : wanted;
    }

    /// <exception cref="ProblemException">The body is malformed or outside the limits.</exception>
    public static async Task<ClockSkew> ReadSkewAsync(HttpRequest request)
    {
        ClockSkew wanted = await SmallBody.ReadAsync(
            request, FaultJsonContext.Default.ClockSkew, detail => Problem.InvalidArgument($"{detail}; send {{\"clockSkewMs\": 5000}}"));
        return wanted.ClockSkewMs switch
        {
            0 => throw new ProblemException(Problem.InvalidArgument("specify a skew of at least 1 ms; to end a skew, heal the node")),
            < -SkewMsMax or > SkewMsMax => throw new ProblemException(
                Problem.InvalidArgument($"the skew must be at most {SkewMsMax:N0} ms in either direction, not {wanted.ClockSkewMs:N0}")),
            _ => wanted,
        };
    }

    private static string? FindProblem(NodeSlowdown wanted) => wanted switch
    {
        { LinkDelayMs: 0, LinkBitsPerSecond: 0, DiskDelayMs: 0 } => "specify a delay or a rate above 0; to end a slowdown, heal the node",
        { LinkDelayMs: < 0 or > DelayMsMax } => $"the delay must be 0 to {DelayMsMax:N0} ms, not {wanted.LinkDelayMs:N0}",
        { LinkBitsPerSecond: not 0 and (< BitsPerSecondMin or > BitsPerSecondMax) } =>
            $"the rate must be {BitsPerSecondMin:N0} to {BitsPerSecondMax:N0} bit/s, or 0 for no limit, not {wanted.LinkBitsPerSecond:N0}",
        { DiskDelayMs: < 0 or > DiskDelayMsMax } => $"the disk delay must be 0 to {DiskDelayMsMax:N0} ms, not {wanted.DiskDelayMs:N0}",
        _ => null,
    };

    private static Problem Malformed(string detail) => Problem.InvalidArgument(
        $"{detail}; send {{\"linkDelayMs\": 100, \"linkBitsPerSecond\": 10000000, \"diskDelayMs\": 200}}, or some of these fields");
}
