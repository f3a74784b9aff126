using System.Collections.Concurrent;
using Confluent.Kafka;
using Wiber.Client.Security;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: where a cluster has tokens and certificates, Kafka clients need them, and may do what their token allows.
/// Method: one client with the tokens of all roles, a wrong one, and none.
/// </summary>
public sealed class LoginTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_token_is_the_password_and_decides_what_is_allowed()
    {
        var security = TestSecurity.OfNetwork();
        await using TestCluster cluster = await TestCluster.StartAsync(security: security, hasKafkaPorts: true);
        ClientConfig With(string? password) => new()
        {
            BootstrapServers = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress)),
            SslCaLocation = cluster.Config.Tls!.Authority,
            SecurityProtocol = password is null ? SecurityProtocol.Ssl : SecurityProtocol.SaslSsl,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = "anybody",
            SaslPassword = password,
        };

        Assert.Equal(0, (await SendAsync(With(security.Tokens[ApiRole.Write]))).Offset.Value);
        ProduceException<Null, string> refused = await Assert.ThrowsAsync<ProduceException<Null, string>>(
            () => SendAsync(With(security.Tokens[ApiRole.Read])));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);
        await AssertRejectedAsync(With("wrong"), "unknown API token");
        await AssertRejectedAsync(With(null), reason: null);
        using IConsumer<Ignore, string> reader = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig(With(security.Tokens[ApiRole.Read])) { GroupId = "none" }).Build();
        reader.Assign(new TopicPartitionOffset("t", 0, 0));
        Assert.Equal("x", reader.Consume(Patience)?.Message.Value);

        // A follower forwards the creation of the topic with the credentials of the SCRAM login.
        string leader = await cluster.WaitForLeaderAsync();
        ClientConfig scram = With((await cluster.Client.CreateTokenAsync(new() { Name = "app", Role = "write" })).Token);
        scram.BootstrapServers = $"{cluster.Config.Nodes.First(node => node.Id != leader).KafkaAddress}";
        (scram.SaslMechanism, scram.SaslUsername) = (SaslMechanism.ScramSha512, "app");
        Assert.Equal(0, (await SendAsync(scram, "new")).Offset.Value);
    }

    private static async Task<DeliveryResult<Null, string>> SendAsync(ClientConfig config, string topic = "t")
    {
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(new ProducerConfig(config)).Build();
        return await producer.ProduceAsync(topic, new Message<Null, string> { Value = "x" }).WaitAsync(Patience);
    }

    private static async Task AssertRejectedAsync(ClientConfig config, string? reason)
    {
        var said = new ConcurrentQueue<string>();
        using IAdminClient client = new AdminClientBuilder(config)
            .SetErrorHandler((_, error) => said.Enqueue(error.Reason)).SetLogHandler((_, _) => { }).Build();
        Assert.Throws<KafkaException>(() => client.GetMetadata(TimeSpan.FromSeconds(3)));
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(reason is null || said.Any(error => error.Contains(reason, StringComparison.Ordinal))),
            $"the error {reason}",
            () => Task.FromResult(string.Join('\n', said)));
    }
}
