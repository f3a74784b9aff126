using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Platform.Backups;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: what an older build left on a disk is opened by this one, with all that is in it, and what a newer build left is
/// refused. Method: folders and backups that older builds made (<c>tests/Wiber.Trials -- sample</c>) are kept in Samples; a real
/// node starts with each of them. <c>format-2</c> is of release 0.1.0, <c>version-2</c> of the cluster's version 2, and
/// <c>0.2.0</c> of that release (commit 9e051f0). <c>version-3</c> has an archive, and <c>0.3.0</c> is of commit e7f775d.
/// <c>version-4</c> has the formats that commit 2f88a8b introduced, and <c>version-5</c> those of b6d6d8a.
/// <c>0.4.0</c> is of commit 1d6b129. <c>version-6</c> is of commit 32de74f3. <c>version-7</c> has a declared queue.
/// <c>0.6.0</c> is of commit ae5bad7, and has a job in every state. <c>0.7.0</c> is of commit 17863f1, and has runs.
/// <c>version-9</c> has runs with generations, and <c>0.8.0</c> is of commit a30aa1f6.
/// <c>version-10</c> differs from it only in its version numbers. <c>0.9.0</c> is of commit 0659543bd.
/// </summary>
public sealed class UpgradeTests
{
    [Theory]
    [InlineData("format-2")]
    [InlineData("version-2")]
    [InlineData("0.2.0")]
    [InlineData("version-3")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    [InlineData("version-9")]
    [InlineData("0.8.0")]
    [InlineData("version-10")]
    [InlineData("0.9.0")]
    public async Task A_folder_of_an_older_build_opens_with_all_that_is_in_it(string sample)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, prepare: config => UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        await AssertShrinksAsync(cluster);
        await cluster.Client.PublishAsync("plain", OutgoingMessage.Text("goes on"));
        await cluster.Node("n1").KillAsync();
        await cluster.Node("n1").StartAsync();
        FetchAnswer last = await cluster.Client.FetchAsync(
            "plain", FetchStart.Last(1), consistency: ReadConsistency.Linearizable);
        Assert.Equal("goes on", Assert.Single(last.Messages).GetText());
    }

    [Theory]
    [InlineData("format-2")]
    [InlineData("version-2")]
    [InlineData("0.2.0")]
    [InlineData("version-3")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    [InlineData("version-9")]
    [InlineData("0.8.0")]
    [InlineData("version-10")]
    [InlineData("0.9.0")]
    public async Task A_backup_of_an_older_build_is_restored_with_all_that_is_in_it(string sample)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(prepare: config => RestoreAsync(sample, config));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        await AssertShrinksAsync(cluster);
    }

    [Fact]
    public async Task Delayed_messages_dead_letters_and_attempts_of_a_release_survive_the_upgrade()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, prepare: config => UnpackAsync("0.2.0", "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Equal(("next year", "poison", 2), await WorkerSampleData.ReadAsync(cluster.Client));
    }

    [Theory]
    [InlineData("0.3.0", false)]
    [InlineData("0.3.0", true)]
    [InlineData("0.4.0", false)]
    [InlineData("0.4.0", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Transactions_compacted_topics_queues_and_tokens_of_a_release_survive_the_upgrade(
        string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Equal(
            ["ledger: archived, logged", "compact: new", "paused queue: first, last", "restricted token: read"],
            await TeamSampleData.ReadAsync(cluster.Client));
        Assert.Equal(("next year", "poison", 2), await WorkerSampleData.ReadAsync(cluster.Client));
    }

    [Fact]
    public async Task A_stored_queue_without_a_policy_runs_with_one_name_and_can_be_given_a_policy()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(nodes: 1, prepare: config => UnpackAsync("0.7.0", "folder.zip", config.Nodes[0].DataDirectory));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        WiberClient client = cluster.Client;
        await client.ResumeGroupAsync("team-queue");

        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, "team-queue");
        await using IAsyncEnumerator<Message> jobs = worker.ReceiveAsync(deadline.Token).GetAsyncEnumerator();
        Assert.True(await jobs.MoveNextAsync());
        Assert.Equal(("first", null), (jobs.Current.GetText(), (await client.GetGroupAsync("team-queue")).Jobs!.Policy));

        Assert.Equal("team.tasks", (await client.AlterQueueAsync("team-queue", new() { Attempts = 3 })).Topic);
        Assert.True(await jobs.MoveNextAsync());
        Assert.Equal("last", jobs.Current.GetText());
    }

    [Theory]
    [InlineData("version-4", false)]
    [InlineData("version-4", true)]
    [InlineData("0.4.0", false)]
    [InlineData("0.4.0", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Conditional_messages_and_conflicts_of_an_older_build_keep_their_outcomes(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        Assert.Equal("conflict, duplicate at 0", await ConditionSampleData.PublishAsync(cluster.Client, offset: 0));
        Assert.Equal("conflict, duplicate at 1", await ConditionSampleData.PublishAsync(cluster.Client, offset: 1));
        FetchAnswer current =
            await cluster.Client.FetchAsync(ConditionSampleData.Topic, FetchStart.Earliest, filter: new() { Current = true });
        Assert.Equal(["0", "1"], current.Messages.Select(message => message.Key));
    }

    [Theory]
    [InlineData("version-5", false)]
    [InlineData("version-5", true)]
    [InlineData("0.4.0", false)]
    [InlineData("0.4.0", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Jobs_schedules_and_quotas_of_an_older_build_survive_the_upgrade(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        Assert.Equal(
            ["deletes finished: True", "offset 0 waits, 1 cancelled, limit 3", "0 2 * * * in Europe/Berlin, paused: True", "7 topics"],
            await JobSampleData.ReadAsync(cluster));
    }

    [Theory]
    [InlineData("version-6", false)]
    [InlineData("version-6", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Locks_start_offsets_and_skipped_occurrences_of_an_older_build_survive_the_upgrade(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        Assert.Equal("lock: new, 1 of 2 unclaimed, skipped: True", await LockSampleData.ReadAsync(cluster.Client));
    }

    [Theory]
    [InlineData("0.5.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Job_output_and_errors_of_an_older_build_survive_the_upgrade(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Equal(("12 rows", "no such customer"), await OutputSampleData.ReadAsync(cluster.Client));
    }

    [Theory]
    [InlineData("version-7", false)]
    [InlineData("version-7", true)]
    [InlineData("0.6.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    public async Task Declared_queues_and_schedule_runs_of_an_older_build_survive_the_upgrade(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        Assert.Equal((QueueSampleData.Policy, "done in attempt 1: exported"), await QueueSampleData.ReadAsync(cluster.Client));
        Assert.Equal(("12 rows", "no such customer"), await OutputSampleData.ReadAsync(cluster.Client));
    }

    [Theory]
    [InlineData("0.6.0", false, 6)]
    [InlineData("0.6.0", true, 6)]
    [InlineData("0.7.0", false, 1)]
    [InlineData("0.7.0", true, 1)]
    public async Task Jobs_in_every_state_survive_the_upgrade(string sample, bool fromBackup, int retried)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        string[] jobs = await JobStateSampleData.ReadAsync(cluster.Client);

        // In 0.6.0, a retry appended a copy of the job.
        int added = Math.Max(retried + 1, 6);
        Assert.Equal(
            [
                "0 dead: dead, attempts 1 no such customer",
                $"{retried} sent-back: unfinished, attempts 0",
                "2 retrying: unfinished, attempts 1 timed out",
                "3 after-key: unfinished, attempts 0",
                "4 postponed: unfinished, attempts 0",
                "5 done: done, attempts 1",
                $"{added} waiting: unfinished, attempts 0",
                $"{added + 1} cancelled: cancelled, attempts 0",
                "delayed: True",
            ],
            jobs);
    }

    [Theory]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.0", true)]
    [InlineData("version-9", false)]
    [InlineData("version-9", true)]
    [InlineData("0.8.0", false)]
    [InlineData("0.8.0", true)]
    [InlineData("0.9.0", false)]
    [InlineData("0.9.0", true)]
    public async Task Runs_survive_the_upgrade(string sample, bool fromBackup)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: config =>
            fromBackup ? RestoreAsync(sample, config) : UnpackAsync(sample, "folder.zip", config.Nodes[0].DataDirectory));

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        string[] runs = await RunSampleData.ReadAsync(cluster.Client);
        Assert.Equal(
            [
                "ended: dead, 3 done, 1 dead, 0 unfinished",
                "ended: done", "ended/good: done", "ended/bad: dead", "ended/summary: done",
                "open: running, 2 done, 0 dead, 2 unfinished",
                "open: done", "open/good: done", "open/late: postponed", "open/summary: postponed",
            ],
            runs);

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).All(status => status.ClusterVersion >= 9), "the version to be raised");
        Assert.Equal(
            ["ended/summary: 3 done (1 died)", "open/summary: 3 done"], await RunSampleData.RerunAsync(cluster.Client));
    }

    [Theory]
    [InlineData("identity", 15)]
    [InlineData("log/00000000000000000001.log", 8)]
    public async Task A_folder_of_a_newer_build_is_refused_by_name_and_left_as_it_is(string file, int versionAt)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, prepare: async config =>
        {
            string data = config.Nodes[0].DataDirectory;
            await UnpackAsync("format-2", "folder.zip", data);
            string path = Path.Combine(data, file);
            byte[] before = await File.ReadAllBytesAsync(path);
            byte[] newer = [.. before];
            newer[versionAt]++;
            if (file.EndsWith(".log", StringComparison.Ordinal))
            {
                // Without its own checksum, the header would be corrupt.
                BinaryPrimitives.WriteUInt32LittleEndian(newer.AsSpan(60), Crc32C.Compute(newer.AsSpan(0, 60)));
            }

            await File.WriteAllBytesAsync(path, newer);
            var refused = await Assert.ThrowsAsync<NodeStartException>(
                () => new NodeProcess(config, config.Nodes[0]).StartAsync());
            Assert.Contains(
                $"{file}: format version 3 is not supported (supported: version 2)", refused.Message, StringComparison.Ordinal);
            Assert.Equal(newer, await File.ReadAllBytesAsync(path));
            await File.WriteAllBytesAsync(path, before);
        });

        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
    }

    /// <summary>The sample moves into the archive, compressed, and keeps its offsets, ids, times and cursors.</summary>
    private static async Task AssertShrinksAsync(TestCluster cluster)
    {
        string cursor = (await cluster.Client.FetchAsync("shared", FetchStart.Earliest, limit: 7)).Cursor!;
        async Task<string[]> ReadRestAsync() =>
        [
            .. (await cluster.Client.FetchAsync("shared", FetchStart.AtCursor(cursor), limit: 1000)).Messages
                .Select(each => $"{each.Partition} {each.Offset} {each.Id} {each.Timestamp:O} {each.GetText()}"),
        ];
        string[] before = await ReadRestAsync();
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).All(status => status.ClusterVersion >= 3), "the version to be raised");

        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromMinutes(1));

        Assert.NotEmpty(before);
        Assert.Equal(before, await ReadRestAsync());
        Assert.Empty(await SampleData.FindProblemsAsync(cluster.Client));
        string folder = cluster.Address("n1").DataDirectory;
        Assert.False(File.Exists(Path.Combine(folder, "log", $"{1:D20}.log")));
        Assert.InRange(new DirectoryInfo(Path.Combine(folder, "archive")).GetFiles().Sum(file => file.Length), 1, 50_000);
    }

    private static async Task RestoreAsync(string sample, ClusterConfig config)
    {
        string folder = Path.GetDirectoryName(config.FilePath)!;
        await UnpackAsync(sample, "backup.zip", folder);
        await TestRestore.RunAsync(config, new BackupFile(Path.Combine(folder, "sample.wiberbackup")));
    }

    private static Task UnpackAsync(string sample, string archive, string folder, [CallerFilePath] string source = "")
    {
        string file = Path.Combine(Path.GetDirectoryName(source)!, "Samples", sample, archive);
        return Task.Run(() => ZipFile.ExtractToDirectory(file, folder));
    }
}
