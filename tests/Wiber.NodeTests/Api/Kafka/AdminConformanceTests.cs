using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Replica;
using static Wiber.NodeTests.Api.Kafka.KafkaConformance;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>Topic configs, metadata, group ids and commits behave as in Kafka.</summary>
public sealed class AdminConformanceTests(KafkaConformance kafka) : IClassFixture<KafkaConformance>
{
    private const sbyte SetForTopic = 1;

    [Fact]
    public async Task Configs_are_reported_as_they_were_set_until_they_are_changed()
    {
        string[] configs =
        [
            "compression.type=lz4", "delete.retention.ms=900", "key.hash=murmur2", "local.retention.ms=-2",
            "remote.storage.enable=false", "retention.bytes=-1", "retention.ms=9223372036854775807", "segment.bytes=52428800",
        ];
        await kafka.CreateAsync("reported", 1, configs);
        await kafka.RestartAsync();
        Assert.Equal(configs, await DescribeAsync("reported"));

        using WiberClient client = kafka.CreateClient();
        await client.AlterTopicAsync("reported", new TopicSettings { RetentionMs = 5_000 });
        Assert.Equal(KafkaError.None, await AlterAsync("reported", "cleanup.policy", "compact", ConfigOperation.Append));

        Assert.Contains("retention.ms=5000", await DescribeAsync("reported"));
        TopicDescription topic = await client.GetTopicAsync("reported");
        Assert.Equal(
            (CleanupPolicies.CompactAndDelete, 900, "murmur2"), (topic.CleanupPolicy, topic.TombstoneRetentionMs, topic.KeyHash));
    }

    [Fact]
    public async Task A_leader_reports_a_topic_as_missing_only_after_it_has_confirmed_its_state()
    {
        using KafkaWire consumer = await KafkaWire.ConnectAsync(kafka.Node);
        var fetch = new FetchRequest { Topics = [new() { TopicId = KafkaCluster.TopicId(9_999), Partitions = [new()] }] };
        var block = new BlockingEvent();
        Task<bool> queued = Task.Run(() => kafka.Node.Get<ReplicaLoop>().TryBring(block));
        try
        {
            await block.Entered.Task.WaitAsync(TimeSpan.FromSeconds(60));
            Assert.Equal((KafkaError.NotLeaderOrFollower, KafkaError.NotLeaderOrFollower), await ProduceAndFetchAsync());
        }
        finally
        {
            block.Released.SetResult();
        }

        Assert.True(await queued);
        Assert.Equal((KafkaError.UnknownTopicOrPartition, KafkaError.UnknownTopicId), await ProduceAndFetchAsync());

        async Task<(KafkaError Produce, KafkaError Fetch)> ProduceAndFetchAsync()
        {
            Task<FetchResponse> fetched = consumer.CallAsync<FetchResponse>(FetchRequest.ApiKey, 13, fetch.Write);
            short produced = (await kafka.ProduceAsync("never-created", Batch([1L]))).ErrorCode;
            return ((KafkaError)produced, (KafkaError)(await fetched).Responses[0].Partitions[0].ErrorCode);
        }
    }

    [Theory]
    [InlineData("bad name", 1, "segment.ms=1", 17)]
    [InlineData("t", 257, "segment.ms=1", 37)]
    [InlineData("t", 1, "max.message.bytes=10485760", 40)]
    [InlineData("t", 1, "retention.ms=-5", 40)]
    [InlineData("t", 1, "segment.ms=soon", 40)]
    [InlineData("t", 1, "cleanup.policy=shred", 40)]
    [InlineData("t", 1, "key.hash=md5", 40)]
    [InlineData("t", 1, "no.such.config=1", 40)]
    public async Task A_dry_run_returns_the_error_of_the_real_call(string name, int partitions, string config, short error)
    {
        Assert.Equal((KafkaError)error, await kafka.TryCreateAsync(Topic(name, partitions, config), isDryRun: true));
        Assert.Equal((KafkaError)error, await kafka.TryCreateAsync(Topic(name, partitions, config), isDryRun: false));
    }

    [Fact]
    public async Task A_dry_run_checks_the_state_of_the_topic_and_changes_nothing()
    {
        await kafka.CreateAsync("filled");
        await kafka.ProduceAsync("filled", Batch([1]));
        var grow = new CreatePartitionsRequest
        {
            ValidateOnly = true,
            Topics =
            [
                new() { Name = "filled", Count = 2, Assignments = [new() { BrokerIds = [77] }] },
                new() { Name = "missing", Count = 2 },
            ],
        };

        CreatePartitionsResponse grown =
            await kafka.CallAsync<CreatePartitionsResponse>(CreatePartitionsRequest.ApiKey, 3, grow.Write);

        Assert.Equal(
            [KafkaError.InvalidReplicaAssignment, KafkaError.UnknownTopicOrPartition],
            grown.Results.Select(each => (KafkaError)each.ErrorCode));
        Assert.Equal(KafkaError.TopicAlreadyExists, await kafka.TryCreateAsync(Topic("filled", 1), isDryRun: true));
        Assert.Equal(KafkaError.None, await AlterAsync("filled", "cleanup.policy", "compact", isDryRun: true));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, await AlterAsync("missing", "segment.ms", "1", isDryRun: true));
        Assert.Equal(KafkaError.None, await AlterAsync("filled", "segment.ms", "1", isDryRun: true));
        Assert.Empty(await DescribeAsync("filled"));
    }

    [Fact]
    public async Task Metadata_finds_a_topic_by_id_and_does_not_create_internal_topics()
    {
        await kafka.CreateAsync("by-id");
        Guid id = KafkaCluster.TopicId(kafka.Node.Broker.FindTopic("by-id")!.Number);
        var request = new MetadataRequest { Topics = [new() { Name = "", TopicId = id }, new() { Name = "__consumer_offsets" }] };

        MetadataResponse response = await kafka.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, request.Write);

        Assert.Equal(("by-id", int.MinValue), (response.Topics[0].Name, response.Topics[0].TopicAuthorizedOperations));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, (KafkaError)response.Topics[1].ErrorCode);
    }

    [Fact]
    public async Task DescribeLogDirs_reports_the_size_of_each_partition()
    {
        await kafka.CreateAsync("sized", partitions: 2);
        await kafka.ProduceAsync("sized", Batch([1], valueBytes: 5_000), partition: 1);

        DescribeLogDirsResponse response = await kafka.CallAsync<DescribeLogDirsResponse>(
            DescribeLogDirsRequest.ApiKey, 4, new DescribeLogDirsRequest { Topics = null }.Write);

        Assert.Equal(
            [0, 5], response.Results.Single().Topics.Single(topic => topic.Name == "sized")
                .Partitions.Select(each => each.PartitionSize / 1_000));
    }

    [Fact]
    public async Task A_commit_of_any_group_returns_all_that_was_stored()
    {
        string[] groups = ["Order Service", "shop/orders", "shop%2Forders", "~x", "..", "Größe?#+", new('ä', 1_000)];
        string[] texts = ["hello\0", "", "\u00010\0\u0001", new('\0', 4_096), "\u0001k0,5\u0001", "plain", "x"];
        await kafka.CreateAsync("committed");
        (long Offset, int Epoch, string? Text) Commit(int index) => (index - 2, index % 2 == 0 ? -1 : index, texts[index]);
        foreach ((int index, string group) in groups.Index())
        {
            OffsetCommitRequest.OffsetCommitRequestPartition partition = new();
            (partition.CommittedOffset, partition.CommittedLeaderEpoch, partition.CommittedMetadata) = Commit(index);
            var commit =
                new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = "committed", Partitions = [partition] }] };
            Assert.Equal(0, (await kafka.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write))
                .Topics[0].Partitions[0].ErrorCode);
        }

        await kafka.RestartAsync();

        using WiberClient client = kafka.CreateClient();
        foreach ((int index, string group) in groups.Index())
        {
            var fetch = new OffsetFetchRequest { GroupId = group, Topics = null };
            OffsetFetchResponse.OffsetFetchResponsePartition found =
                (await kafka.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 7, fetch.Write)).Topics[0].Partitions[0];
            Assert.Equal(Commit(index), (found.CommittedOffset, found.CommittedLeaderEpoch, found.Metadata));
            Assert.Equal(group, (await client.GetGroupAsync(group)).Group);
            await client.DeleteGroupAsync(group);
        }

        Assert.Equal(0, kafka.Node.Broker.Groups.Count);
    }

    [Fact]
    public async Task A_cluster_without_tokens_has_no_SCRAM_users()
    {
        DescribeUserScramCredentialsResponse users = await kafka.CallAsync<DescribeUserScramCredentialsResponse>(
            DescribeUserScramCredentialsRequest.ApiKey, 0, new DescribeUserScramCredentialsRequest().Write);

        Assert.Equal(0, users.ErrorCode);
        Assert.Empty(users.Results);
    }

    [Fact]
    public async Task The_key_counts_toward_the_size_limit_of_Kafka_but_not_toward_that_of_Wiber()
    {
        await kafka.CreateAsync("limited", 1, "max.message.bytes=100", "delete.finished=true");
        Assert.Equal(0, (await kafka.ProduceAsync("limited", Batch([1, 1], valueBytes: 99))).ErrorCode);
        Assert.Equal((short)KafkaError.MessageTooLarge, (await kafka.ProduceAsync("limited", Batch([1], valueBytes: 100))).ErrorCode);

        using WiberClient client = kafka.CreateClient();
        Assert.True((await client.AlterTopicAsync("limited", new TopicSettings { MessageBytesMax = 200 })).DeleteFinished);
        Assert.Equal(0, (await kafka.ProduceAsync("limited", Batch([1], valueBytes: 200))).ErrorCode);
    }

    /// <summary>The partitions are those of Kafka's own test of murmur2, and of the check value of CRC-32.</summary>
    [Theory]
    [InlineData("murmur2", "foobar", (-790332482 & int.MaxValue) % 251)]
    [InlineData("murmur2", "a-little-bit-long-string", (-985981536 & int.MaxValue) % 251)]
    [InlineData("murmur2", "abc", 479470107 % 251)]
    [InlineData("crc32", "123456789", (int)(0xCBF43926 % 251))]
    public async Task A_key_goes_to_the_partition_that_Kafka_producers_choose(string keyHash, string key, int partition)
    {
        using WiberClient client = kafka.CreateClient();
        await client.CreateTopicAsync(new NewTopic { Topic = key, Partitions = 251, KeyHash = keyHash });

        (await kafka.Node.Http.PostAsJsonAsync($"/v1/topics/{key}/messages", new { key, payload = "x" }))
            .EnsureSuccessStatusCode();

        Assert.Equal(1, (await client.GetTopicAsync(key)).Partitions[partition].MessageCount);
    }

    private async Task<string[]> DescribeAsync(string topic)
    {
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = TopicResource, ResourceName = topic }] };
        DescribeConfigsResponse response =
            await kafka.CallAsync<DescribeConfigsResponse>(DescribeConfigsRequest.ApiKey, 4, request.Write);
        return [.. response.Results[0].Configs.Where(each => each.ConfigSource == SetForTopic)
            .Select(each => $"{each.Name}={each.Value}")];
    }

    private async Task<KafkaError> AlterAsync(
        string topic, string name, string value, ConfigOperation operation = ConfigOperation.Set, bool isDryRun = false)
    {
        IncrementalAlterConfigsRequest.AlterableConfig config =
            new() { Name = name, Value = value, ConfigOperation = (sbyte)operation };
        var request = new IncrementalAlterConfigsRequest
        {
            ValidateOnly = isDryRun,
            Resources = [new() { ResourceType = TopicResource, ResourceName = topic, Configs = [config] }],
        };
        return (KafkaError)(
            await kafka.CallAsync<IncrementalAlterConfigsResponse>(IncrementalAlterConfigsRequest.ApiKey, 1, request.Write))
            .Responses[0].ErrorCode;
    }

    /// <summary>Blocks the replica loop, so that the leader cannot confirm a read.</summary>
    private sealed record BlockingEvent : ReplicaEvent
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();

        public override void Deliver(Wiber.Node.Replica.Replica replica)
        {
            Entered.SetResult();
            Released.Task.Wait();
        }
    }
}
