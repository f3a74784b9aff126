using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Schedules;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Schedules;

/// <summary>Schedules through the client library, on a node with tokens.</summary>
public sealed class SchedulesEndpointTests(TwoTeamsNode node) : IClassFixture<TwoTeamsNode>, IDisposable
{
    private const string Rarely = TwoTeamsNode.RareCron;

    private readonly WiberClient _admin = node.ClientOf(node.TokenOf(ApiRole.Admin));

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task A_schedule_publishes_its_message_until_it_is_paused()
    {
        OutgoingMessage sent = OutgoingMessage.Json("""{"a":1}"""u8.ToArray()) with
        {
            Key = "k",
            Headers = new Dictionary<string, string> { ["trace"] = "7" },
        };
        await _admin.CreateScheduleAsync("tick", "* * * * * *", "ticks", sent, new() { TimeZone = "Tokyo Standard Time" });
        await TestCluster.WaitUntilAsync(async () => (await _admin.GetTopicAsync("ticks")).MessageCount > 0, "a run");

        Schedule paused = await _admin.PauseScheduleAsync("tick");

        Message run = (await _admin.FetchAsync("ticks", FetchStart.Earliest)).Messages[^1];
        Assert.Equal(
            ($"tick@{run.Headers!["wiber-schedule-time"]}", "k", "7", "tick", """{"a":1}"""),
            (run.Id, run.Key, run.Headers["trace"], run.Headers["wiber-schedule"], run.GetText()));
        Assert.Equal((true, null, run.Timestamp), (paused.Paused, paused.NextRun, paused.LastRun));
        JsonElement list = await node.Http.GetFromJsonAsync<JsonElement>("/v1/schedules");
        Assert.Empty(new SchemaCheck(node.Document).FindProblems(list, node.Document.AnswerSchema("GET /v1/schedules", 200)));
    }

    [Fact]
    public async Task An_interval_runs_and_keeps_its_start_when_it_is_declared_again()
    {
        Schedule created = await _admin.CreateScheduleAsync("often", "@every 1s", "often", "a");
        await TestCluster.WaitUntilAsync(async () => (await _admin.GetTopicAsync("often")).MessageCount > 1, "two runs");

        Schedule again = await _admin.CreateScheduleAsync("often", "@every 1s", "often", "a");

        await _admin.RemoveScheduleAsync("often");
        Assert.StartsWith("@every 1s from 2", created.Cron, StringComparison.Ordinal);
        Assert.Equal(created.Cron, again.Cron);
    }

    [Fact]
    public async Task A_schedule_that_would_skip_its_missed_runs_is_rejected() => Assert.Contains(
        "omit one of the two settings",
        await FailsAsync("invalid_argument", _admin.CreateScheduleAsync(
            "all", Rarely, "all", "a", new() { Missed = MissedRuns.All, SkipIfUnfinished = true })),
        StringComparison.Ordinal);

    [Fact]
    public async Task Requests_can_be_repeated()
    {
        Schedule created = await _admin.CreateScheduleAsync("twice", Rarely, "twice", "a");
        for (int i = 0; i < 2; i++)
        {
            using HttpResponseMessage response = await node.Http.PostAsync("/v1/schedules/twice/run?id=7", null);
            response.EnsureSuccessStatusCode();
        }

        Assert.Equal(1, (await _admin.GetTopicAsync("twice")).MessageCount);
        Assert.Equal(created.NextRun, (await _admin.CreateScheduleAsync("twice", Rarely, "twice", "a")).NextRun);
        await FailsAsync(WiberErrorCodes.ScheduleExists, _admin.CreateScheduleAsync("twice", Rarely, "twice", "b"));
        await _admin.CreateScheduleAsync("twice", Rarely, "twice", "a", new() { TimeZone = "Etc/UTC" });
        WiberApiException zone = await Assert.ThrowsAsync<WiberApiException>(
            () => _admin.CreateScheduleAsync("twice", Rarely, "twice", "a", new() { TimeZone = "Asia/Tokyo" }));
        Assert.Contains("UTC, not Asia/Tokyo", zone.Message, StringComparison.Ordinal);
        await _admin.PauseScheduleAsync("twice");
        Assert.True((await _admin.CreateScheduleAsync("twice", Rarely, "twice", "b", new() { Replace = true })).Paused);
        await _admin.RemoveScheduleAsync("twice");
        await FailsAsync(WiberErrorCodes.UnknownSchedule, _admin.RunScheduleAsync("twice"));
    }

    [Theory]
    [InlineData("61 * * * *", "UTC", "Minutes")]
    [InlineData("0 2 * *", "UTC", "but found 4")]
    [InlineData("", "UTC", "but found 0")]
    [InlineData("@often", "UTC", "@often")]
    [InlineData("H 2 * * *", "UTC", "jitter")]
    [InlineData("0 0 30 2 *", "Europe/Berlin", "no date matches")]
    [InlineData("0 2 * * *\0x", "UTC", "control characters")]
    [InlineData("0 2 * * *", "Europe/Bonn", "unknown time zone \"Europe/Bonn\"")]
    public async Task A_bad_expression_or_zone_is_rejected_with_the_cause(string cron, string zone, string cause)
    {
        string detail = await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("bad", cron, "bad", "x", new() { TimeZone = zone }));

        Assert.Contains(cause, detail, StringComparison.Ordinal);
        Assert.Null(node.Broker.FindTopic("bad"));
    }

    [Fact]
    public async Task A_message_that_could_not_be_published_is_rejected()
    {
        await _admin.CreateTopicAsync(new NewTopic { Topic = "values", CleanupPolicy = CleanupPolicies.Compact });

        await FailsAsync("invalid_message", _admin.CreateScheduleAsync("bad", Rarely, "values", "no key"));
        await FailsAsync("too_large", _admin.CreateScheduleAsync("bad", Rarely, "bad", new string('x', 9_000)));
        await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("bad", Rarely, "bad", OutgoingMessage.Text("x") with { Id = "1" }));
        await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("bad", Rarely, PlannedDelivery.WaitingTopic, "x"));
        await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("a b", Rarely, "bad", "x"));
        OutgoingMessage letter = OutgoingMessage.Text("x") with { HeaderList = [new(DeadLetterHeaders.Topic, TwoTeamsNode.Topic)] };
        await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("bad", Rarely, "bad", letter));
    }

    [Fact]
    public async Task Only_the_owner_and_the_admins_of_its_topic_control_a_schedule()
    {
        const string Foreign = TwoTeamsNode.BankSchedule;
        using WiberClient shop = node.ClientOf(node.TeamToken);
        using WiberClient writer = node.ClientOf(node.TokenOf(ApiRole.Write));
        await writer.CreateScheduleAsync("own", Rarely, "shop.orders", "x");
        await writer.PauseScheduleAsync("own");
        await shop.ResumeScheduleAsync("own");
        var replace = new ScheduleOptions { Replace = true };

        Assert.Equal(["own"], (await shop.GetSchedulesAsync()).Select(each => each.Name));
        await FailsAsync("forbidden", shop.CreateScheduleAsync("own", Rarely, TwoTeamsNode.Topic, "x", replace));
        await FailsAsync("schedule_exists", shop.CreateScheduleAsync(Foreign, Rarely, "shop.orders", "x", replace));
        await FailsAsync("forbidden", writer.CreateScheduleAsync(Foreign, Rarely, "shop.orders", "x", replace));
        foreach ((WiberClient client, string code) in new[] { (shop, "unknown_schedule"), (writer, "forbidden") })
        {
            await FailsAsync(code, client.PauseScheduleAsync(Foreign));
            await FailsAsync(code, client.ResumeScheduleAsync(Foreign));
            await FailsAsync(code, client.RunScheduleAsync(Foreign));
            await FailsAsync(code, client.RemoveScheduleAsync(Foreign));
        }
    }

    [Fact]
    public async Task Order_is_no_difference()
    {
        Task<Schedule> DeclareAsync(string json, params string[] headers) => _admin.CreateScheduleAsync(
            "same", Rarely, "same", OutgoingMessage.Text(json) with { Headers = headers.ToDictionary(each => each) }, new() { Paused = true });

        await DeclareAsync("""{"a":[1,2],"b":{"x":1,"y":"z"}}""", "h", "i");

        Assert.True((await DeclareAsync("""{"b": {"y":"z", "x":1}, "a":[1,2]}""", "i", "h")).Paused);
        await FailsAsync("schedule_exists", DeclareAsync("""{"a":[2,1],"b":{"x":1,"y":"z"}}""", "h", "i"));
        await FailsAsync("schedule_exists", DeclareAsync("""{"a":[1,2],"b":{"x":1,"y":"z"}}""", "h", "j"));
        await FailsAsync("schedule_exists", DeclareAsync("""{"a":"\ud800"}""", "h", "i"));
    }

    [Fact]
    public async Task A_schedule_in_an_unknown_zone_has_no_preview()
    {
        await _admin.CreateScheduleAsync("zone", Rarely, "zone", "x");
        Wiber.Node.Broker.Model.StoredSchedule known = node.Broker.Schedules.Find("zone")!;
        using var body = new MemoryStream();
        await using (var json = new Utf8JsonWriter(body))
        {
            node.Get<Func<Caller, ScheduleJsonWriter>>()(Caller.Cluster)
                .Write(json, known with { Definition = known.Definition with { TimeZone = "Mars/Olympus" } }, hasPreview: true);
        }

        Assert.DoesNotContain("nextRuns", Encoding.UTF8.GetString(body.ToArray()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Creation_returns_the_next_runs_in_the_zone()
    {
        Schedule created = await _admin.CreateScheduleAsync(
            "preview", "0 0 9 ? 2 TUE#5", "preview", "x", new() { TimeZone = "Tokyo Standard Time", SkipIfUnfinished = true });

        Assert.Equal("Asia/Tokyo", created.Json.GetProperty("ianaTimeZone").GetString());
        Assert.Equal((true, created.NextRun), (created.SkipIfUnfinished, created.NextRuns[0]));
        Assert.Equal([(9, 9), (9, 9), (9, 9)], created.NextRuns.Distinct().Select(run => (run.Hour, run.Offset.Hours)));
        Assert.Empty(new SchemaCheck(node.Document).FindProblems(created.Json, node.Document.AnswerSchema("PUT /v1/schedules/{schedule}", 201)));
    }

    [Theory]
    [InlineData("0 12 * * ? *", "use \"0 12 . . .\"$")]
    [InlineData("0 12 ? * 2 *", "ends with the year.*Sunday")]
    [InlineData("0 0 12 ? * 2-6", "Sunday in Quartz")]
    [InlineData("0 2 1 * MON", "both the day 1 and the weekday MON.*MON#1")]
    public async Task An_expression_with_another_meaning_elsewhere_is_rejected(string cron, string pattern) => Assert.Matches(
        pattern, await FailsAsync("invalid_argument", _admin.CreateScheduleAsync("dialect", cron, "dialect", "x", new() { Replace = true })));

    [Theory]
    [InlineData("0 0 12 ? * TUE#2")]
    [InlineData("0 0 12 * * ?")]
    [InlineData("0 12 * * 1")]
    public async Task An_expression_with_one_meaning_is_accepted(string cron) =>
        Assert.Null((await _admin.CreateScheduleAsync("dialect", cron, "dialect", "x", new() { Paused = true, Replace = true })).Warning);

    [Fact]
    public async Task A_schedule_for_the_topic_of_a_queue_skips_overlapping_runs_by_default()
    {
        await _admin.CreateQueueAsync("piling");
        async Task<bool> SkipsAsync(string topic, ScheduleOptions options) =>
            (await _admin.CreateScheduleAsync("piling", Rarely, topic, "x", options)).SkipIfUnfinished;

        Assert.True(await SkipsAsync("piling", new()));
        Assert.False(await SkipsAsync("piling", new() { Replace = true, SkipIfUnfinished = false }));
        Assert.False(await SkipsAsync("piling", new() { Replace = true, Missed = MissedRuns.All }));
        Assert.False(await SkipsAsync("no-queue", new() { Replace = true }));
    }

    private static async Task<string> FailsAsync(string code, Task call)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => call);
        Assert.Equal(code, error.Code);
        return error.Detail;
    }
}
