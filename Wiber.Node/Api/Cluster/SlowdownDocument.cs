using System.Text.Json.Serialization;
using Wiber.Client.Api;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Problem = Wiber.Node.Api.Problems.Problem;

namespace Wiber.Node.Api.Cluster;

/// <summary>Converts between the slowdown of a node's links and disk, and its form in the API.</summary>
internal static class SlowdownDocument
{
    private const long DelayMsMax = 10_000;
    private const long DiskDelayMsMax = 3_600_000;
    private const long BitsPerSecondMin = 64_000;
    private const long BitsPerSecondMax = 100_000_000_000;

    public static NodeSlowdown? Of(NodeContext node) => (node.Peers.Isolation.Slowdown, node.DiskDelay.Milliseconds) switch
    {
        (null, 0) => null,
        var (link, diskMs) => new NodeSlowdown
        {
            LinkDelayMs = (long)(link?.Delay.TotalMilliseconds ?? 0),
            LinkBitsPerSecond = link?.BitsPerSecond ?? 0,
            DiskDelayMs = diskMs,
        },
    };

    public static void Apply(NodeSlowdown slowdown, NodeContext node)
    {
        node.DiskDelay.Milliseconds = (int)slowdown.DiskDelayMs;
        node.Peers.Isolation.Slowdown = slowdown is { LinkDelayMs: 0, LinkBitsPerSecond: 0 }
            ? null
            : new LinkSlowdown(TimeSpan.FromMilliseconds(slowdown.LinkDelayMs), slowdown.LinkBitsPerSecond);
    }

    /// <exception cref="ProblemException">The body is malformed or outside the limits.</exception>
    public static async Task<NodeSlowdown> ReadAsync(HttpRequest request)
    {
        NodeSlowdown wanted = await SmallBody.ReadAsync(request, SlowdownJsonContext.Default.NodeSlowdown, Malformed);
        return FindProblem(wanted) is { } problem
            ? throw new ProblemException(Problem.InvalidArgument(problem))
            : wanted;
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

/// <summary>Rejects unknown fields in a request. The type itself allows them, because a newer node's status may have more.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(NodeSlowdown))]
internal sealed partial class SlowdownJsonContext : JsonSerializerContext;
