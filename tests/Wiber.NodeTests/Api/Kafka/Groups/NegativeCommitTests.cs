using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Kafka.Groups;

/// <summary>
/// Goal: a Kafka client can commit a negative offset and read it back, and neither Wiber's consumers nor the log ever see one. Method: a
/// group at offset 2 of three messages commits over the Kafka port, and is then described and joined over HTTP.
/// </summary>
public sealed class NegativeCommitTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_negative_offset_is_read_back_and_counts_as_the_start_or_as_no_offset()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        var message = new { payload = "x" };
        (await _node.Http.PostAsJsonAsync("/v1/topics/t/messages", new[] { message, message, message })).EnsureSuccessStatusCode();

        foreach ((long offset, long? position) in new (long, long?)[] { (-2, 0), (-1, null), (long.MinValue, null) })
        {
            string group = $"g{offset}";

            // Metadata that looks like the stored form of a negative offset must not be taken for one.
            Assert.Equal((2, "\u0001-2\u0001"), await CommitAndFetchAsync(wire, group, 2, "\u0001-2\u0001"));
            Assert.Equal((offset, "note"), await CommitAndFetchAsync(wire, group, offset, "note"));

            // A released node would reject a negative offset when it applies the entry, and diverge.
            CommittedOffset stored = Assert.Single(_node.Broker.Groups.FindOffsets(group)!).Value;
            Assert.Equal(0, stored.Offset);

            GroupPartition described = (await _node.Http.GetFromJsonAsync<GroupDescription>($"/v1/groups/{group}"))!.Partitions[0];
            Assert.Equal((position, 3L), (described.Offset, described.Lag));

            using HttpResponseMessage joined = await _node.Http.PutAsJsonAsync($"/v1/groups/{group}/members/m", new { topics = (string[])["t"] });
            GroupAssignment assignment = (await joined.Content.ReadFromJsonAsync<GroupAssignment>())!;
            Assert.Equal((position, position is null ? null : "note"), (assignment.Partitions[0].Offset, assignment.Partitions[0].Metadata));
        }
    }

    private static async Task<(long Offset, string? Metadata)> CommitAndFetchAsync(KafkaWire wire, string group, long offset, string metadata)
    {
        var commit = new OffsetCommitRequest
        {
            GroupId = group, Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = offset, CommittedMetadata = metadata }] }],
        };
        OffsetCommitResponse committed = await wire.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write);
        Assert.Equal(KafkaError.None, (KafkaError)committed.Topics[0].Partitions[0].ErrorCode);

        var fetch = new OffsetFetchRequest { GroupId = group, Topics = null, Groups = [new() { GroupId = group, Topics = null }] };
        OffsetFetchResponse.OffsetFetchResponsePartition single =
            (await wire.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 7, fetch.Write)).Topics[0].Partitions[0];
        OffsetFetchResponse.OffsetFetchResponsePartitions batched =
            (await wire.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 8, fetch.Write)).Groups[0].Topics[0].Partitions[0];
        Assert.Equal((single.CommittedOffset, single.Metadata), (batched.CommittedOffset, batched.Metadata));
        return (single.CommittedOffset, single.Metadata);
    }
}
