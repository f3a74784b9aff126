using Wiber.Client.Messages;

namespace Wiber.Fixtures.Broker;

/// <summary>A message to publish in a test.</summary>
internal sealed record TestMessage(string Payload, string? Id = null, string? Key = null)
{
    public bool IsTombstone { get; init; }

    public string? Sender { get; init; }

    public string? Recipient { get; init; }

    public MessageHeader[] Headers { get; init; } = [];
}
