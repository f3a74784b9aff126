using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Typed jobs, results and declarations of a host, with an in-process node.</summary>
public sealed class HostedJobTests(SingleNode node) : HostedJobBench(node)
{
    private const string Prefix = "Wiber.NodeTests.Client.Hosting.HostedJobTests.";

    [Fact]
    public async Task Each_type_of_a_shared_queue_reaches_its_own_handler_even_with_the_same_properties()
    {
        await StartAsync(
            wiber => Declare(wiber).AddWiberWorker<Invoice>(Queue, RecordAsync).AddWiberWorker<Refund>(Queue, RecordAsync));

        await WaitAsync(await Jobs.StartAsync<object>(Queue, new Refund(1)));
        await WaitAsync(await Jobs.StartAsync(Queue, new Invoice(2)));
        QueueJob unknown = await WaitAsync(await Jobs.StartAsync(Queue, new Cleanup("tmp", 3)));
        QueueJob ambiguous = await RunAsync("""{"number":4}""");

        Assert.Equal([new Refund(1), new Invoice(2)], Handled);
        Assert.Contains(
            $"no handler for the job type {Prefix}Cleanup, only for {Prefix}Invoice, {Prefix}Refund",
            unknown.LastError,
            StringComparison.Ordinal);
        Assert.Contains("wiber-job-type", ambiguous.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_job_without_a_type_fails_if_there_are_several_handlers()
    {
        await StartAsync(
            wiber => Declare(wiber).AddWiberWorker<Invoice>(Queue, RecordAsync).AddWiberWorker<Cleanup>(Queue, RecordAsync));

        QueueJob job = await RunAsync("""{"Folder":"tmp","OlderThanDays":3}""");

        Assert.Equal(("dead", 0), (job.State, Handled.Count));
    }

    [Theory]
    [InlineData("""{"folder":"tmp","olderThanDays":1,"added":2}""", null)]
    [InlineData("""{"folder":"tmp"}""", "'olderThanDays'")]
    [InlineData("{}", "'folder'")]
    [InlineData("""{"folder":1}""", "$.folder")]
    [InlineData("null", "ReceiveNull")]
    [InlineData("intro.mp4", "does not fit the type")]
    public async Task The_only_handler_gets_a_payload_that_fits(string payload, string? error)
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Cleanup>(Queue, RecordAsync));

        QueueJob job = await RunAsync(payload);

        Assert.Equal(error is null ? ("done", 1) : ("dead", 0), (job.State, Handled.Count));
        Assert.Contains(error ?? "", job.LastError ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Another_type_with_the_same_properties_does_not_run_in_the_only_handler(bool declares)
    {
        await Client.CreateQueueAsync(Queue, new() { Attempts = 1 });
        await StartAsync(wiber => (declares ? Declare(wiber) : wiber.Services).AddWiberWorker<Invoice>(Queue, RecordAsync));

        Assert.Equal("dead", (await WaitAsync(await Jobs.StartAsync(Queue, new Refund(1)))).State);
        Assert.Equal("done", (await WaitAsync(await Jobs.StartAsync(Queue, new { Number = 2 }))).State);
        Assert.Equal([new Invoice(2)], Handled);
    }

    [Fact]
    public async Task Another_type_never_runs_with_default_values()
    {
        await Client.CreateQueueAsync(Queue, new() { Attempts = 1 });
        await StartAsync(wiber => wiber.Services.AddWiberWorker<List<Reminder>>(Queue, RecordAsync));

        QueueJob job = await WaitAsync(await Jobs.StartAsync(Queue, new List<Refund> { new(1) }));

        Assert.Equal(("dead", 0), (job.State, Handled.Count));
    }

    [Fact]
    public async Task An_enum_is_read_by_its_name()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Reminder>(Queue, RecordAsync));

        await RunAsync("""{"Number":1,"Day":"Friday"}""");

        Assert.Equal([new Reminder(1, DayOfWeek.Friday)], Handled);
    }

    [Fact]
    public async Task Corrupt_json_does_not_reach_a_handler_of_any_json_as_a_string()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<System.Text.Json.JsonElement>(Queue, RecordAsync));

        Assert.Equal("dead", (await RunAsync("""{"a":""")).State);
    }

    [Fact]
    public async Task A_result_that_cannot_be_serialized_does_not_repeat_the_work()
    {
        await StartAsync(wiber => wiber.AddQueue(Queue, new() { Attempts = 3, PauseMs = 0 }).Services
            .AddWiberWorkerWithResult<Invoice, double>(Queue, (_, _, _) => Task.FromResult(double.NaN)));

        QueueJob job = await WaitAsync(await Jobs.StartAsync(Queue, new Invoice(1)));

        Assert.Equal(("dead", 1), (job.State, job.Attempts));
    }

    [Theory]
    [InlineData("intro.mp4")]
    [InlineData("7")]
    [InlineData("null")]
    [InlineData("""{"a":"ë"}""")]
    [InlineData("")]
    public async Task Plain_text_reaches_a_handler_of_strings(string text)
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<string>(Queue, RecordAsync));

        await RunAsync(text);

        Assert.Equal([text], Handled);
    }

    [Fact]
    public void Handlers_of_one_queue_cannot_have_different_options()
    {
        IServiceCollection services =
            new ServiceCollection().AddWiber().Services.AddWiberWorker<Invoice>("q", RecordAsync, new() { Parallel = 2 });

        services.AddWiberWorker<Refund>("q", RecordAsync);

        Assert.Throws<InvalidOperationException>(
            () => services.AddWiberWorker<Cleanup>("q", RecordAsync, new() { Parallel = 3 }));
        Assert.Throws<InvalidOperationException>(() => services.AddWiberWorker<Refund>("q", RecordAsync));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_result_is_read_by_the_id_of_its_job(bool keepsOutput)
    {
        await StartAsync(wiber => wiber.AddQueue(Queue, new() { Attempts = 3, PauseMs = 0, KeepOutput = keepsOutput }).Services
            .AddWiberWorkerWithResult<Invoice, Cleanup>(
                Queue, (job, _, _) => Task.FromResult(new Cleanup(new('x', job.Number), 7))));

        JobHandle generated = await Jobs.StartAsync(Queue, new Invoice(2));
        Assert.Equal(new("done", new("xx", 7), null), await Jobs.WaitForResultAsync<Cleanup>(generated).WaitAsync(TimeSpan.FromMinutes(1)));
        JobHandle failing = await Jobs.StartAsync(Queue, new Invoice(600_000), id: "large");
        QueueJob large = await WaitAsync(failing);
        Assert.Equal(new("dead", null, large.LastError), await Jobs.WaitForResultAsync<Cleanup>(failing));
        await Jobs.StartAsync(Queue, new Invoice(1), id: "later", delay: TimeSpan.FromHours(1));

        Assert.Equal(new("done", new("xx", 7), null), await Jobs.GetResultAsync<Cleanup>(Queue, generated.Published.Id!));
        Assert.Equal("""{"folder":"xx","olderThanDays":7}""", (await generated.GetOutputAsync())!.GetText());
        Assert.Equal(new("dead", null, large.LastError), await Jobs.GetResultAsync<Cleanup>(Queue, "large"));
        Assert.Equal(1, large.Attempts);
        Assert.Equal(new("postponed", null, null), await Jobs.GetResultAsync<Cleanup>(Queue, "later"));
        Assert.Null(await Jobs.GetResultAsync<Cleanup>(Queue, "never"));
    }

    [Fact]
    public async Task A_done_job_without_a_result_is_not_reported_with_a_default_value()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Invoice>(Queue, RecordAsync));
        await WaitAsync(await Jobs.StartAsync(Queue, new Invoice(1), id: "one"));

        await Assert.ThrowsAsync<InvalidOperationException>(() => Jobs.GetResultAsync<int>(Queue, "one"));
    }

    [Fact]
    public async Task A_result_of_another_type_is_not_read_with_default_values()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorkerWithResult<Invoice, Invoice>(Queue, (job, _, _) => Task.FromResult(job)));
        await WaitAsync(await Jobs.StartAsync(Queue, new Invoice(1), id: "one"));

        await Assert.ThrowsAsync<System.Text.Json.JsonException>(() => Jobs.GetResultAsync<Cleanup>(Queue, "one"));
    }

    [Fact]
    public async Task A_job_whose_types_cannot_be_described_is_not_started()
    {
        await StartAsync(wiber => Declare(wiber));

        await Assert.ThrowsAsync<ArgumentException>(
            () => Jobs.StartAsync(Queue, Enumerable.Range(0, 5_000).ToDictionary(i => $"customer-{i}", _ => DateTime.UnixEpoch)));
    }

    [Fact]
    public async Task A_dead_job_has_the_innermost_message_and_its_record_has_every_stack_trace()
    {
        static void Save() => throw new IOException("UNIQUE constraint failed");

        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Invoice>(Queue, (_, context, _) =>
        {
            context.Message.WriteOutput(new string('x', 600_000));
            throw new InvalidOperationException(
                "See the inner exception.", new FormatException("between", Record.Exception(Save)));
        }));

        JobHandle job = await Jobs.StartAsync(Queue, new Invoice(1));

        Assert.StartsWith(
            "InvalidOperationException: See the inner exception. ---> IOException: UNIQUE constraint failed",
            (await WaitAsync(job)).LastError,
            StringComparison.Ordinal);
        Assert.Matches("(?s)x\n?System.InvalidOperationException.*between.*UNIQUE.* at .*Save",
            (await job.GetOutputAsync())!.GetText()[^5_000..]);
    }

    [Fact]
    public async Task A_deploy_changes_the_policy_and_the_schedule_and_keeps_their_pauses()
    {
        await StartAsync(wiber => wiber.AddQueue(Queue, new() { Attempts = 3, MaxRunning = 2 })
            .AddSchedule(Queue, "0 2 * * *", Queue, new Cleanup("tmp", 30)));
        await WaitForLogAsync($"Created schedule {Queue}");
        await Client.PauseGroupAsync(Queue);
        await Client.PauseScheduleAsync(Queue);

        await StartAsync(wiber => wiber.AddQueue(Queue, new() { TimeLimitMs = 5_000 })
            .AddSchedule(Queue, "0 3 * * *", Queue, new Cleanup("tmp", 30)));
        await WaitForLogAsync($"Changed schedule {Queue} from \"0 2 * * *\"");

        QueueDescription queue = await Client.GetQueueAsync(Queue);
        Schedule schedule = (await Client.GetSchedulesAsync()).Single(each => each.Name == Queue);
        Assert.Equal(
            (10, 5_000, null, true), (queue.Policy.Attempts, queue.Policy.TimeLimitMs, queue.Policy.MaxRunning, queue.Paused));
        Assert.Equal(("0 3 * * *", true), (schedule.Cron, schedule.Paused));
        Assert.True(HasLogged($"Changed queue {Queue}"));

        // A host that has finished its declarations cannot apply them again after a reconnect.
        await Hosts[0].Services.GetServices<IHostedService>().OfType<DeclarationService>().Single().ExecuteTask!
            .WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task A_deploy_declares_a_rate_limit_a_deadline_and_an_interval_and_removes_omitted_limits()
    {
        async Task<(string?, long?, string)> DeployAsync(QueuePolicy policy)
        {
            IHost host = await StartAsync(wiber => wiber.AddQueue(Queue, policy).AddSchedule(Queue, "@every 45m", Queue, "x"));
            await host.Services.GetServices<IHostedService>().OfType<DeclarationService>().Single().ExecuteTask!
                .WaitAsync(TimeSpan.FromMinutes(1));
            QueuePolicy stored = (await Client.GetQueueAsync(Queue)).Policy;
            return (stored.RateLimit, stored.StartWithinMs, (await Client.GetSchedulesAsync()).Single(each => each.Name == Queue).Cron);
        }

        (string? limit, long? deadlineMs, string cron) = await DeployAsync(new() { RateLimit = "30/m", StartWithin = TimeSpan.FromHours(2) });

        Assert.Equal(("30/m", 7_200_000), (limit, deadlineMs));
        Assert.StartsWith("@every 45m from ", cron, StringComparison.Ordinal);
        Assert.Equal((null, null, cron), await DeployAsync(new()));
    }

    [Fact]
    public async Task A_rejected_declaration_is_logged_and_degrades_the_health_check()
    {
        await StartAsync(wiber => wiber.AddQueue(Queue).AddSchedule(Queue, "daily", Queue, "x"));
        await WaitForLogAsync($"Cannot declare schedule {Queue}");
        HealthCheckService health = Hosts[0].Services.GetRequiredService<HealthCheckService>();

        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        HealthReportEntry report = (await health.CheckHealthAsync(timeout.Token)).Entries["wiber"];

        Assert.Equal(HealthStatus.Degraded, report.Status);
        Assert.Contains("invalid cron expression", report.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Errors_and_warnings_name_members_of_the_library()
    {
        using var client = new WiberClient([Address]);
        WiberApiException unknown =
            await Assert.ThrowsAsync<WiberApiException>(() => client.StartJobAsync("no-such-queue-here", "x"));
        await client.CreateQueueAsync(Queue);
        await client.CreateScheduleAsync(Queue, "0 2 * * *", Queue, "x");

        WiberApiException differs = await Assert.ThrowsAsync<WiberApiException>(() => client.CreateQueueAsync(Queue, new() { Attempts = 1 }));
        WiberApiException exists =
            await Assert.ThrowsAsync<WiberApiException>(() => client.CreateScheduleAsync(Queue, "0 3 * * *", Queue, "x"));

        Assert.Contains("AlterQueueAsync", differs.Message, StringComparison.Ordinal);
        Assert.Contains("CreateQueueAsync", unknown.Message, StringComparison.Ordinal);
        Assert.Contains("ScheduleOptions.Replace", exists.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_to_a_node_start_no_trace()
    {
        var traced = new ConcurrentQueue<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "System.Net.Http",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = span => traced.Enqueue($"{span.GetTagItem("url.full")}"),
        };
        ActivitySource.AddActivityListener(listener);
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<string>(Queue, RecordAsync));

        await RunAsync("x");
        using var http = new HttpClient();
        await http.GetStringAsync(new Uri(Address, $"/v1/queues/{Queue}"));

        Assert.Single(traced, url => url.Contains(Queue, StringComparison.Ordinal));
    }

    private sealed record Invoice(int Number);

    private sealed record Reminder(int Number, DayOfWeek Day);

    private sealed record Refund(int Number);

    private sealed record Cleanup(string Folder, int OlderThanDays);
}
