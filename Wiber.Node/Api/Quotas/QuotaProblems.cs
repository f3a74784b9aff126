using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Quotas;

/// <summary>The errors of quotas.</summary>
internal static class QuotaProblems
{
    /// <param name="owner">The caller's name, or null if the quota is that of another token, whose name is not revealed.</param>
    /// <param name="resource">The resource.</param>
    /// <param name="max">The quota.</param>
    public static Problem Exceeded(string? owner, OwnedResource resource, long max)
    {
        (string unit, string remedy) = resource switch
        {
            OwnedResource.Connections => ("connections per node", "close unused connections and streams"),
            OwnedResource.TransactionalIds => ("transactional ids", "reuse an existing id"),
            OwnedResource.DelayedMessages => ("delayed messages", "cancel some, wait for their delivery"),
            OwnedResource.StoredBytes => ("stored bytes", "delete messages, lower the retention of messages or tombstones"),
            OwnedResource.PublishRate => ("published bytes per second", "publish more slowly"),
            OwnedResource.GroupMembers => ("group members", "stop unused consumers"),
            OwnedResource.Partitions => ("partitions", "use fewer partitions, delete unused topics"),
            _ => (resource.Label(), $"delete unused {resource.Label()}"),
        };
        if (max == 1)
        {
            unit = unit.Replace("s per ", " per ", StringComparison.Ordinal).TrimEnd('s');
        }

        string detail = $"{(owner is null ? "the topic's owner" : $"token \"{owner}\"")} would exceed its quota of {max} {unit}; "
            + $"{remedy}, or ask an admin to raise the quota with `wiber quotas set`";
        return resource switch
        {
            // Released clients retry this code without treating it as an outage.
            OwnedResource.PublishRate => Problem.Overloaded() with { Status = StatusCodes.Status429TooManyRequests, Detail = detail },
            OwnedResource.Connections =>
                new Problem(StatusCodes.Status429TooManyRequests, WiberErrorCodes.QuotaExceeded, detail) { RetryAfterSeconds = 1 },
            _ => new Problem(StatusCodes.Status409Conflict, WiberErrorCodes.QuotaExceeded, detail),
        };
    }
}
