using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client;
using Wiber.Protocol.Messages;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// The compacted topic on the target that holds a <see cref="MirrorCheckpoint"/> under the key <c>TOPIC/PARTITION</c>, and a
/// <see cref="MirrorClaim"/> under the key <c>TOPIC/owner</c>.
/// </summary>
internal sealed class CheckpointLog(MirrorContext context)
{
    public const string Topic = TopicName.MirrorCheckpoints;

    private const string ClaimSuffix = "/owner";
    private const int ClaimsPerBatch = 5_000;

    /// <summary>Keeps a claim readable for a mirror that starts at the same moment.</summary>
    private const long CompactionLagMs = 60_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SilentWaitMax = TimeSpan.FromSeconds(5);

    private readonly string _run = Guid.NewGuid().ToString("N");
    private readonly ConcurrentDictionary<string, MirrorCheckpoint> _checkpoints = new(StringComparer.Ordinal);
    private readonly Dictionary<string, MirrorClaim> _claims = new(StringComparer.Ordinal);
    private HashSet<string> _topics = [];
    private int _claimCount;
    private TopicIdentity? _identity;
    private long _next;

    /// <summary>The writer of the last claim, or null if the target has no transactions.</summary>
    public TransactionWriter? Transactions { get; private set; }

    private MirroredCluster Target => context.Target;

    public static OutgoingMessage ToMessage(string topic, int partition, MirrorCheckpoint checkpoint) =>
        ToMessage(KeyOf(topic, partition), checkpoint, CheckpointJsonContext.Default.MirrorCheckpoint);

    /// <summary>Returns the last checkpoint of a partition that was read, or null.</summary>
    public MirrorCheckpoint? Find(string topic, int partition) => _checkpoints.GetValueOrDefault(KeyOf(topic, partition));

    /// <summary>Reads the new records, if the topic exists.</summary>
    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        TopicIdentity? identity = await Target.IdentifyAsync(Topic, cancellationToken).ConfigureAwait(false);
        if (identity is null || identity != _identity)
        {
            (_identity, _next) = (identity, 0);
            _checkpoints.Clear();
            _claims.Clear();
        }

        if (identity is not null)
        {
            await ReadOnAsync([], cancellationToken).ConfigureAwait(false);
        }
    }

    /// <exception cref="WiberApiException">Another mirror has claimed a topic since this one did.</exception>
    public async Task RequireOwnerAsync(CancellationToken cancellationToken)
    {
        await ReadAsync(cancellationToken).ConfigureAwait(false);
        RequireOwner();
    }

    /// <summary>Takes over topics from earlier mirrors, and reads their final checkpoints.</summary>
    public async Task ClaimAsync(IReadOnlyList<string> topics, CancellationToken cancellationToken)
    {
        await RequireOwnerAsync(cancellationToken).ConfigureAwait(false);
        _topics = [];
        if (topics.Count == 0)
        {
            return;
        }

        await CreateAsync(cancellationToken).ConfigureAwait(false);
        HashSet<string> rivals =
            [.. topics.Select(topic => _claims.GetValueOrDefault(topic)?.TransactionalId).OfType<string>()];
        string id = $"wiber-mirror-{MirrorCopy.ShortHash(string.Join('/', topics.Order(StringComparer.Ordinal)))}";
        Transactions = await TransactionWriter.TryOpenAsync(context, id, isExpected: rivals.Count > 0, cancellationToken)
            .ConfigureAwait(false);
        HashSet<string> fenced = [id];
        do
        {
            if (Transactions is not null && !rivals.IsSubsetOf(fenced))
            {
                foreach (string rival in rivals.Except(fenced))
                {
                    await Target.Client.InitTransactionsAsync(rival, null, cancellationToken).ConfigureAwait(false);
                }

                // The Kafka bridge keeps only a few producers, so the rivals may have evicted this mirror's.
                Transactions =
                    await TransactionWriter.TryOpenAsync(context, id, isExpected: true, cancellationToken).ConfigureAwait(false);
            }

            fenced.UnionWith(rivals);
            await WriteClaimAsync(topics, rivals, cancellationToken).ConfigureAwait(false);
            _topics = [.. topics];
            RequireOwner();
        }
        while (!rivals.IsSubsetOf(fenced));
    }

    /// <summary>
    /// Determines whether the source is the target, by looking on the source for a record written to the target.
    /// </summary>
    public async Task<bool> IsVisibleOnSourceAsync(CancellationToken cancellationToken)
    {
        await CreateAsync(cancellationToken).ConfigureAwait(false);
        BatchPublishAnswer written =
            await PublishAsync([OutgoingMessage.Text(_run) with { Key = "probe" }], cancellationToken).ConfigureAwait(false);
        try
        {
            return written.BaseOffset is { } offset
                && (await context.Source.FindMessageAsync(context.Calls, Topic, 0, offset, cancellationToken)
                    .ConfigureAwait(false))?.GetText() == _run;
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.UnknownTopic or WiberErrorCodes.Forbidden)
        {
            return false;
        }
    }

    /// <summary>Writes records without a transaction.</summary>
    public Task<BatchPublishAnswer> PublishAsync(OutgoingMessage[] records, CancellationToken cancellationToken) =>
        context.Calls.RunAsync(
            () => Target.Client.PublishBatchAsync(Topic, 0, records, Acks.Quorum, cancellationToken), cancellationToken);

    private static string KeyOf(string topic, int partition) =>
        string.Create(CultureInfo.InvariantCulture, $"{topic}/{partition}");

    private static OutgoingMessage ToMessage<T>(string key, T value, JsonTypeInfo<T> type) =>
        OutgoingMessage.Json(JsonSerializer.SerializeToUtf8Bytes(value, type)) with { Key = key };

    private static T? Parse<T>(Message record, JsonTypeInfo<T> type)
    {
        try
        {
            return record.IsPayloadNull ? default : JsonSerializer.Deserialize(record.GetStoredPayload().Span, type);
        }
        catch (JsonException)
        {
            // A foreign record counts as a tombstone. The position is then recovered from the copies.
            return default;
        }
    }

    private void RequireOwner()
    {
        if (_topics.FirstOrDefault(topic => _claims.TryGetValue(topic, out MirrorClaim? claim) && claim.Run != _run) is { } lost)
        {
            throw new WiberApiException(
                MirrorErrors.Replaced, null, $"another mirror has taken over topic \"{lost}\" on the target, so this one stops");
        }
    }

    private async Task CreateAsync(CancellationToken cancellationToken)
    {
        if (await Target.IdentifyAsync(Topic, cancellationToken).ConfigureAwait(false) is not null)
        {
            return;
        }

        var topic = new NewTopic
        {
            Topic = Topic, Partitions = 1, RetentionMs = 0, RetentionBytes = 0,
            CleanupPolicy = CleanupPolicies.Compact, CompactionLagMs = CompactionLagMs,
        };
        try
        {
            await Target.Client.CreateCopyAsync(topic, new TopicGuarantees(Replicas: 3, MinInSync: 2), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.Forbidden or "topic_exists")
        {
            // A caller that may not create topics may still cause their automatic creation.
            await PublishAsync([OutgoingMessage.Text("") with { Key = "probe" }], cancellationToken).ConfigureAwait(false);
        }

        await ReadAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Writes a claim and reads up to it. That also reads all checkpoints that were committed before it.</summary>
    private async Task WriteClaimAsync(IReadOnlyList<string> topics, HashSet<string> rivals, CancellationToken cancellationToken)
    {
        var claim = new MirrorClaim(_run, ++_claimCount, Transactions?.Id);
        foreach (string[] chunk in topics.Chunk(ClaimsPerBatch))
        {
            OutgoingMessage[] records =
                [.. chunk.Select(topic => ToMessage(topic + ClaimSuffix, claim, CheckpointJsonContext.Default.MirrorClaim))];
            await (Transactions is null
                ? PublishAsync(records, cancellationToken)
                : Transactions.CommitAsync([WiberClient.EncodeFrame(Topic, 0, records, 4_096)], cancellationToken))
                .ConfigureAwait(false);
        }

        HashSet<string> unseen = [.. topics];
        long? reportAt = Environment.TickCount64 + (long)SilentWaitMax.TotalMilliseconds;
        while (true)
        {
            var claims = new List<(string Topic, MirrorClaim Claim)>();
            await ReadOnAsync(claims, cancellationToken).ConfigureAwait(false);
            foreach ((string topic, MirrorClaim read) in claims.Where(each => unseen.Contains(each.Topic)))
            {
                if (read == claim)
                {
                    unseen.Remove(topic);
                }
                else if (read.TransactionalId is { } rival)
                {
                    rivals.Add(rival);
                }
            }

            if (unseen.Count == 0)
            {
                return;
            }

            if (Environment.TickCount64 > reportAt)
            {
                reportAt = null;
                context.Report($"waiting for another mirror's open transaction in topic \"{Topic}\" to end");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task ReadOnAsync(List<(string Topic, MirrorClaim Claim)> claims, CancellationToken cancellationToken)
    {
        await foreach (Message record in Target.ReadAsync(context.Calls, Topic, 0, _next, long.MaxValue, cancellationToken)
            .ConfigureAwait(false))
        {
            _next = record.Offset + 1;
            string key = record.Key ?? System.Text.Encoding.UTF8.GetString((record.KeyBytes ?? default).Span);
            if (!key.EndsWith(ClaimSuffix, StringComparison.Ordinal))
            {
                if (Parse(record, CheckpointJsonContext.Default.MirrorCheckpoint) is { Source: not null, Tag: not null } checkpoint)
                {
                    _checkpoints[key] = checkpoint;
                }
                else
                {
                    _checkpoints.TryRemove(key, out _);
                }
            }
            else if (Parse(record, CheckpointJsonContext.Default.MirrorClaim) is { } claim)
            {
                _claims[key[..^ClaimSuffix.Length]] = claim;
                claims.Add((key[..^ClaimSuffix.Length], claim));
            }
        }
    }
}
