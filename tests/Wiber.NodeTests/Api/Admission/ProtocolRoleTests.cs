using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Api.Compatibility.Lines;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;

namespace Wiber.NodeTests.Api.Admission;

/// <summary>
/// Goal: every request of the Kafka, line and chat protocols is allowed to its role and denied below it; <see cref="AccessRulesTests"/>
/// does the same for HTTP. Method: each request in the node's routing tables is sent with each role and without a token. A request
/// that has no sample here fails the test.
/// </summary>
public sealed class ProtocolRoleTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private const sbyte TopicResource = 2;

    /// <summary>Null stands for no token.</summary>
    private static readonly ApiRole?[] Roles = [null, .. Enum.GetValues<ApiRole>()];

    private static readonly Dictionary<short, KafkaSample> KafkaSamples = new[]
    {
        Sample<ApiVersionsResponse>(null, ApiVersionsRequest.ApiKey, new ApiVersionsRequest().Write),
        Sample<SaslHandshakeResponse>(null, SaslHandshakeRequest.ApiKey, new SaslHandshakeRequest().Write),
        Sample<SaslAuthenticateResponse>(null, SaslAuthenticateRequest.ApiKey, new SaslAuthenticateRequest().Write),
        Sample<MetadataResponse>(ApiRole.Monitor, MetadataRequest.ApiKey, new MetadataRequest().Write),
        Sample<DescribeLogDirsResponse>(ApiRole.Monitor, DescribeLogDirsRequest.ApiKey, new DescribeLogDirsRequest().Write),
        Sample<DescribeClusterResponse>(ApiRole.Monitor, DescribeClusterRequest.ApiKey, new DescribeClusterRequest().Write),
        Sample<FetchResponse>(
            ApiRole.Read, FetchRequest.ApiKey, new FetchRequest { Topics = [new() { Topic = "t", Partitions = [new()] }] }.Write)
            with { VersionMax = 12 },
        Sample<ListOffsetsResponse>(
            ApiRole.Monitor, ListOffsetsRequest.ApiKey,
            new ListOffsetsRequest { Topics = [new() { Name = "t", Partitions = [new()] }] }.Write),
        Sample<OffsetForLeaderEpochResponse>(
            ApiRole.Monitor,
            OffsetForLeaderEpochRequest.ApiKey,
            new OffsetForLeaderEpochRequest { Topics = [new() { Topic = "t", Partitions = [new()] }] }.Write),
        Sample<DescribeConfigsResponse>(
            ApiRole.Monitor,
            DescribeConfigsRequest.ApiKey,
            new DescribeConfigsRequest { Resources = [new() { ResourceType = TopicResource, ResourceName = "t" }] }.Write),
        Sample<FindCoordinatorResponse>(
            ApiRole.Monitor, FindCoordinatorRequest.ApiKey,
            new FindCoordinatorRequest { Key = "g", CoordinatorKeys = ["g"] }.Write),
        Sample<OffsetFetchResponse>(
            ApiRole.Monitor,
            OffsetFetchRequest.ApiKey,
            new OffsetFetchRequest
            {
                GroupId = "g", Topics = [new() { Name = "t", PartitionIndexes = [0] }], Groups = [new() { GroupId = "g" }],
            }.Write),
        Sample<ConsumerGroupDescribeResponse>(
            ApiRole.Monitor, ConsumerGroupDescribeRequest.ApiKey, new ConsumerGroupDescribeRequest { GroupIds = ["g"] }.Write),
        Sample<ConsumerGroupHeartbeatResponse>(
            ApiRole.Write, ConsumerGroupHeartbeatRequest.ApiKey, new ConsumerGroupHeartbeatRequest { GroupId = "g" }.Write),
        Sample<ListGroupsResponse>(ApiRole.Monitor, ListGroupsRequest.ApiKey, new ListGroupsRequest().Write),
        Sample<DescribeGroupsResponse>(
            ApiRole.Monitor, DescribeGroupsRequest.ApiKey, new DescribeGroupsRequest { Groups = ["g"] }.Write),
        Sample<ProduceResponse>(
            ApiRole.Write, ProduceRequest.ApiKey, new ProduceRequest { Acks = 1, TopicData = [new() { Name = "t", PartitionData = [new()] }] }.Write),
        Sample<InitProducerIdResponse>(
            ApiRole.Write, InitProducerIdRequest.ApiKey, new InitProducerIdRequest { TransactionalId = null }.Write),
        Sample<AddPartitionsToTxnResponse>(
            ApiRole.Write,
            AddPartitionsToTxnRequest.ApiKey,
            new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = "x", V3AndBelowTopics = [new() { Name = "t", Partitions = [0] }] }.Write),
        Sample<AddOffsetsToTxnResponse>(
            ApiRole.Write, AddOffsetsToTxnRequest.ApiKey, new AddOffsetsToTxnRequest { TransactionalId = "x", GroupId = "g" }.Write),
        Sample<EndTxnResponse>(ApiRole.Write, EndTxnRequest.ApiKey, new EndTxnRequest { TransactionalId = "x" }.Write),
        Sample<TxnOffsetCommitResponse>(
            ApiRole.Write,
            TxnOffsetCommitRequest.ApiKey,
            new TxnOffsetCommitRequest { TransactionalId = "x", GroupId = "g", Topics = [new() { Name = "t", Partitions = [new()] }] }.Write),
        Sample<DescribeProducersResponse>(
            ApiRole.Read,
            DescribeProducersRequest.ApiKey,
            new DescribeProducersRequest { Topics = [new() { Name = "t", PartitionIndexes = [0] }] }.Write),
        Sample<DescribeTransactionsResponse>(
            ApiRole.Monitor, DescribeTransactionsRequest.ApiKey,
            new DescribeTransactionsRequest { TransactionalIds = ["x"] }.Write),
        Sample<ListTransactionsResponse>(ApiRole.Monitor, ListTransactionsRequest.ApiKey, new ListTransactionsRequest().Write),
        Sample<JoinGroupResponse>(ApiRole.Write, JoinGroupRequest.ApiKey, new JoinGroupRequest { GroupId = "g" }.Write),
        Sample<SyncGroupResponse>(ApiRole.Write, SyncGroupRequest.ApiKey, new SyncGroupRequest { GroupId = "g" }.Write),
        Sample<HeartbeatResponse>(ApiRole.Write, HeartbeatRequest.ApiKey, new HeartbeatRequest { GroupId = "g" }.Write),
        Sample<LeaveGroupResponse>(ApiRole.Write, LeaveGroupRequest.ApiKey, new LeaveGroupRequest { GroupId = "g", Members = [new()] }.Write),
        Sample<OffsetCommitResponse>(
            ApiRole.Write,
            OffsetCommitRequest.ApiKey,
            new OffsetCommitRequest { GroupId = "g", Topics = [new() { Name = "t", Partitions = [new()] }] }.Write),
        Sample<CreateTopicsResponse>(
            ApiRole.Admin,
            CreateTopicsRequest.ApiKey,
            new CreateTopicsRequest { Topics = [new() { Name = "new", NumPartitions = -1, ReplicationFactor = -1 }] }.Write),
        Sample<DeleteTopicsResponse>(
            ApiRole.Admin, DeleteTopicsRequest.ApiKey, new DeleteTopicsRequest { TopicNames = ["t"], Topics = [new() { Name = "t" }] }.Write),
        Sample<CreatePartitionsResponse>(
            ApiRole.Admin, CreatePartitionsRequest.ApiKey, new CreatePartitionsRequest { Topics = [new() { Name = "t", Count = 2 }] }.Write),
        Sample<DeleteRecordsResponse>(
            ApiRole.Admin, DeleteRecordsRequest.ApiKey, new DeleteRecordsRequest { Topics = [new() { Name = "t", Partitions = [new()] }] }.Write),
        Sample<AlterConfigsResponse>(
            ApiRole.Admin,
            AlterConfigsRequest.ApiKey,
            new AlterConfigsRequest { Resources = [new() { ResourceType = TopicResource, ResourceName = "t" }] }.Write),
        Sample<IncrementalAlterConfigsResponse>(
            ApiRole.Admin,
            IncrementalAlterConfigsRequest.ApiKey,
            new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = TopicResource, ResourceName = "t" }] }.Write),
        Sample<OffsetDeleteResponse>(ApiRole.Admin, OffsetDeleteRequest.ApiKey, new OffsetDeleteRequest { GroupId = "g" }.Write),
        Sample<DeleteGroupsResponse>(ApiRole.Admin, DeleteGroupsRequest.ApiKey, new DeleteGroupsRequest { GroupsNames = ["g"] }.Write),
        Sample<DescribeAclsResponse>(ApiRole.Admin, DescribeAclsRequest.ApiKey, new DescribeAclsRequest().Write),
        Sample<CreateAclsResponse>(ApiRole.Admin, CreateAclsRequest.ApiKey, new CreateAclsRequest { Creations = [new()] }.Write),
        Sample<DeleteAclsResponse>(ApiRole.Admin, DeleteAclsRequest.ApiKey, new DeleteAclsRequest { Filters = [new()] }.Write),
        Sample<DescribeUserScramCredentialsResponse>(
            ApiRole.Admin, DescribeUserScramCredentialsRequest.ApiKey, new DescribeUserScramCredentialsRequest().Write),
        Sample<AlterUserScramCredentialsResponse>(
            ApiRole.Admin,
            AlterUserScramCredentialsRequest.ApiKey,
            new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "nobody", Mechanism = 1 }] }.Write),
    }.ToDictionary(sample => sample.Key);

    /// <summary>Requests whose samples name no resource; <see cref="TeamIsolationTests"/> checks what they list.</summary>
    private static readonly short[] KafkaRequestsOfAnyTeam =
    [
        MetadataRequest.ApiKey, DescribeClusterRequest.ApiKey, ListGroupsRequest.ApiKey, InitProducerIdRequest.ApiKey,
        DescribeLogDirsRequest.ApiKey, ListTransactionsRequest.ApiKey,
    ];

    /// <summary>An empty line has no response, so another command follows it.</summary>
    private static readonly (string Line, ApiRole? Role)[] LineSamples =
    [
        ("PING", null), ("QUIT", null), ("\nPING", null), ("NONSENSE", null), ("GET / HTTP/1.1", null), ("AUTH {token}", null),
        ("SUB t", ApiRole.Read), ("HISTORY t 0", ApiRole.Read), ("TIME_SYNC 1", ApiRole.Monitor),
        ("PUB lines text", ApiRole.Write),
    ];

    [Fact]
    public async Task Every_Kafka_request_is_allowed_to_its_role_and_denied_below_it()
    {
        using KafkaWire first = await KafkaWire.ConnectAsync(node);
        ApiVersionsResponse table = await first.CallAsync<ApiVersionsResponse>(ApiVersionsRequest.ApiKey, 0, new ApiVersionsRequest().Write);
        Assert.Equal(KafkaSamples.Keys.Order(), table.ApiKeys.Select(api => api.ApiKey));

        var wrong = new List<string>();
        foreach ((ApiVersionsResponse.ApiVersion api, ApiRole? role) in table.ApiKeys.SelectMany(api => Roles.Select(role => (api, role))))
        {
            KafkaSample sample = KafkaSamples[api.ApiKey];

            // Produce is announced from version 0, as Kafka announces it, but has no schema for the first versions.
            short oldest = api.ApiKey == ProduceRequest.ApiKey ? ProduceRequest.VersionMin : api.MinVersion;
            foreach (short version in (short[])[oldest, Math.Min(api.MaxVersion, sample.VersionMax)])
            {
                using KafkaWire wire = await KafkaWire.ConnectAsync(node, role is { } known ? node.TokenOf(known) : null);
                await wire.SendAsync(api.ApiKey, version, sample.Write);
                string actual = await wire.ReceiveAsync() is not { } frame ? "closed" : IsDenial(sample.ErrorOf(version, frame)) ? "denied" : "allowed";
                string expected = sample.Role is null || role >= sample.Role ? "allowed" : role is null ? "closed" : "denied";
                if (actual != expected)
                {
                    wrong.Add($"{KafkaApis.NameOf(api.ApiKey)} v{version} with role {role}: {actual}");
                }
            }
        }

        Assert.Empty(wrong);
    }

    [Fact]
    public async Task Every_Kafka_request_is_denied_to_another_team()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TeamToken);
        ApiVersionsResponse table =
            await wire.CallAsync<ApiVersionsResponse>(ApiVersionsRequest.ApiKey, 0, new ApiVersionsRequest().Write);
        var wrong = new List<string>();
        foreach (ApiVersionsResponse.ApiVersion api in table.ApiKeys.Where(each => KafkaSamples[each.ApiKey].Role is not null))
        {
            KafkaSample sample = KafkaSamples[api.ApiKey];
            short oldest = api.ApiKey == ProduceRequest.ApiKey ? ProduceRequest.VersionMin : api.MinVersion;
            for (short version = oldest; version <= Math.Min(api.MaxVersion, sample.VersionMax); version++)
            {
                await wire.SendAsync(api.ApiKey, version, sample.Write);
                KafkaError error = sample.ErrorOf(version, (await wire.ReceiveAsync())!);
                if (IsDenial(error) == KafkaRequestsOfAnyTeam.Contains(api.ApiKey))
                {
                    wrong.Add($"{KafkaApis.NameOf(api.ApiKey)} v{version}: {error}");
                }
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task Every_line_command_on_a_topic_and_the_chat_are_denied_to_another_team()
    {
        foreach ((string line, ApiRole? needed) in LineSamples.Where(sample => sample.Role is not null))
        {
            string? response = await TextWire.CallAsync(node.Get<NodeConfig>().LinePort!.Value, $"AUTH {node.TeamToken}", line);
            Assert.Equal((line, needed > ApiRole.Monitor),
                (line, response!.StartsWith("ERR forbidden", StringComparison.Ordinal)));
        }

        string producer = await node.AddTokenAsync("producer", ApiRole.Write, TokenRights.Parse("allow:write:topic:chat"));
        foreach (string token in (string[])[node.TeamToken, producer])
        {
            string login = $$"""{"type":"login","sender":"ana","token":"{{token}}"}""";
            Assert.Contains(
                "not logged in", await TextWire.CallAsync(node.Get<NodeConfig>().ChatPort!.Value, login), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(ApiRole.Read, false)]
    [InlineData(ApiRole.Write, true)]
    public async Task Kafka_metadata_creates_a_topic_only_for_writers(ApiRole role, bool isCreated)
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TokenOf(role));
        var request = new MetadataRequest { Topics = [new() { Name = $"by-{role}" }], AllowAutoTopicCreation = true };

        MetadataResponse response = await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, request.Write);

        Assert.Equal(isCreated ? KafkaError.None : KafkaError.TopicAuthorizationFailed, (KafkaError)response.Topics[0].ErrorCode);
        Assert.Equal(isCreated, node.Broker.FindTopic($"by-{role}") is not null);
    }

    [Fact]
    public async Task A_large_Kafka_request_before_login_closes_the_connection()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node);

        await wire.SendAsync(SaslAuthenticateRequest.ApiKey, 1, new SaslAuthenticateRequest { AuthBytes = new byte[20_000] }.Write);

        Assert.Null(await wire.ReceiveAsync());
    }

    [Fact]
    public async Task Every_line_command_is_allowed_to_its_role_and_denied_below_it()
    {
        Assert.Equal(
            typeof(LineCommand).GetNestedTypes().Select(type => type.Name).Order(),
            LineSamples.Select(sample => LineCommand.Parse(sample.Line.Split('\n')[0]).GetType().Name).Order());

        foreach (((string line, ApiRole? needed), ApiRole? role) in LineSamples.SelectMany(sample => Roles.Select(role => (sample, role))))
        {
            string[] login = role is { } known ? [$"AUTH {node.TokenOf(known)}"] : [];
            string command = line.Replace("{token}", node.TokenOf(ApiRole.Read), StringComparison.Ordinal);
            string response = await TextWire.CallAsync(node.Get<NodeConfig>().LinePort!.Value, [.. login, command]) ?? "";

            string? denial = response.Split(' ') is ["ERR", var code and ("unauthorized" or "forbidden"), ..] ? code : null;
            Assert.Equal((line, role, needed is null || role >= needed ? null : role is null ? "unauthorized" : "forbidden"), (line, role, denial));
        }
    }

    [Fact]
    public async Task Only_a_writer_can_log_in_to_the_chat_and_nobody_speaks_before_that()
    {
        int port = node.Get<NodeConfig>().ChatPort!.Value;
        foreach (ApiRole? role in Roles)
        {
            string token = role is { } known ? $",\"token\":\"{node.TokenOf(known)}\"" : "";
            string? response = await TextWire.CallAsync(port, $"{{\"type\":\"login\",\"sender\":\"ana\"{token}}}");

            Assert.Contains(role >= ApiRole.Write ? "Welcome" : "not logged in", response, StringComparison.Ordinal);
        }

        Assert.Contains(
            "log in first", await TextWire.CallAsync(port, """{"type":"chat","content":"x"}"""), StringComparison.Ordinal);
    }

    private static bool IsDenial(KafkaError error) =>
        error is KafkaError.TopicAuthorizationFailed or KafkaError.GroupAuthorizationFailed or KafkaError.ClusterAuthorizationFailed
            or KafkaError.TransactionalIdAuthorizationFailed
            or KafkaError.TransactionalIdAuthorizationFailed;

    private static KafkaSample Sample<TResponse>(ApiRole? role, short key, Action<KafkaWriter, short> write)
        where TResponse : IKafkaMessage<TResponse> => new(role, key, write, (version, frame) =>
        {
            // The writer notes the first error code, however deep it is in the response.
            var writer = new KafkaWriter();
            TResponse response = KafkaWire.Decode<TResponse>(key, version, frame);
            response.Write(writer, version);

            // This response has another name for its error field.
            return response is AddPartitionsToTxnResponse added
                ? (KafkaError)added.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode
                : writer.Error;
        });

    private sealed record KafkaSample(ApiRole? Role, short Key, Action<KafkaWriter, short> Write, Func<short, byte[], KafkaError> ErrorOf)
    {
        /// <summary>The last version that names the sample's topic; later ones take its id.</summary>
        public short VersionMax { get; init; } = short.MaxValue;
    }
}
