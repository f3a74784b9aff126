using System.Text.Json.Serialization;
using Wiber.Node.Broker.Commands;

namespace Wiber.Node.Peers;

/// <summary>The body of <c>POST /raft/v1/tokens</c>.</summary>
/// <param name="AppliedIndexMin">The node waits briefly until it has applied this entry and enforces its tokens.</param>
/// <param name="WantsState">Whether to return the replicated tokens.</param>
internal sealed record PeerTokensRequest(ulong AppliedIndexMin, bool WantsState)
{
    /// <summary>Whether to return <see cref="PeerTokens.Usage"/>.</summary>
    public bool WantsUsage { get; init; }

    /// <summary>The token whose connections the node closes first, or null.</summary>
    public string? Disconnects { get; init; }
}

/// <summary>The response to <see cref="PeerTokensRequest"/>.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Node">The node's name.</param>
/// <param name="AppliedIndex">The node's tokens include the changes up to this entry.</param>
/// <param name="File">The encoded entries of its token file.</param>
/// <param name="State">Its replicated tokens; empty unless they were requested.</param>
/// <param name="IsCurrent">Whether a majority has confirmed, during this request, that they are up to date.</param>
internal sealed record PeerTokens(string Cluster, string Node, ulong AppliedIndex, byte[] File, byte[] State, bool IsCurrent)
{
    /// <summary>The connections and publish rates on this node, if they were requested.</summary>
    public LimitUsage[]? Usage { get; init; }
}

/// <summary>The body of <c>POST /raft/v1/token-change</c>.</summary>
/// <param name="Command">An encoded token command that the sender has authorized.</param>
internal sealed record PeerTokenChange(byte[] Command)
{
    /// <summary>More than the largest command has in JSON.</summary>
    public const int BytesMax = 2 * PutToken.BytesMax;
}

/// <summary>The response to <see cref="PeerTokenChange"/>.</summary>
/// <param name="Index">The log entry; 0 if the command was not applied.</param>
/// <param name="Status">The result of applying it, or else the HTTP status of the problem.</param>
/// <param name="Code">The code of the problem, or null.</param>
/// <param name="Detail">The description of the problem, or null.</param>
internal sealed record PeerTokenOutcome(ulong Index, int Status, string? Code, string? Detail);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PeerTokensRequest))]
[JsonSerializable(typeof(PeerTokens))]
[JsonSerializable(typeof(PeerTokenChange))]
[JsonSerializable(typeof(PeerTokenOutcome))]
internal sealed partial class PeerTokensJsonContext : JsonSerializerContext;
