using System.Runtime.CompilerServices;
using Wiber.Client;
using Wiber.Client.Kafka;
using Wiber.Client.Mirroring;

namespace Wiber.Admin.Mirroring;

/// <summary>Reads from one side of a mirror, and hides the differences between Wiber and Kafka.</summary>
internal sealed class MirroredCluster(MirrorSide side, string name, int voters = 1)
{
    public const int PageMessages = 5_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public WiberClient Client => side.Client;

    public bool IsKafka => side.IsKafka;

    /// <summary>The name of a Wiber cluster, or the id of a Kafka cluster.</summary>
    public string Name => name;

    /// <exception cref="WiberApiException">The cluster does not respond.</exception>
    public static async Task<MirroredCluster> ConnectAsync(MirrorSide side, CancellationToken cancellationToken)
    {
        // A node reports its status even while its cluster cannot serve requests.
        await side.Client.GetTopicsAsync(cancellationToken).ConfigureAwait(false);
        await side.Client.PreferLeaderAsync(cancellationToken).ConfigureAwait(false);
        NodeStatus status = await side.Client.GetAnyStatusAsync(cancellationToken).ConfigureAwait(false);
        int voters = status.Members?.Count(each => each.Role == "voter") ?? 1;
        return status.Cluster is { } cluster && voters > 0
            ? new MirroredCluster(side, cluster, voters)
            : throw new WiberApiException(WiberErrorCodes.Unreachable, null, "cannot mirror: a cluster did not report its name and members");
    }

    /// <summary>Returns whether the client's token has rules, so that lists may omit topics and groups.</summary>
    public async Task<bool> HasLimitedTokenAsync(CancellationToken cancellationToken)
    {
        try
        {
            return !IsKafka && Client.HasToken
                && (await Client.GetOwnTokenAsync(cancellationToken).ConfigureAwait(false)).Rules is not null;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.TokensDisabled)
        {
            return false;
        }
    }

    /// <summary>Returns the current incarnation of a topic, or null if it does not exist.</summary>
    public async Task<TopicIdentity?> IdentifyAsync(string topic, CancellationToken cancellationToken)
    {
        try
        {
            if (IsKafka)
            {
                KafkaTopicDetails details = await Client.GetKafkaTopicAsync(topic, "", cancellationToken).ConfigureAwait(false);
                return new TopicIdentity(name, null, details.TopicId, details.IsUnique);
            }

            return TopicIdentity.Of(
                name, await FetchAsync(topic, 0, FetchStart.Latest, 1, cancellationToken).ConfigureAwait(false));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return null;
        }
    }

    /// <summary>Returns a topic, or null if it does not exist. The description is at least as new as the identity.</summary>
    public async Task<MirrorTopicState?> FindTopicAsync(string topic, CancellationToken cancellationToken) =>
        await IdentifyAsync(topic, cancellationToken).ConfigureAwait(false) is { } identity
            ? new MirrorTopicState(await Client.GetTopicAsync(topic, cancellationToken).ConfigureAwait(false), identity)
            : null;

    /// <summary>Returns the guarantees of a topic, and its Kafka configs that have no Wiber setting.</summary>
    public async Task<(TopicGuarantees Guarantees, IReadOnlyDictionary<string, string> Configs)> GetConfigsAsync(
        TopicDescription topic, CancellationToken cancellationToken)
    {
        if (IsKafka)
        {
            KafkaTopicDetails details = await Client.GetKafkaTopicAsync(topic.Topic, "?configs", cancellationToken).ConfigureAwait(false);
            return (details.Guarantees, details.Configs);
        }

        // Wiber commits on a majority, whatever the configs specify.
        IReadOnlyDictionary<string, string> configs = topic.KafkaConfigs ?? new Dictionary<string, string>();
        TopicGuarantees specified = TopicGuarantees.Of(voters, configs);
        return (specified with { MinInSync = TopicGuarantees.Majority(voters), AllowsUncleanElection = false }, configs);
    }

    /// <summary>Returns a description that has the high watermark of each partition with an open transaction.</summary>
    public async Task<TopicDescription> WithHighWatermarksAsync(TopicDescription topic, CancellationToken cancellationToken)
    {
        if (!IsKafka)
        {
            return topic;
        }

        IReadOnlyList<long> written =
            (await Client.GetKafkaTopicAsync(topic.Topic, "?offsets", cancellationToken).ConfigureAwait(false)).HighWatermarks!;
        if (topic.Partitions.Zip(written).All(each => each.First.EndOffset >= each.Second))
        {
            return topic;
        }

        // Only end offsets that are read after the high watermarks tell a transaction from new messages.
        topic = await Client.GetTopicAsync(topic.Topic, cancellationToken).ConfigureAwait(false);
        return topic with
        {
            Partitions =
            [
                .. topic.Partitions.Select((each, i) =>
                    written.ElementAtOrDefault(i) > each.EndOffset ? each with { HighWatermark = written[i] } : each),
            ],
        };
    }

    /// <summary>Waits until the transactions that are open now have ended, and returns false if the time runs out.</summary>
    public async Task<bool> WaitUntilStableAsync(string topic, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        TopicDescription now = await Client.GetTopicAsync(topic, cancellationToken).ConfigureAwait(false);
        now = await WithHighWatermarksAsync(now, cancellationToken).ConfigureAwait(false);
        long[] written = [.. now.Partitions.Select(each => each.HighWatermark ?? each.EndOffset)];
        while (true)
        {
            bool isStable = now.Partitions.Zip(written).All(each => each.First.EndOffset >= each.Second);
            if (isStable || Environment.TickCount64 > deadline)
            {
                return isStable;
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            now = await Client.GetTopicAsync(topic, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns a group, or null if it does not exist.</summary>
    public async Task<GroupDescription?> FindGroupAsync(string group, CancellationToken cancellationToken)
    {
        try
        {
            return await Client.GetGroupAsync(group, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            return null;
        }
    }

    /// <summary>Fetches a page that includes all acknowledged messages up to the stable offset, and dead letters that were sent back.</summary>
    public Task<FetchAnswer> FetchAsync(
        string topic, int partition, FetchStart start, int limit, CancellationToken cancellationToken) => Client.FetchPageAsync(
            topic, new(start, limit) { IsPooled = !IsKafka, EndsAtStableOffset = true }, partition,
            cancellationToken: cancellationToken);

    /// <summary>Returns the message at an offset, or null if there is none.</summary>
    public async Task<Message?> FindMessageAsync(
        PatientCalls calls, string topic, int partition, long offset, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (Message message in ReadAsync(calls, topic, partition, offset, offset + 1, cancellationToken)
                .ConfigureAwait(false))
            {
                return message;
            }
        }
        catch (WiberApiException error) when (error.Code == "offset_out_of_range")
        {
            // The offset is past the end.
        }

        return null;
    }

    /// <summary>Reads a range of offsets, at most to the end of the partition, and prefetches the next page.</summary>
    public async IAsyncEnumerable<Message> ReadAsync(
        PatientCalls calls,
        string topic,
        int partition,
        long from,
        long until,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<FetchAnswer>? next = from < until ? FetchPageAsync(from) : null;
        try
        {
            while (next is not null)
            {
                FetchAnswer page = await next.ConfigureAwait(false);
                bool isLast = page.NextOffset >= until || page is { Messages.Count: 0, Complete: not false };
                next = isLast ? null : FetchPageAsync(page.NextOffset);
                foreach (Message message in page.Messages.Where(each => each.Offset >= from && each.Offset < until))
                {
                    yield return message;
                }
            }
        }
        finally
        {
            await reading.CancelAsync().ConfigureAwait(false);
            await ((Task?)next ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Task<FetchAnswer> FetchPageAsync(long offset) => calls.RunAsync(
            () => FetchAsync(topic, partition, FetchStart.At(offset), (int)Math.Min(until - offset, PageMessages), reading.Token),
            reading.Token);
    }
}

/// <summary>Represents the source or target cluster of a mirror.</summary>
/// <param name="Client">The client of the cluster.</param>
/// <param name="IsKafka">Whether it is a Kafka cluster; see <see cref="KafkaBridge"/>.</param>
internal sealed record MirrorSide(WiberClient Client, bool IsKafka)
{
    /// <summary>
    /// Gets a value indicating whether a <see cref="CutoverCheck"/> accepts this cluster as the target even if it has fewer replicas,
    /// a shorter retention or narrower timestamp limits than the source.
    /// </summary>
    public bool AcceptWeakerTarget { get; init; }
}
