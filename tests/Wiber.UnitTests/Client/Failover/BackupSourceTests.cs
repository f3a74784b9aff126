using System.Collections.Concurrent;
using Wiber.Admin;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Platform.Backups;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: a backup reaches a node that has a leader. Method: fake nodes that report the same progress.</summary>
public sealed class BackupSourceTests
{
    [Fact]
    public async Task A_backup_tries_every_node_before_it_returns_to_one_without_a_leader()
    {
        await using FakeApiNode first = await StartAsync("n1", 503, WiberErrorCodes.NoLeader);
        await using FakeApiNode second = await StartAsync("n2", 503, WiberErrorCodes.NoLeader);
        await using FakeApiNode third = await StartAsync("n3", 400, "invalid_argument");
        using var client = new WiberClient(
            [first.Uri, second.Uri, third.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(40) });
        var file = new BackupFile(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()));

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.BackupAsync(file));

        Assert.Equal("invalid_argument", error.Code);
        Assert.All([first, second, third], node => Assert.Single(node.Requests, request => IsBackup(request.Target)));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 3)]
    public async Task Every_node_is_asked_for_a_complete_backup_before_any_salvage(bool isSalvage, int salvages)
    {
        var isLossy = new ConcurrentQueue<bool>();
        Task<FakeApiNode> StartCorruptAsync(string id) => FakeApiNode.StartAsync((context, _) =>
        {
            if (!IsBackup(context.Request.Path))
            {
                return FakeApiNode.JsonAsync(context, $$"""{"node":"{{id}}","role":"follower","term":1}""");
            }

            isLossy.Enqueue(context.Request.Query.ContainsKey("salvage"));
            return id == "n2" ? FakeApiNode.JsonAsync(context, "truncated") : FakeApiNode.ProblemAsync(context, 503, "not_ready");
        });
        await using FakeApiNode first = await StartCorruptAsync("n1");
        await using FakeApiNode second = await StartCorruptAsync("n2");
        await using FakeApiNode third = await StartCorruptAsync("n3");
        using var client = new WiberClient([first.Uri, second.Uri, third.Uri], LongTimeouts.Client);
        var file = new BackupFile(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()));

        await Assert.ThrowsAnyAsync<Exception>(() => isSalvage ? client.SalvageAsync(file) : client.BackupAsync(file));

        Assert.Equal([false, false, false, .. Enumerable.Repeat(true, salvages)], isLossy);
    }

    private static bool IsBackup(string target) => target.StartsWith("/v1/backup", StringComparison.Ordinal);

    private static Task<FakeApiNode> StartAsync(string id, int backupStatus, string backupCode) =>
        FakeApiNode.StartAsync((context, _) => IsBackup(context.Request.Path)
            ? FakeApiNode.ProblemAsync(context, backupStatus, backupCode)
            : FakeApiNode.JsonAsync(context, $$"""{"node":"{{id}}","role":"follower","term":1}"""));
}
