using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Background.Jobs;

/// <summary>The content of a <see cref="LeaseResponse"/>, with the messages as they are stored.</summary>
internal sealed class LeaseResult
{
    public long Lease { get; set; }

    public (string Name, int Number)? Topic { get; set; }

    public List<StoredMessage> Messages { get; } = [];

    public List<int> Attempts { get; } = [];

    public bool IsAlone { get; set; }

    public bool IsPaused { get; set; }

    public bool IsLimited { get; set; }

    public List<FailedJob> Failed { get; } = [];

    public List<JobRange> Rejected { get; } = [];
}
