using System.Buffers.Binary;
using Wiber.Client.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>A state store with valid checksums and a wrong value.</summary>
public sealed class DivergenceTests
{
    private const int PageBytes = 4096;

    [Fact]
    public async Task A_leader_with_a_wrong_retention_deletes_nothing_and_rebuilds_once_a_majority_agrees()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "t", RetentionMessages = 0x7A5B_3C01 });
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("first"));
        await cluster.WaitForEqualHashesAsync();

        // With the longer log, n1 must win the election against n2.
        await cluster.Node("n2").KillAsync();
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("second"));
        await Task.WhenAll(cluster.Node("n1").StopAsync(), cluster.Node("n3").KillAsync());
        string folder = cluster.Address("n1").DataDirectory;
        Replace(Path.Combine(folder, "broker.db"), [0x7A, 0x5B, 0x3C, 1], [0, 0, 0, 1]);

        await Task.WhenAll(cluster.Node("n1").StartAsync(), cluster.Node("n2").StartAsync());
        await cluster.WaitForLogAsync("n1", "no majority agrees");
        Assert.False(Directory.Exists(Path.Combine(folder, "corrupt")));

        await cluster.Node("n3").StartAsync();
        await cluster.WaitForLogAsync("n1", "moved the data");
        await cluster.WaitForEqualHashesAsync();
        await cluster.WaitForRoleAsync("n1", "voter");

        Assert.Equal(2, (await cluster.ReadAllAsync("n1", "t")).Count);
        Assert.Equal(["n1"], cluster.NodeIds.SelectMany(id => cluster.LogLines(id, "DIVERGED ->").Select(_ => id)));
    }

    private static void Replace(string path, ReadOnlySpan<byte> old, ReadOnlySpan<byte> value)
    {
        byte[] file = File.ReadAllBytes(path);
        for (int at; (at = file.AsSpan().IndexOf(old)) >= 0;)
        {
            value.CopyTo(file.AsSpan(at));
            Span<byte> page = file.AsSpan(at - (at % PageBytes), PageBytes);
            BinaryPrimitives.WriteUInt32LittleEndian(page[^4..], Crc32C.Compute(page[..^4]) ^ (uint)(at / PageBytes));
        }

        File.WriteAllBytes(path, file);
    }
}
