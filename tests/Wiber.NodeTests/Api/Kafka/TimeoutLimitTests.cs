using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>cluster.toml limits the timeouts that Kafka clients request.</summary>
public sealed class TimeoutLimitTests : IAsyncLifetime
{
    private const int HourMs = 3_600_000;

    private readonly SingleNode _node = new()
    {
        HasAllPorts = true,
        Limits = new LimitOptions
        {
            KafkaSessionTimeoutMsMin = 100, KafkaSessionTimeoutMsMax = HourMs, KafkaTransactionTimeoutMsMax = HourMs,
        },
    };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task Timeouts_within_the_limits_are_accepted_and_others_are_rejected()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        async Task<KafkaError> InitAsync(int timeoutMs) => (KafkaError)(await wire.CallAsync<InitProducerIdResponse>(
            InitProducerIdRequest.ApiKey, 1, new InitProducerIdRequest { TransactionalId = "p", TransactionTimeoutMs = timeoutMs }.Write))
            .ErrorCode;

        await TestCluster.WaitUntilAsync(async () => await InitAsync(HourMs) == KafkaError.None, "the coordinator to accept an hour");
        Assert.Equal(KafkaError.InvalidTransactionTimeout, await InitAsync(HourMs + 1));
        foreach (int timeoutMs in (int[])[99, 100, HourMs, HourMs + 1])
        {
            var join = new JoinGroupRequest
            {
                GroupId = "g", SessionTimeoutMs = timeoutMs, ProtocolType = "consumer", Protocols = [new() { Name = "range" }],
            };
            Assert.Equal(
                timeoutMs is 100 or HourMs ? KafkaError.MemberIdRequired : KafkaError.InvalidSessionTimeout,
                (KafkaError)(await wire.CallAsync<JoinGroupResponse>(JoinGroupRequest.ApiKey, 5, join.Write)).ErrorCode);
        }
    }
}
