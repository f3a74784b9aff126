using System.Collections.Concurrent;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Messages that fail, on real nodes that are killed.</summary>
public sealed class RetryTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    private const int Count = 1_000;
    private const string Poison = "500";


    // This covers a whole test, which starts a thousand processes, so it must only end a hang.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>Leaders are killed between attempts, so that each next one is counted by a node that did not count before.</summary>
    [Fact]
    public async Task A_poisoned_message_among_a_thousand_is_given_up_while_leaders_are_killed()
    {
        using var deadline = new CancellationTokenSource(Patience);
        TestCluster cluster = await PublishAsync(deadline.Token);
        var handled = new ConcurrentQueue<string>();
        var failures = new ConcurrentQueue<MessageFailure>();
        var restarts = new ConcurrentQueue<Task>();
        using var done = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token);
        await using (GroupConsumer consumer = await JoinAsync(cluster, failures.Enqueue, deadline.Token))
        {
            Task handling = consumer.HandleAsync(
                async (message, stop) =>
                {
                    if (message.GetText() == Poison)
                    {
                        // The attempt that is told next is told to another leader than the one before.
                        string leader = await cluster.WaitForLeaderAsync();
                        await cluster.Node(leader).KillAsync(stop);
                        restarts.Enqueue(Task.Run(() => cluster.Node(leader).StartAsync(deadline.Token), stop));
                        throw new InvalidOperationException("no price");
                    }

                    handled.Enqueue(message.GetText()!);
                },
                done.Token);
            while (handled.Count < Count - 1 || failures.Count < 3)
            {
                Assert.False(handling.IsCompleted, handling.Exception?.ToString());
                await Task.Delay(50, deadline.Token);
            }

            await done.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
            await Task.WhenAll(restarts);
        }

        // Every other message once, as no consumer ended.
        Assert.Equal(Enumerable.Range(0, Count).Select(i => $"{i}").Where(text => text != Poison), handled.OrderBy(int.Parse));
        Assert.Equal([1, 2, 3], failures.Select(each => each.Attempt));
        await RequireOneDeadLetterAsync(cluster, "InvalidOperationException: no price", deadline.Token);

        // What was committed does not come again.
        await cluster.Client.PublishAsync("orders", OutgoingMessage.Text("new"), cancellationToken: deadline.Token);
        await using GroupConsumer next = await JoinAsync(cluster, failures.Enqueue, deadline.Token);
        await foreach (Message message in next.ReceiveAsync(deadline.Token))
        {
            Assert.Equal("new", message.GetText());
            break;
        }
    }

    /// <summary>The same with programs: a process for each message, and consoles that come one after the other.</summary>
    [Fact]
    public async Task The_console_gives_a_poisoned_message_among_a_thousand_up_while_the_leader_is_killed()
    {
        using var deadline = new CancellationTokenSource(Patience);
        TestCluster cluster = await PublishAsync(deadline.Token);
        string handled = Path.Combine(Path.GetDirectoryName(cluster.Config.FilePath)!, "handled");

        string said = await RunAsync(Count / 4);
        Task<string> running = RunAsync(Count - (Count / 4));
        await TestCluster.WaitUntilAsync(async () => (await ReadHandledAsync()).Length > Count / 3, "the second console to be at work");
        string leader = await cluster.WaitForLeaderAsync();
        await cluster.Node(leader).KillAsync(deadline.Token);
        said += await running;
        await cluster.Node(leader).StartAsync(deadline.Token);

        Assert.Contains("attempt 3, exit code 3: no price; dead-lettered to orders.dead[0]@0", said, StringComparison.Ordinal);
        await RequireOneDeadLetterAsync(cluster, "exit code 3: no price", deadline.Token);

        // Whatever a console committed comes to none again: neither to the second, nor to this one.
        await cluster.Client.PublishAsync("orders", OutgoingMessage.Text("1000"), cancellationToken: deadline.Token);
        await RunAsync(1);
        Assert.Equal(
            Enumerable.Range(0, Count + 1).Select(i => $"{i}").Where(text => text != Poison), (await ReadHandledAsync()).OrderBy(int.Parse));

        async Task<string> RunAsync(int messages)
        {
            ProgramRun ended = await ProgramRun.OfAsync(
                ProgramRun.Locate("Wiber.Tui", "wiber"),
                [
                    "run", "orders", "--group", "billing", .. cluster.CliOptions, "--max", $"{messages}", "--attempts", "3",
                    "--pause", "100ms", "--", "sh", "-c",
                    $"read -r text; if [ $text = {Poison} ]; then echo no price >&2; exit 3; fi; echo $text >> $0", handled,
                ],
                null,
                Patience);
            Assert.True(ended.ExitCode == 0, ended.Errors);
            return ended.Errors;
        }

        Task<string[]> ReadHandledAsync() => File.ReadAllLinesAsync(handled, deadline.Token);
    }

    private async Task<TestCluster> PublishAsync(CancellationToken cancellationToken)
    {
        TestCluster cluster = await nodes.ResetAsync();
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "orders", Partitions = 3 }, cancellationToken);
        foreach (int[] chunk in Enumerable.Range(0, Count).Chunk(100))
        {
            OutgoingMessage[] messages = [.. chunk.Select(i => OutgoingMessage.Text($"{i}") with { Key = $"key-{i % 50}" })];
            await cluster.Client.PublishAsync("orders", messages, cancellationToken: cancellationToken);
        }

        return cluster;
    }

    /// <summary>The poisoned message is where it belongs with its reason, and the group is done with all others.</summary>
    private static async Task RequireOneDeadLetterAsync(TestCluster cluster, string reason, CancellationToken cancellationToken)
    {
        FetchAnswer dead = await cluster.Client.FetchAsync(
            "orders.dead", FetchStart.Earliest, consistency: ReadConsistency.Linearizable, cancellationToken: cancellationToken);
        DeadLetter letter = DeadLetter.Find(Assert.Single(dead.Messages))!;
        Assert.Equal((Poison, reason, 3), (letter.Message.GetText(), letter.Reason, letter.Attempts));
        GroupDescription group = await cluster.Client.GetGroupAsync("billing", cancellationToken);
        Assert.Equal((0, 0), (group.Lag, group.Members.Count));
    }

    private static Task<GroupConsumer> JoinAsync(
        TestCluster cluster, Action<MessageFailure> report, CancellationToken cancellationToken) => GroupConsumer.JoinAsync(
            cluster.Client,
            "billing",
            new GroupConsumerOptions
            {
                Topics = ["orders"],
                CommitInterval = TimeSpan.FromMilliseconds(50),
                Retry = new RetryOptions { Attempts = 3, FirstPause = TimeSpan.FromMilliseconds(100) },
                OnFailure = report,
            },
            cancellationToken);
}
