using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>Keeps apart what different teams write to the topics of delayed messages, replies and mirror checkpoints.</summary>
internal static partial class SharedTopics
{
    /// <summary>The topic that a mirror's record is about, or null. Its key is <c>TOPIC/PARTITION</c> or <c>TOPIC/owner</c>.</summary>
    public static string? FindMirrored(in MessageView message) =>
        message.Key.IndexOf((byte)'/') is >= 0 and var end ? Encoding.UTF8.GetString(message.Key[..end]) : null;

    /// <summary>The reason why a batch would affect other teams, or null.</summary>
    public static Problem? Check(Grant grant, string topic, MessageBatchReader batch)
    {
        if (topic != TopicName.MirrorCheckpoints || WritesEveryTopic(grant))
        {
            return null;
        }

        while (batch.MoveNext())
        {
            if (FindMirrored(batch.Current) is { } mirrored && !Authorization.Allows(grant.Rights, ClientAction.Publish, mirrored))
            {
                return AccessProblems.Denied(grant, ClientAction.Publish, mirrored, autoCreate: false);
            }
        }

        return null;
    }

    /// <summary>
    /// Moves the ids that a client has chosen into a namespace: the target topic for delayed messages, and otherwise the token.
    /// </summary>
    /// <exception cref="ProblemException">The batch has become too large.</exception>
    public static EncodedBatch Qualify(MessageBroker broker, Grant grant, in BatchDestination destination, in EncodedBatch batch)
    {
        bool isOfTeam = SharedTopicNames.Contains(destination.DelayedFor ?? destination.Topic) && !WritesEveryTopic(grant);
        string? scope = isOfTeam ? $"{grant.Name}/" : destination.DelayedFor;
        if (scope is null
            || !MessageBatchReader.TryOpen(batch.Body, out MessageBatchReader source, out _)
            || (source.Numbers is not null && !(isOfTeam && HasIds(source))) || source.ExpectedOffset is not null)
        {
            // The cluster assigns the producer ids of numbered batches. Only those of HTTP transactions have message ids.
            return batch;
        }

        if (source.Numbers is null && source.ProducerId != 0 && broker.IsRetry(source))
        {
            // The first attempt was stored before the cluster was upgraded.
            return batch;
        }

        var target = new MessageBatchWriter(LogRecordHeader.Bytes, batch.Body.Length + sizeof(long));
        if (source.Numbers is { } numbers)
        {
            target.Begin(destination.Topic, source.Partition, numbers);
        }
        else
        {
            ulong producerId = source.ProducerId == 0
                ? 0
                : BinaryPrimitives.ReadUInt64LittleEndian(Hash($"{scope}/{source.ProducerId}")) | 1;
            target.Begin(destination.Topic, source.Partition, producerId, source.Sequence, source.ChosenOutOf);
        }

        while (source.MoveNext())
        {
            if (!(isOfTeam
                ? TryAddQualified(target, source.Current, scope, destination.DelayedFor is not null, out MessageBatchError error)
                : target.TryAddCurrent(source, out error)))
            {
                throw new ProblemException(destination.ProblemOf(error));
            }
        }

        return EncodedBatch.Seal(target, batch.LargestPayloadBytes);
    }

    private static bool HasIds(MessageBatchReader batch) =>
        BatchSummary.TryRead(batch, out BatchSummary summary, out _) && (summary.Fields & MessageFields.Id) != 0;

    private static bool WritesEveryTopic(Grant grant) => grant.Rights.AllowsEvery(AccessOperation.Write, ResourceKind.Topic);

    private static bool TryAddQualified(
        MessageBatchWriter target, in MessageView message, string prefix, bool isDelayed, out MessageBatchError error)
    {
        MessageHeader[] headers = message.Headers.ToArray();
        if (isDelayed && headers[^1] is { Name: PlannedDeliveryHeaders.Id } planned)
        {
            headers[^1] = new MessageHeader(planned.Name, QualifyId(prefix, planned.FindText()!));
        }

        string? id = message.Id.IsEmpty ? null : QualifyId(prefix, Encoding.UTF8.GetString(message.Id));
        return target.TryAdd(StoredContent.With(message, id, headers), out error);
    }

    private static string QualifyId(string prefix, string id) =>
        GeneratedReplyId().IsMatch(id) ? id
        : Encoding.UTF8.GetByteCount(prefix + id) <= MessageBatchLimits.IdBytesMax ? prefix + id
        : prefix + Convert.ToHexString(Hash(id));

    private static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    /// <summary>Wiber.Client derives this id from the request, and workers with different tokens must agree on it.</summary>
    [GeneratedRegex("^reply:[0-9A-F]{32}$")]
    private static partial Regex GeneratedReplyId();
}
