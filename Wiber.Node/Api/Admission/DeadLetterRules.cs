using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Keeps a send-back from harming other readers. Clients send a letter back with an ordinary publish to the topic that its headers
/// name, so the rules apply to every batch, and thereby to clients of every release.
/// </summary>
internal static class DeadLetterRules
{
    private static readonly byte[] OriginHeader = Encoding.UTF8.GetBytes(DeadLetterHeaders.Topic);

    /// <summary>The reason to reject a valid batch, or null.</summary>
    public static Problem? Check(in Caller caller, in BatchDestination destination, in EncodedBatch batch)
    {
        bool mayReplaceValue = destination.RequiresKeys && SentBackMark.MayBeIn(batch.Body);
        bool mayBeForged = caller is { Grant: { } grant, StoresDeadLetter: false }
            && !grant.Rights.AllowsEvery(AccessOperation.Write, ResourceKind.Topic)
            && batch.Body.IndexOf(OriginHeader) >= 0;
        if (!(mayReplaceValue || mayBeForged) || !MessageBatchReader.TryOpen(batch.Body, out MessageBatchReader reader, out _))
        {
            return null;
        }

        while (reader.MoveNext())
        {
            MessageView message = reader.Current;
            if (mayReplaceValue && SentBackMark.FindAddressee(message, destination.Topic) is not null && !IsMirrored(message))
            {
                return Problem.InvalidMessage(
                    $"cannot send a dead letter back to the compacted topic \"{destination.Topic}\", because it would replace the "
                    + "current value of its key for all readers; consume the dead-letter topic, or publish the current value again");
            }

            if (mayBeForged && FindDeniedOrigin(caller, message) is { } origin)
            {
                return caller.Deny(ClientAction.Publish, destination.Topic, AccessProblems.Forbidden(
                    $"token \"{caller.Grant!.Name}\" may not publish to topic \"{origin}\", so it may not set the header "
                    + $"{DeadLetterHeaders.Topic} to that topic, to which the message could be sent back; remove the header")).Problem;
            }
        }

        return null;
    }

    /// <summary>A mirror must copy a send-back that an older release has stored. It adds its header after the mark.</summary>
    private static bool IsMirrored(in MessageView message) => message.Headers.ToArray()
        .Last(header => header.Name is DeadLetterHeaders.SentBackTo or OwnHeaders.MirrorOffset).Name == OwnHeaders.MirrorOffset;

    private static string? FindDeniedOrigin(in Caller caller, in MessageView message)
    {
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            if (headers.Name.SequenceEqual(OriginHeader) && Encoding.UTF8.GetString(headers.Value) is var origin
                && !(TopicName.TryValidate(origin, out _) && caller.May(ClientAction.Publish, origin)))
            {
                return origin;
            }
        }

        return null;
    }
}
