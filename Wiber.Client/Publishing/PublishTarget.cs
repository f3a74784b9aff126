using System.Globalization;

namespace Wiber.Client.Publishing;

/// <summary>The destination of a publish.</summary>
/// <param name="Name">The topic or the queue.</param>
/// <param name="Acks">The acknowledgement level, or null for the topic's. Jobs always wait for a quorum.</param>
/// <param name="Partition">The partition, or null to let the node choose.</param>
internal readonly record struct PublishTarget(string Name, Acks? Acks = null, int? Partition = null)
{
    /// <summary>Whether the messages are jobs, which the node rejects unless the queue exists.</summary>
    public bool IsQueue { get; private init; }

    public ParentJob? Parent { get; private init; }

    public static PublishTarget Queue(string queue, ParentJob? parent = null) => new(queue) { IsQueue = true, Parent = parent };

    /// <summary>Returns the query string of the request, which may be empty.</summary>
    public string FormatQuery(long? expectedOffset = null)
    {
        string? acks = Acks switch
        {
            null => null,
            Api.Acks.Quorum => "acks=quorum",
            Api.Acks.Leader => "acks=leader",
            Api.Acks.None => "acks=none",
            _ => throw new ArgumentOutOfRangeException("acks", Acks, null),
        };
        string?[] parameters = [acks, Parent?.Parameter, Format("partition", Partition), Format("expectedOffset", expectedOffset)];
        string query = string.Join('&', parameters.OfType<string>());
        return query.Length == 0 ? "" : "?" + query;
    }

    private static string? Format(string name, long? value) => value is null ? null : string.Create(CultureInfo.InvariantCulture, $"{name}={value}");
}
