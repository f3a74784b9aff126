using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.Client.Testing;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Client.Hosting.Version1;
using Wiber.NodeTests.Client.Hosting.Version2;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Several versions of an application in one queue.</summary>
public sealed class HostedDeployTests(SingleNode node) : HostedJobBench(node)
{
    private readonly ConcurrentDictionary<string, bool> _interrupted = new();

    /// <summary>The jobs have one attempt, so any failure is a dead job. tests/helpers/Wiber.SampleDeploy deploys real processes.</summary>
    [Fact]
    public async Task No_job_dies_in_a_rolling_deploy_and_its_rollback()
    {
        Timing = new();
        IHost[] running = [await StartVersionAsync(1), await StartVersionAsync(1)];
        var months = new List<JobHandle>();
        int step = 0;
        foreach (int version in (int[])[2, 2, 1, 1])
        {
            // Each step replaces an instance while parents that have started their children are running.
            for (int i = 0; i < 4; i++)
            {
                months.Add(await Jobs.StartAsync(Queue, new CloseMonth($"{step}-{i}", step), id: $"{step}-{i}"));
            }

            await WaitUntilAsync(() => Task.FromResult(_interrupted.Count == months.Count));
            await running[step % 2].StopAsync();
            running[step % 2] = await StartVersionAsync(version);
            Handled.Enqueue(step);
            if (step < 3)
            {
                // The new type runs as long as one instance knows it.
                JobHandle[] audits =
                    await Task.WhenAll(Enumerable.Range(0, 8).Select(i => Jobs.StartAsync(Queue, new Audit($"{i}"))));
                Assert.All(await Task.WhenAll(audits.Select(WaitAsync)), job => Assert.Equal("done", job.State));
            }

            step++;
        }

        Handled.Enqueue("finish");
        foreach (JobHandle month in months)
        {
            Assert.Equal("5 done", (await month.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1))).ToString());
        }

        Assert.Equal(0, (await Client.GetGroupAsync(Queue)).Jobs!.Dead);
        Assert.NotEmpty(Handled.OfType<Bill>());
        Assert.NotEmpty(Handled.OfType<Invoice>());
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task An_interrupted_parent_finishes_in_another_version(int before, int after)
    {
        IHost first = await StartVersionAsync(before);
        JobHandle month = await Jobs.StartAsync(Queue, new CloseMonth("may", 0), id: "may");
        await WaitUntilAsync(() => Task.FromResult(!_interrupted.IsEmpty));
        await first.StopAsync();

        Handled.Enqueue("finish");
        await StartVersionAsync(after);

        Assert.Equal("5 done", (await month.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1))).ToString());
    }

    [Fact]
    public async Task A_child_with_other_values_or_of_another_type_is_still_a_conflict()
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");
        Task<IReadOnlyList<JobHandle>> Start<T>(T job) => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [job], id: _ => "c");
        await Start(new Version1.Summary("may"));

        Assert.True((await Start(new Version2.Summary("may", 3)))[0].Published is { Duplicate: true, PayloadDiffers: false });
        await Assert.ThrowsAsync<WiberApiException>(() => Start(new Version2.Summary("june", 0)));
        await Assert.ThrowsAsync<WiberApiException>(() => Start(new CloseMonth("may", 0)));
    }

    [Theory]
    [InlineData("""{"month":"may","total":900,"lines":[{"number":1}]}""", true)]
    [InlineData("""{"month":"may","lines":[{}]}""", true)]
    [InlineData("""{"month":"may","total":900,"amount":5,"lines":[{"number":1,"text":"tea"}]}""", true)]
    [InlineData("""{"month":"may","amount":5,"lines":[{"number":1}]}""", false)]
    [InlineData("""{"month":"may","lines":[{"number":1,"total":5}]}""", false)]
    [InlineData("""{"month":"may","total":900,"lines":[{"number":2}]}""", false)]
    [InlineData("""{"month":"may","total":900,"lines":[]}""", false)]
    public async Task A_child_can_gain_or_lose_properties_but_not_both(string earlier, bool isAccepted)
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");
        await Client.StartChildrenAsync(
            Queue, $"{Queue}/p", [Typed<Pay>(earlier) with { Id = "c" }]);

        Exception? error = await Record.ExceptionAsync(
            () => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [new Pay("may", 900, [new(1)])], id: _ => "c"));

        Assert.Equal(isAccepted ? null : WiberErrorCodes.RunConflict, ((WiberApiException?)error)?.Code);
    }

    [Theory]
    [InlineData(JsonIgnoreCondition.WhenWritingNull, true)]
    [InlineData(JsonIgnoreCondition.WhenWritingNull, false)]
    [InlineData(JsonIgnoreCondition.WhenWritingDefault, true)]
    [InlineData(JsonIgnoreCondition.WhenWritingDefault, false)]
    public async Task A_child_can_gain_a_property_whose_default_is_omitted(JsonIgnoreCondition condition, bool isRollback)
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web) { DefaultIgnoreCondition = condition };
        await StartAsync(wiber => Declare(wiber.UseJson(options)));
        await Jobs.StartAsync(Queue, 0, id: "p");
        Task Start<T>(T job) => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [job], id: _ => "c");
        var old = new Version1.Letter(Note: null, [new(1)], new() { ["a"] = new(2) });
        var current = new Version2.Letter(Note: null, [new(1, "tea")], new() { ["a"] = new(2, "rum") }, Sender: "shop");

        await (isRollback ? Start(current) : Start(old));
        await (isRollback ? Start(old) : Start(current));

        // The earlier version had this property, and a key is not a property.
        await Assert.ThrowsAsync<WiberApiException>(() => Start(current with { Note = "urgent" }));
        await Assert.ThrowsAsync<WiberApiException>(
            () => Start(current with { Extras = new(current.Extras) { ["b"] = new(3, null) } }));
    }

    [Fact]
    public async Task A_parameter_that_the_type_omits_when_writing_may_be_missing()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Refund>(Queue, RecordAsync));

        Assert.Equal("done", (await WaitAsync(await Jobs.StartAsync(Queue, new Refund("may", 0)))).State);
    }

    [Fact]
    public async Task A_value_for_a_property_that_release_0_7_may_have_omitted_is_a_conflict()
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");
        await Client.StartChildrenAsync(Queue, $"{Queue}/p", [Released(typeof(Refund).FullName!.Replace('+', '.'), """{"month":"may"}""") with { Id = "c" }]);

        await Assert.ThrowsAsync<WiberApiException>(
            () => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [new Refund("may", 5)], id: _ => "c"));
    }

    [Fact]
    public async Task A_value_for_an_omitted_property_is_a_conflict()
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");

        await Assert.ThrowsAsync<WiberApiException>(
            () => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [new Refund("may", 0), new Refund("may", 5)], id: _ => "c"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_job_waits_for_a_busy_instance_up_to_a_limit(bool isLimitReached)
    {
        Timing = new() { SharedGrace = TimeSpan.Zero, BusyGrace = TimeSpan.FromSeconds(isLimitReached ? 0.5 : 3600) };
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Audit>(Queue, async (audit, _, stop) =>
        {
            Handled.Enqueue(audit);
            while (!Handled.Contains("finish"))
            {
                await Task.Delay(20, stop);
            }
        }));
        await Jobs.StartAsync(Queue, new Audit("long"));
        await WaitUntilAsync(() => Task.FromResult(!Handled.IsEmpty));
        JobHandle job = await Jobs.StartAsync(Queue, new Audit("may"));
        IHost old = await StartVersionAsync(1);

        await (isLimitReached ? WaitAsync(job) : WaitForLogAsync("no handler for the job type Audit"));
        await old.StopAsync();
        Handled.Enqueue("finish");

        Assert.Equal(isLimitReached ? "dead" : "done", (await WaitAsync(job)).State);
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(11, true)]
    public async Task The_grace_period_restarts_for_a_job_that_was_away(int minutesBetweenReturns, bool isPostponed)
    {
        var time = new SkippingClock();
        await Client.CreateQueueAsync(Queue);
        using var client = new WiberClient([Address], time.Options);
        var unknown = new UnknownJobs(client, Queue, new(), new(), NullLogger.Instance);
        Message job = new FakeJob(Queue, "j").CreateContext().Message with
        {
            Headers = new Dictionary<string, string> { ["wiber-job-type"] = "Audit" },
        };

        for (int i = 0; i < 3; i++)
        {
            Assert.True(await unknown.TryPostponeAsync(job, "no handler", default));
            time.Skip(TimeSpan.FromMinutes(minutesBetweenReturns));
        }

        Assert.Equal(isPostponed, await unknown.TryPostponeAsync(job, "no handler", default));
    }

    /// <summary>The short grace period is over from the start, and must not apply.</summary>
    [Fact]
    public async Task A_job_of_another_version_waits_for_its_handler_without_using_an_attempt()
    {
        await StartVersionAsync(1);
        await StartAsync(wiber => Declare(wiber));
        JobHandle job = await Jobs.StartAsync(Queue, new Audit("may"));
        await WaitForLogAsync("no handler for the job type Audit");

        await StartVersionAsync(2);

        Assert.True(await WaitAsync(job) is { State: "done", LastError: null });
    }

    [Fact]
    public async Task A_job_waits_for_a_worker_that_has_left()
    {
        IHost other = await StartVersionAsync(1);
        await StartVersionAsync(1);
        await WaitForLogAsync($"Created queue {Queue}");
        await WaitUntilAsync(async () => (await Client.GetGroupAsync(Queue)).Members.Count == 2);
        await Jobs.StartAsync(Queue, new Audit("may"));
        await WaitUntilAsync(() => Task.FromResult(CountLogged("Left job") == 2));
        await other.StopAsync();

        // A worker counts the others once a second, so it knows that it is alone when this job is due.
        await Jobs.StartAsync(Queue, new Refund("may", 1), delay: TimeSpan.FromSeconds(1.5));
        await WaitForLogAsync("no handler for the job type Wiber.NodeTests.Client.Hosting.HostedDeployTests.Refund");

        Assert.Equal(0, (await Client.GetGroupAsync(Queue)).Jobs!.Dead);
    }

    [Fact]
    public async Task A_job_of_another_version_ends_dead_after_the_long_grace_period()
    {
        Timing = new() { SharedGrace = TimeSpan.FromMilliseconds(500) };
        await StartVersionAsync(1);

        Assert.Equal("dead", (await RunAsync(Typed<Audit>("""{"month":"may"}"""))).State);
    }

    [Fact]
    public async Task A_job_that_no_instance_can_handle_ends_dead()
    {
        Timing = new() { SharedGrace = TimeSpan.FromMilliseconds(500), SoleGrace = TimeSpan.FromDays(1) };
        await StartVersionAsync(1);
        await StartVersionAsync(1);

        QueueJob job = await WaitAsync(await Jobs.StartAsync(Queue, new Audit("may")));

        Assert.Equal("dead", job.State);
        Assert.Contains("no handler for the job type Audit", job.LastError, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nested_types_of_one_name_are_different_types(bool handlesDeletion)
    {
        await StartAsync(wiber =>
        {
            Declare(wiber).AddWiberWorker<CreateOrder.Command>(Queue, RecordAsync);
            _ = handlesDeletion ? wiber.Services.AddWiberWorker<DeleteOrder.Command>(Queue, RecordAsync) : null;
        });

        QueueJob job = await WaitAsync(await Jobs.StartAsync(Queue, new DeleteOrder.Command(7)));

        Assert.Equal(handlesDeletion ? "done" : "dead", job.State);
        Assert.Equal(handlesDeletion ? [new DeleteOrder.Command(7)] : Array.Empty<object>(), Handled);
    }

    [Fact]
    public void A_former_name_cannot_have_another_handler() => Assert.Throws<InvalidOperationException>(
        () => new ServiceCollection().AddWiber().Services.AddWiberWorker<Invoice>("q", RecordAsync)
            .AddWiberWorker<Bill>("q", RecordAsync));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_schedule_without_a_handler_degrades_the_health_check_until_it_is_removed(bool hasWorker)
    {
        Timing = new() { ScheduleCheck = TimeSpan.FromMilliseconds(50) };
        await StartAsync(wiber => wiber.AddQueue(Queue).AddSchedule(Queue, "0 2 1 1 *", Queue, new Audit("may")));
        await WaitForLogAsync($"Created schedule {Queue}");
        IHost host = await StartAsync(
            wiber => _ = hasWorker ? Declare(wiber).AddWiberWorker<Invoice>(Queue, RecordAsync) : Declare(wiber));
        async Task<HealthReportEntry> CheckAsync() =>
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["wiber"];

        await WaitUntilAsync(async () => await CheckAsync() is { Status: HealthStatus.Degraded, Description: { } text }
            && text.Contains($"schedule {Queue} have no handler", StringComparison.Ordinal));
        await StartAsync(wiber => wiber.RemoveSchedule(Queue).RemoveSchedule("never-existed"));
        await WaitUntilAsync(async () => !(await CheckAsync()).Description!.Contains("no handler", StringComparison.Ordinal));

        await WaitForLogAsync($"Removed schedule {Queue}");
        Assert.DoesNotContain(await Client.GetSchedulesAsync(), each => each.Name == Queue);
        Assert.False(HasLogged("Cannot declare"));
    }

    [Theory]
    [InlineData(MissedRuns.Once, null, true)]
    [InlineData(MissedRuns.Once, false, false)]
    [InlineData(MissedRuns.All, null, false)]
    public async Task A_schedule_skips_by_default_unless_it_runs_all_missed_occurrences(
        MissedRuns missed, bool? skips, bool expected)
    {
        ScheduleOptions options = skips is { } own
            ? new() { TimeZone = "Europe/Berlin", Missed = missed, SkipIfUnfinished = own }
            : new() { TimeZone = "Europe/Berlin", Missed = missed };
        await StartAsync(wiber => wiber.AddQueue(Queue).AddSchedule(Queue, "0 2 1 1 *", Queue, "x", options));
        await WaitForLogAsync($"Created schedule {Queue}");

        Assert.Equal(expected, (await Client.GetSchedulesAsync()).Single(each => each.Name == Queue).SkipIfUnfinished);
    }

    [Fact]
    public Task A_schedule_without_json_metadata_fails_the_start() => Assert.ThrowsAsync<InvalidOperationException>(
        () => StartAsync(wiber => wiber.UseJson(TextJson.Default).AddSchedule(Queue, "0 2 * * *", Queue, new Audit("may"))));

    [Theory]
    [InlineData("dd.MM.yyyy", false)]
    [InlineData("yyyy-MM-dd", true)]
    public void A_converted_date_is_declared_only_in_a_standard_format(string format, bool isDeclared)
    {
        var types = new TopicTypes();
        var options = new JsonSerializerOptions { Converters = { new DateFormat(format) } };
        options.MakeReadOnly(populateMissingResolver: true);
        types.Add(options.GetTypeInfo);

        OutgoingMessage job = JobPayload.Write(
            new(new Due(new(2026, 3, 4), TimeSpan.FromDays(2), new(2026, 3, 4), new(8, 30))), types.JsonOf<Due>());

        Assert.Equal(
            $$"""{{{(isDeclared ? "\"At\":\"DateTime\"," : "")}}"Day":"DateOnly","Time":"TimeOnly","Within":"TimeSpan"}""",
            job.Headers!["wiber-types"]);
    }

    /// <summary>One of the two extreme offsets is on another day in every time zone.</summary>
    [Theory]
    [InlineData("+14:00")]
    [InlineData("-12:00")]
    public void A_time_with_an_offset_is_an_instant_even_at_midnight(string offset)
    {
        string midnight = $"2026-03-04T00:00:00{offset}";
        DateTime instant = DateTimeOffset.Parse(midnight, formatProvider: null).LocalDateTime;
        static T Read<T>(string json) => JsonSerializer.Deserialize(json, StrictJson.Of(new TopicTypes().JsonOf<T>()))!;

        Assert.Equal(instant, Read<DateTime>($"\"{midnight}\""));
        Assert.Equal(instant, JsonSerializer.Deserialize($"\"{midnight}\"", StrictJson.Of(DateJson.Default.DateTime)));
        Assert.Equal(new DateTime(2026, 3, 4), Read<DateTime>("\"2026-03-04T00:00:00\""));
        Assert.Equal(DateTimeKind.Utc, Read<DateTime>("\"2026-03-04T00:00:00Z\"").Kind);
        Assert.Equal(DateTime.MinValue, Read<DateTime>("\"0001-01-01T00:00:00\""));
        Assert.Throws<JsonException>(() => Read<DateTime>("7"));
        Assert.Throws<JsonException>(() => Read<DateTime>("\"March\""));
    }

    private static OutgoingMessage Typed<T>(string payload) => JobType.Of(typeof(T)).AddTo(payload);

    private static OutgoingMessage Released(string type, string payload) =>
        OutgoingMessage.Text(payload) with { Headers = new Dictionary<string, string> { ["wiber-job-type"] = type } };

    private Task<IHost> StartVersionAsync(int version) => StartAsync(wiber =>
    {
        IServiceCollection services = Declare(wiber);
        if (version == 1)
        {
            AddHandlers(services, n => new Invoice(n), month => new Version1.Summary(month));
        }
        else
        {
            AddHandlers(services, n => new Bill(n, "USD"), month => new Version2.Summary(month, 2));
            services.AddWiberWorker<Audit>(Queue, RecordAsync);
        }
    });

    private void AddHandlers<TInvoice, TSummary>(
        IServiceCollection services, Func<int, TInvoice> invoice, Func<string, TSummary> summary) => services
        .AddWiberWorker<TInvoice>(Queue, RecordAsync, new() { Parallel = 32, ShutdownGrace = TimeSpan.Zero })
        .AddWiberWorker<TSummary>(Queue, RecordAsync)
        .AddWiberWorker<CloseMonth>(Queue, async (job, context, stop) =>
        {
            IJobStarter jobs = context.Get<IJobStarter>();
            await jobs.StartChildrenAsync(
                Queue, context.Message.JobName!, [invoice(1), invoice(2), invoice(3)], cancellationToken: stop);
            await jobs.StartAfterAsync(Queue, context.Message.JobName!, summary(job.Month), "summary", stop);

            // Unlike a child, this job conflicts with that of the other version unless it keeps the first.
            TopicMessage<TInvoice> reminder = new(invoice(4)) { Id = $"reminder-{job.Month}", Delay = TimeSpan.FromSeconds(1), KeepFirst = true };
            await jobs.StartMessageAsync(Queue, reminder, stop);
            _interrupted[job.Month] = true;

            // The parent outlasts the replacement of both instances.
            while (!Handled.Contains("finish") && !Handled.Contains(job.Step + 1))
            {
                await Task.Delay(20, stop);
            }
        });

    private sealed record CloseMonth(string Month, int Step);

    private sealed record Pay(string Month, int Total, Invoice[] Lines);

    private sealed record Refund(
        string Month, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Amount);

    private sealed record Due(DateTime At, TimeSpan Within, DateOnly Day, TimeOnly Time);

    private sealed class DateFormat(string format) : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            DateTime.ParseExact(reader.GetString()!, format, provider: null);

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(format, provider: null));
    }

    private static class CreateOrder
    {
        public sealed record Command(int Id, string Name);
    }

    private static class DeleteOrder
    {
        public sealed record Command(int Id);
    }
}

[JsonSerializable(typeof(DateTime))]
internal sealed partial class DateJson : JsonSerializerContext;
