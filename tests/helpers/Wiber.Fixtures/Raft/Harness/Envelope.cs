using Wiber.Node.Raft;

namespace Wiber.Fixtures.Raft.Harness;

/// <summary>A message between two members.</summary>
internal sealed record Envelope(NodeId From, NodeId To, RaftMessage Message)
{
    public override string ToString() => $"{From}->{To} {MessageText.Of(Message)}";
}
