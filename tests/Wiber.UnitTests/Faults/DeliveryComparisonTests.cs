using System.Globalization;
using System.Text.Json;
using Wiber.Admin.Faults;
using Wiber.Client.Api;
using Wiber.Client.Faults;
using Wiber.Protocol.Faults;

namespace Wiber.UnitTests.Faults;

public sealed class DeliveryComparisonTests
{
    [Theory]
    [InlineData("1 2 3", "1 2 3", "t: 3 sent, 3 stored, 3 results. Lost: none. Repeated: none. Reordered: none.", null)]
    [InlineData("1 2 3", "1 3", "t: 3 sent, 3 stored, 2 results. Lost: 2. Repeated: none. Reordered: none.", "is stored, but has no result")]
    [InlineData("1 2 2 3", "1 2 3", "t: 3 sent, 4 stored, 3 results. Lost: none. Repeated: none. Reordered: none.", null)]
    [InlineData("1 2 2 3", "1 2 2 3", "t: 3 sent, 4 stored, 4 results. Lost: none. Repeated: 2. Reordered: none.", "it is stored 2 times")]
    [InlineData("1 2 3", "1 2 3 2", "t: 3 sent, 3 stored, 4 results. Lost: none. Repeated: 2. Reordered: none.", "it is stored once")]
    [InlineData("1 2 3", "2 1 3", "t: 3 sent, 3 stored, 3 results. Lost: none. Repeated: none. Reordered: 1.", "after that of a later message")]
    [InlineData("1", "1 x", "t: 1 sent, 1 stored, 2 results. Lost: none. Repeated: none. Reordered: none.", "no message has that name")]
    [InlineData("", "", "t: 0 sent, 0 stored, 0 results. Lost: none. Repeated: none. Reordered: none.", "proved nothing")]
    public void The_verdict_names_what_was_lost_repeated_or_reordered(string stored, string results, string summary, string? cause)
    {
        var check = new DeliveryCheck("t") { Results = () => Split(results), Once = true, InOrder = true };

        DeliveryVerdict verdict = Compare(check, [.. Split(stored).Select((name, offset) => Stored(name, offset))]);

        Assert.Equal((summary, cause is null), (verdict.Summary, verdict.Passed));
        Assert.Contains(cause ?? "", verdict.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_results_of_one_key_must_be_in_order()
    {
        Message[] messages = [Stored("a1", 0, "a"), Stored("b1", 1, "b"), Stored("a2", 2, "a")];
        var check = new DeliveryCheck("t") { InOrder = true };

        Assert.Empty(Compare(check with { Results = () => ["b1", "a1", "a2"] }, messages).Reordered);
        Assert.Equal(["a1"], Compare(check with { Results = () => ["a2", "b1", "a1"] }, messages).Reordered);
    }

    [Fact]
    public void Without_results_the_stored_order_is_compared_with_the_expected_one()
    {
        Message[] messages = [Stored("2", 0), Stored("1", 1)];
        var check = new DeliveryCheck("t") { InOrder = true };

        Assert.Equal(["1"], Compare(check with { Expected = ["1", "2"] }, messages).Reordered);
        Assert.Contains("proved nothing about the order", Compare(check, messages).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_retry_in_another_partition_is_not_a_reordering()
    {
        Message[] messages = [Stored("1", 0), Stored("2", 1), Stored("2", 0) with { Partition = 1 }];

        Assert.True(Compare(new DeliveryCheck("t") { Results = () => ["2", "1"], InOrder = true }, messages).Passed);
    }

    [Fact]
    public void A_message_that_only_a_leader_acknowledged_is_missed()
    {
        FaultRecord record = FaultRecord.Empty with { Events = [new FaultEvent(FaultEventKind.Accepted, "t", -1, 0, 2)] };

        Assert.Contains("2 messages were acknowledged", Compare(new DeliveryCheck("t"), [Stored("1", 0)], record).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_expected_name_that_was_never_stored_is_lost() => Assert.Contains(
        "\"2\" was never stored", Compare(new DeliveryCheck("t") { Expected = ["1", "2"] }, [Stored("1", 0)]).ToString(), StringComparison.Ordinal);

    [Fact]
    public void An_acknowledged_message_that_is_gone_fails_the_check()
    {
        FaultRecord record = FaultRecord.Empty with { Events = [new FaultEvent(FaultEventKind.Acknowledged, "t", 0, 0, 2)] };

        DeliveryVerdict verdict = Compare(new DeliveryCheck("t"), [Stored("1", 1)], record);

        Assert.StartsWith("t[0]@0 was acknowledged, but is no longer stored", Assert.Single(verdict.Findings).Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void The_verdict_on_many_lost_messages_is_short()
    {
        Message[] messages = [.. Enumerable.Range(0, 10_000).Select(i => Stored(i.ToString(CultureInfo.InvariantCulture), i))];

        DeliveryVerdict verdict = Compare(new DeliveryCheck("t") { Results = () => [] }, messages);

        Assert.Equal(10_000, verdict.Lost.Length);
        Assert.InRange(verdict.ToString().Length, 100, 1_000);
    }

    private static string[] Split(string names) => names.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static Message Stored(string name, int offset, string? key = null) =>
        new() { Topic = "t", Partition = 0, Offset = offset, Key = key, Payload = JsonElement.Parse($"\"{name}\"") };

    private static DeliveryVerdict Compare(DeliveryCheck check, Message[] messages, FaultRecord? record = null) =>
        new DeliveryComparison(check, messages, record ?? FaultRecord.Empty, []).Verdict;
}
