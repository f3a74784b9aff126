using Wiber.Client.Messages;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.Fixtures.Broker;

/// <summary>A message to publish in a test.</summary>
internal sealed record TestMessage(string Payload, string? Id = null, string? Key = null)
{
    public bool IsTombstone { get; init; }

    public string? Sender { get; init; }

    public string? Recipient { get; init; }

    public MessageHeader[] Headers { get; init; } = [];

    public static implicit operator JobContent(TestMessage message) => new(message.Payload, message.Id, message.Key);

    public static TestMessage Of(JobContent job) => new(job.Payload, job.Id, job.Key);
}
