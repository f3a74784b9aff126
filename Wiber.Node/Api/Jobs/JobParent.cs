using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Jobs;

namespace Wiber.Node.Api.Jobs;

/// <summary>The parent of a request's jobs.</summary>
/// <param name="Link">Its name and position.</param>
internal sealed record JobParent(RunLink Link)
{
    private const int ShortIdChars = 32;

    /// <summary>
    /// Returns a message with the id and the header of a child, and without the headers that would change when it runs.
    /// </summary>
    public MessageContent ToChild(MessageContent message, string? id) => message with
    {
        Id = string.IsNullOrEmpty(id) ? message.Id : Derive(id),
        Headers = (MessageHeader[])
        [
            .. message.Headers.ToArray().Where(header =>
                header.Name is not (RunLink.ParentHeader or RunLink.AfterHeader or RunLink.LeaseHeader
                    or QueueJob.DueHeader or DeadLetterHeaders.SentBackTo)),
            .. Link.Headers,
        ],
    };

    /// <summary>Ids grow with the depth of a run, so the parent's part becomes a hash if both do not fit.</summary>
    private string Derive(string id) =>
        $"{Link.Id}/{id}" is var whole && Encoding.UTF8.GetByteCount(whole) <= MessageBatchLimits.IdBytesMax
            ? whole
            : $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Link.Id)))[..ShortIdChars]}/{id}";
}
