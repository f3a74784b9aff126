using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Kafka.Reading;
using Wiber.Kafka.Topics;
using Wiber.Protocol.Api;

namespace Wiber.Kafka.Groups;

/// <summary>Lists, describes, resets and forgets consumer groups of a Kafka cluster, and commits for those without members.</summary>
internal sealed class GroupsEndpoint(KafkaConnection kafka, TopicOffsets offsets, MembersEndpoint members, FetchEndpoint reader)
{
    /// <summary>Groups whose offsets are asked for at the same time; a request has one.</summary>
    private const int AskedAtOnce = 16;

    public async Task ListAsync(HttpContext context)
    {
        ListConsumerGroupsResult listed = await kafka.Admin.ListConsumerGroupsAsync(
            new ListConsumerGroupsOptions { RequestTimeout = KafkaTimes.Answer });
        string[] names = [.. listed.Valid.Select(each => each.GroupId).Order(StringComparer.Ordinal)];
        IReadOnlyList<ConsumerGroupDescription> groups = names.Length == 0 ? [] : await FindEachAsync(names);
        var summaries = new GroupSummary[groups.Count];
        await Parallel.ForAsync(
            0,
            groups.Count,
            new ParallelOptions { MaxDegreeOfParallelism = AskedAtOnce, CancellationToken = context.RequestAborted },
            async (i, _) => summaries[i] = new GroupSummary
            {
                Group = groups[i].GroupId,
                Kind = "kafka",
                State = StateOf(groups[i]),
                Generation = 0,
                MemberCount = groups[i].Members.Count,
                OffsetCount = groups[i].Error.IsError ? 0 : (await FindOffsetsAsync(groups[i].GroupId)).Count,
            });
        await context.Response.WriteAsJsonAsync(
            new GroupList { Groups = summaries }, WiberJsonContext.Default.GroupList, cancellationToken: context.RequestAborted);
    }

    public async Task DescribeAsync(HttpContext context, string group)
    {
        ConsumerGroupDescription found = (await FindAsync([group]))[0];
        IReadOnlyDictionary<TopicPartition, long> committed = await FindOffsetsAsync(group);
        if (found.State == ConsumerGroupState.Dead && committed.Count == 0)
        {
            throw new BridgeProblem(
                StatusCodes.Status404NotFound, WiberErrorCodes.UnknownGroup, $"consumer group \"{group}\" does not exist");
        }

        Dictionary<TopicPartition, string> owners = found.Members
            .SelectMany(member => member.Assignment.TopicPartitions.Select(each => (each, NameOf(member))))
            .DistinctBy(each => each.each).ToDictionary(each => each.each, each => each.Item2);
        Metadata metadata = await Task.Run(() => kafka.Admin.GetMetadata(KafkaTimes.Answer), context.RequestAborted);

        // A consumer commits only in the partitions that it has read.
        HashSet<string> topics = [.. committed.Keys.Select(each => each.Topic)];
        TopicPartition[] partitions =
        [
            .. metadata.Topics.Where(topic => topics.Contains(topic.Topic))
                .SelectMany(topic => topic.Partitions.Select(each => new TopicPartition(topic.Topic, each.PartitionId)))
                .Union(committed.Keys).Union(owners.Keys)
                .OrderBy(each => each.Topic, StringComparer.Ordinal).ThenBy(each => each.Partition.Value),
        ];
        Dictionary<TopicPartition, OffsetRange> ranges = await offsets.FindOnlineAsync(metadata.Topics, partitions);
        GroupPartition[] described = await Task.WhenAll(partitions.Select(async each =>
        {
            bool isOnline = ranges.TryGetValue(each, out OffsetRange range);
            var unread = new PartitionRange(each, Math.Max(range.First, committed.GetValueOrDefault(each)), range.End);
            return new GroupPartition
            {
                Topic = each.Topic,
                Partition = each.Partition,
                Offset = committed.TryGetValue(each, out long offset) ? offset : null,
                Offline = !isOnline,
                EndOffset = range.End,
                Lag = await reader.IsEmptyAsync(unread, context.RequestAborted) ? 0 : unread.Until - unread.From,
                Member = owners.GetValueOrDefault(each),
            };
        }));
        var description = new GroupDescription
        {
            Group = group,
            Kind = "kafka",
            State = StateOf(found),
            Generation = 0,
            Lag = described.Sum(each => each.Lag),
            Members = [.. found.Members.Select(Describe)],
            Partitions = described,
        };
        await context.Response.WriteAsJsonAsync(
            description, WiberJsonContext.Default.GroupDescription, cancellationToken: context.RequestAborted);
    }

    public async Task DeleteAsync(HttpContext context, string group)
    {
        await kafka.Admin.DeleteGroupsAsync([group], new DeleteGroupsOptions { RequestTimeout = KafkaTimes.Change });
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public async Task ResetAsync(HttpContext context, string group)
    {
        GroupReset wanted = await context.Request.ReadFromJsonAsync(WiberJsonContext.Default.GroupReset, context.RequestAborted)
            ?? throw BridgeProblem.Invalid("the request body must be a JSON object, not null");
        await RequireNoMembersAsync(group);
        int count = await offsets.CountPartitionsAsync(wanted.Topic);
        if (wanted.Partition is { } one && (one < 0 || one >= count))
        {
            throw BridgeProblem.UnknownPartition(wanted.Topic, one);
        }

        TopicPartition[] partitions =
        [
            .. Enumerable.Range(0, count).Where(each => wanted.Partition is null || each == wanted.Partition)
                .Select(each => new TopicPartition(wanted.Topic, each)),
        ];
        IReadOnlyDictionary<TopicPartition, long> ends = await offsets.FindAsync(partitions, OffsetSpec.Latest());
        IReadOnlyDictionary<TopicPartition, long> places = wanted switch
        {
            { Offset: { } offset } => partitions.ToDictionary(each => each, _ => offset),
            { Time: { } time } => await offsets.FindAsync(partitions, OffsetSpec.ForTimestamp(time.ToUnixTimeMilliseconds())),
            { To: "earliest" } => await offsets.FindAsync(partitions, OffsetSpec.Earliest()),
            _ => ends,
        };
        if (places.FirstOrDefault(each => each.Value > ends[each.Key]) is { Key: { } beyond })
        {
            throw new BridgeProblem(
                StatusCodes.Status409Conflict,
                "offset_out_of_range",
                $"offset {places[beyond]} is past the end of partition {beyond.Partition.Value} of topic \"{beyond.Topic}\" "
                + $"(end offset {ends[beyond]})");
        }

        await SetAsync(group, places.Select(each => new TopicPartitionOffset(each.Key, each.Value)));
        await DescribeAsync(context, group);
    }

    public async Task CommitAsync(HttpContext context, string group)
    {
        GroupCommit wanted = await context.Request.ReadFromJsonAsync(WiberJsonContext.Default.GroupCommit, context.RequestAborted)
            ?? throw BridgeProblem.Invalid("the request body must be a JSON object, not null");
        CommitAnswer answer;
        if (wanted.Member is not null)
        {
            answer = await members.CommitAsync(group, wanted);
        }
        else
        {
            await RequireNoMembersAsync(group);
            IReadOnlyDictionary<TopicPartition, long> committed = await FindOffsetsAsync(group);
            ILookup<bool, CommitOffset> byPlace = wanted.Offsets.ToLookup(
                each => committed.GetValueOrDefault(new TopicPartition(each.Topic, each.Partition)) > each.Offset);
            if (byPlace[false].Any())
            {
                await SetAsync(group, byPlace[false].Select(each => new TopicPartitionOffset(each.Topic, each.Partition, each.Offset)));
            }

            answer = new CommitAnswer
            {
                Refused = [],
                Behind = [.. byPlace[true].Select(each => each with { Offset = committed[new TopicPartition(each.Topic, each.Partition)] })],
            };
        }

        await context.Response.WriteAsJsonAsync(answer, WiberJsonContext.Default.CommitAnswer, cancellationToken: context.RequestAborted);
    }

    private static string StateOf(ConsumerGroupDescription group) => group.State switch
    {
        _ when group.Error.IsError => "unknown",
        ConsumerGroupState.Stable => "stable",
        ConsumerGroupState.PreparingRebalance or ConsumerGroupState.CompletingRebalance => "rebalancing",
        _ => "empty",
    };

    private async Task<IReadOnlyList<ConsumerGroupDescription>> FindAsync(IReadOnlyList<string> names) =>
        (await kafka.Admin.DescribeConsumerGroupsAsync(
            names, new DescribeConsumerGroupsOptions { RequestTimeout = KafkaTimes.Answer })).ConsumerGroupDescriptions;

    /// <summary>Returns a group that cannot be described with its error, so that it does not hide the others.</summary>
    private async Task<IReadOnlyList<ConsumerGroupDescription>> FindEachAsync(IReadOnlyList<string> names)
    {
        try
        {
            return await FindAsync(names);
        }
        catch (DescribeConsumerGroupsException error) when (error.Results.ConsumerGroupDescriptions.Count == names.Count)
        {
            return error.Results.ConsumerGroupDescriptions;
        }
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> FindOffsetsAsync(string group)
    {
        try
        {
            List<ListConsumerGroupOffsetsResult> results = await kafka.Admin.ListConsumerGroupOffsetsAsync(
                [new ConsumerGroupTopicPartitions(group, null)],
                new ListConsumerGroupOffsetsOptions { RequestTimeout = KafkaTimes.Answer });
            return results[0].Partitions.Where(each => each.Offset.Value >= 0)
                .ToDictionary(each => each.TopicPartition, each => each.Offset.Value);
        }
        catch (KafkaException error) when (BridgeProblem.ErrorIn(error).Code == ErrorCode.GroupIdNotFound)
        {
            // Some versions of brokers say so, and others that it has none.
            return new Dictionary<TopicPartition, long>();
        }
    }

    private async Task RequireNoMembersAsync(string group)
    {
        if ((await FindAsync([group]))[0].Members.Count > 0)
        {
            throw new BridgeProblem(
                StatusCodes.Status409Conflict, "group_active", $"group \"{group}\" has active members; stop its consumers, then retry");
        }
    }

    private Task SetAsync(string group, IEnumerable<TopicPartitionOffset> places) => kafka.Admin.AlterConsumerGroupOffsetsAsync(
        [new ConsumerGroupTopicPartitionOffsets(group, [.. places])],
        new AlterConsumerGroupOffsetsOptions { RequestTimeout = KafkaTimes.Change });

    private GroupMemberDescription Describe(MemberDescription member) => new()
    {
        Member = NameOf(member),
        Client = $"{member.ClientId} {member.Host}",
        Topics = [.. member.Assignment.TopicPartitions.Select(each => each.Topic).Distinct()],
        SessionTimeoutMs = 0,
        PartitionCount = member.Assignment.TopicPartitions.Count,
        RevokingCount = 0,
    };

    /// <summary>Members that came through this program have the names that they chose.</summary>
    private string NameOf(MemberDescription member) => members.FindName(member.ConsumerId) ?? member.ConsumerId;
}
