using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Writes;

/// <summary>The parent of a request's jobs, which derives their ids.</summary>
/// <param name="Broker">The leader's state.</param>
/// <param name="Link">Its name and position.</param>
internal sealed record JobParent(MessageBroker Broker, RunLink Link)
{
    private const int ShortIdChars = 32;

    private readonly StoredRun? _run = Broker.Jobs.FindRun(Link);

    /// <summary>Whether to look up each id in the topic. Few requests need that, so it follows a rejection.</summary>
    public bool AvoidsOtherParents { get; init; }

    /// <summary>
    /// The id is <c>PARENT/ID</c>, or <c>QUEUE/PARENT/ID</c> if the child of a parent in another queue has taken that. Every later
    /// attempt of the parent finds the same id in its run.
    /// </summary>
    public string DeriveId(string topic, string id)
    {
        // For a parent such as a/a, the qualified id of x would be the plain id of a/x.
        string plain = Join(Link.Id, id);
        string qualified = Link.Parent.StartsWith($"{Link.Id}/", StringComparison.Ordinal)
            ? JoinHashed(Link.Parent, id)
            : Join(Link.Parent, id);
        bool isQualified = HasChild(topic, qualified)
            || (AvoidsOtherParents && IsTakenByOtherParent(topic, plain) && !HasChild(topic, plain));
        return isQualified ? qualified : plain;
    }

    /// <summary>Ids grow with the depth of a run, so the parent's part becomes a hash if both do not fit.</summary>
    private static string Join(string parent, string id) =>
        $"{parent}/{id}" is var whole && Encoding.UTF8.GetByteCount(whole) <= MessageBatchLimits.IdBytesMax
            ? whole
            : JoinHashed(parent, id);

    private static string JoinHashed(string parent, string id) =>
        $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(parent)))[..ShortIdChars]}/{id}";

    private bool HasChild(string topic, string id) => _run is not null && Broker.Jobs.HasChild(_run, topic, id);

    private bool IsTakenByOtherParent(string topic, string id) =>
        Broker.FindTakenId(topic, id) is var (partition, offset)
        && Broker.FindMessage(topic, partition, offset) is { } holder
        && JobStart.ReadParentQueue(holder.Open()) is { } queue && queue != Link.Queue;
}
