using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// A node on which the team "bank" has something of everything that <see cref="GuardedNode.TeamToken"/>, of the team "shop",
/// must not reach. Every name of the bank contains <see cref="Name"/>, and every message <see cref="Secret"/>.
/// </summary>
public sealed class TwoTeamsNode : GuardedNode, IAsyncLifetime
{
    public const string Name = "bank";
    public const string Secret = "pin-4711";
    public const string Topic = "bank.accounts";
    public const string BankGroup = "bank-billing";
    public const string BankSchedule = "bank-interest";

    /// <summary>Due once in 28 years.</summary>
    public const string RareCron = "0 0 * 2 MON#5";

    /// <summary>A group that the shop may use, and in which a member consumes the bank's topic.</summary>
    public const string SharedGroup = "shop-shared";

    /// <summary>Like <see cref="SharedGroup"/>, as a queue.</summary>
    public const string SharedQueue = "shop-queue";

    public const string Member = "first";

    /// <summary>A transactional id with an open transaction.</summary>
    public const string Writer = "bank-writer";

    /// <summary>The sessions of <see cref="Member"/>, by group.</summary>
    public Dictionary<string, long> JoinedAt { get; } = [];

    /// <summary>The offset of the bank's delayed message.</summary>
    public long DelayedOffset { get; private set; }

    public WiberClient ClientOf(string token) =>
        new([Http.BaseAddress!], new WiberClientOptions { Token = token, CallTimeout = TimeSpan.FromSeconds(60) });

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        await InitializeAsync();
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(Broker.ClusterVersion >= ClusterVersion.Archive), "the newest cluster version");
        using WiberClient admin = ClientOf(TokenOf(ApiRole.Admin));
        OutgoingMessage secret = OutgoingMessage.Text(Secret) with { Id = Secret, Sender = Secret };
        await admin.PublishAsync(Topic, secret);
        await admin.PublishAsync("messages", secret);
        await admin.PublishAsync("shop.orders", "order");
        await admin.PublishAsync(
            ReplyAddress.RepliesTopic,
            secret with { Headers = new Dictionary<string, string> { [ReplyHeaders.CorrelationId] = "1" } });
        DelayedOffset = (await admin.PublishAsync(Topic, secret with { Id = null, Delay = TimeSpan.FromDays(1) })).Offset!.Value;
        await admin.CreateScheduleAsync(BankSchedule, RareCron, Topic, secret with { Id = null });
        await this.StoreOldQueueAsync(SharedQueue, Topic);
        foreach (string group in (string[])[BankGroup, SharedGroup, SharedQueue])
        {
            var join = new GroupJoin { Topics = [Topic], SessionTimeoutMs = 300_000, Queue = group == SharedQueue };
            JoinedAt[group] = (await admin.JoinGroupAsync(group, Member, join)).JoinedAt;
        }

        await admin.CommitAsync(SharedGroup, new GroupCommit
        {
            Member = Member,
            JoinedAt = JoinedAt[SharedGroup],
            Offsets = [new CommitOffset { Topic = Topic, Partition = 0, Offset = 0 }],
        });

        await admin.CreateTopicAsync(new NewTopic { Topic = "bank.ledger" });
        using KafkaWire wire = await KafkaWire.ConnectAsync(this, TokenOf(ApiRole.Admin));
        var producer = new WireProducer(wire, Writer);
        Assert.Equal(KafkaError.None, await producer.InitAsync(timeoutMs: 600_000));
        Assert.Equal(KafkaError.None, await producer.SendAsync("bank.ledger", Secret));
    }
}
