using Wiber.Admin.Mirroring;
using Wiber.Client.Api;
using Wiber.Testing;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>Goal: a signal ends <c>wiber mirror --follow</c> in any state. Method: the CLI in its own process.</summary>
[Collection(nameof(MirrorClusters))]
public sealed class MirrorStopTests(MirrorClusters clusters)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(50);

    [Theory]
    [InlineData("source")]
    [InlineData("target")]
    public async Task One_signal_ends_a_mirror_whose_cluster_is_down(string side)
    {
        string topic = await clusters.CreateTopicAsync("1");
        await using TestCluster doomed = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        bool isSource = side == "source";
        if (isSource)
        {
            await SendAsync(doomed.Client, topic, "1");
        }

        using MirrorRun mirror = isSource
            ? await FollowAsync(doomed, clusters.ClusterB, topic)
            : await FollowAsync(clusters.ClusterA, doomed, topic);
        await doomed.KillAllAsync();

        mirror.Signal("TERM");

        (int exitCode, string output, string errors) = await mirror.WaitAsync().WaitAsync(Deadline);
        Assert.Equal(130, exitCode);
        Assert.Contains($"the {side} does not respond", errors, StringComparison.Ordinal);
        Assert.Contains("messages copied", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stopped_mirror_compares_while_both_clusters_are_up()
    {
        using MirrorRun mirror = await FollowAsync(clusters.ClusterA, clusters.ClusterB, await clusters.CreateTopicAsync("1"));

        mirror.Signal("TERM");

        (int exitCode, string output, string errors) = await mirror.WaitAsync().WaitAsync(Deadline);
        Assert.True(exitCode == 0, errors);
        Assert.Contains("identical", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_comparison_warns_of_a_topic_that_was_created_after_the_last_scan()
    {
        await using TestCluster source = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await using TestCluster target = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await SendAsync(source.Client, "early", "1");
        ClusterMirror mirror = await ClusterMirror.OpenAsync(
            new MirrorSide(source.Client, IsKafka: false), new MirrorSide(target.Client, IsKafka: false), new MirrorOptions());
        await mirror.CopyAsync();
        await SendAsync(source.Client, "late", "1");

        await mirror.CheckAsync();

        Assert.StartsWith("topic \"late\" is new", Assert.Single(mirror.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_signal_ends_the_comparison()
    {
        string topic = await clusters.CreateTopicAsync("1");
        using MirrorRun mirror = await FollowAsync(clusters.ClusterA, clusters.ClusterB, topic);

        // The comparison waits for this transaction.
        using Confluent.Kafka.IProducer<string, string> open = await BeginTransactionAsync(clusters.ClusterB, topic, "open");
        mirror.Signal("TERM");
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(mirror.Errors.Contains("comparing", StringComparison.Ordinal)), "the comparison");
        mirror.Signal("TERM");

        Assert.Equal(130, (await mirror.WaitAsync().WaitAsync(Deadline)).ExitCode);
    }

    private static async Task<MirrorRun> FollowAsync(TestCluster source, TestCluster target, string topic)
    {
        await target.Client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 1 });
        var mirror = MirrorRun.Start(source.Config.FilePath, target.Config.FilePath, "--topic", topic, "--groups", "--follow");
        try
        {
            await TestCluster.WaitUntilAsync(
                async () => await TextsAsync(target.Client, topic) == "1", "the copy", () => Task.FromResult(mirror.Errors));
            return mirror;
        }
        catch
        {
            mirror.Dispose();
            throw;
        }
    }
}
