using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Hosting;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Hosted consumers of an in-process node.</summary>
public sealed class HostedConsumerTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);
    private readonly RecordedLog _log = new();
    private readonly ConcurrentQueue<string?> _handled = new();

    public void Dispose()
    {
        _client.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task A_tombstone_reaches_the_handler_as_null_and_an_unrelated_object_fails()
    {
        await SendAsync("nulls", """{"id":"a"}""", null, "null", """{"customer":"ana"}""", """{"id":"b"}""");
        using IHost host = await StartAsync(services => services.AddWiberConsumer<Order?>(
            "nulls", "nulls", (order, _, _) => RecordAsync(order is null ? "null" : order.Id), new() { Attempts = 1 }));

        await WaitAsync(() => _handled.Contains("b"), "the last message");
        await host.StopAsync();

        Assert.Equal("a,null,null,b", string.Join(",", _handled));
        Assert.Single(_log.Entries, entry => entry.Text.Contains("dead-lettered", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_message_that_lacks_a_constructor_parameter_fails()
    {
        await SendAsync("partial", """{"id":"a","euros":19.99}""", """{"id":"b","cents":1999}""");
        using IHost host = await StartAsync(services => services.AddWiberConsumer<Payment>(
            "partial", "partial", (payment, _, _) => RecordAsync(payment.Id), new() { Attempts = 1 }));

        await WaitAsync(() => _handled.Contains("b"), "the last message");
        await host.StopAsync();

        Assert.Equal("b", Assert.Single(_handled));
    }

    [Theory]
    [InlineData(false, "7")]
    [InlineData(true, "0,7")]
    public async Task A_tombstone_is_not_read_as_zero_by_default(bool receiveNull, string expected)
    {
        string topic = $"zeros-{receiveNull}";
        await SendAsync(topic, null, "7");
        using IHost host = await StartAsync(services => services.AddWiberConsumer<int>(
            topic, topic, (value, _, _) => RecordAsync($"{value}"), new() { ReceiveNull = receiveNull, Attempts = 1 }));

        await WaitAsync(() => _handled.Contains("7"), "the last message");
        await host.StopAsync();

        Assert.Equal(expected, string.Join(",", _handled));
        Assert.Equal(!receiveNull, _log.Entries.Any(entry => entry.Text.Contains("dead-lettered", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Failures_are_logged_with_their_exception_and_include_the_time_limit()
    {
        await SendAsync("logged", "\"throw\"", "\"hang\"");
        var thrown = new InvalidOperationException("no price");
        using IHost host = await StartAsync(services => services.AddWiberConsumer<string>(
            "logged",
            "logged",
            (value, _, stop) => value == "throw" ? throw thrown : Task.Delay(Timeout.Infinite, stop),
            new() { Attempts = 2, FirstPause = TimeSpan.Zero, TimeLimit = TimeSpan.FromMilliseconds(50) }));

        await WaitAsync(() => _log.Entries.Count(entry => entry.Error is OperationCanceledException) == 2, "two timeouts");
        await host.StopAsync();

        Assert.Equal(2, _log.Entries.Count(entry => entry.Error == thrown));
    }

    [Fact]
    public async Task Two_consumers_share_a_partition_in_a_queue_and_one_is_reported_as_idle_in_a_group()
    {
        await _client.EnsureQueueAsync("workers", "jobs");
        await SendAsync("jobs", "\"a\"", "\"b\"");
        using IHost host = await StartAsync(services =>
        {
            for (int instance = 0; instance < 2; instance++)
            {
                services.AddWiberConsumer<string>("jobs", "crowded", (_, _, _) => Task.CompletedTask);
                services.AddWiberWorker<string>(
                    "workers",
                    (value, _, _) => Task.WhenAll(RecordAsync(value), WaitAsync(() => _handled.Count == 2, "the other worker")));
            }
        });

        await WaitAsync(() => _handled.Count == 2 && _log.Entries.Any(IsIdleWarning), "both jobs and the warning");
        await host.StopAsync();

        Assert.Equal(["a", "b"], _handled.Order(StringComparer.Ordinal));
        Assert.Equal(0, (await _client.GetGroupAsync("workers")).Lag);
        Assert.Contains("crowded", Assert.Single(_log.Entries, IsIdleWarning).Text, StringComparison.Ordinal);

        static bool IsIdleWarning((string Text, Exception?) entry) =>
            entry.Text.Contains("AddWiberWorker", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_shutdown_grace_outlasts_the_timeout_of_the_host()
    {
        await _client.EnsureQueueAsync("graceful");
        await SendAsync("graceful", "1");
        var finish = new TaskCompletionSource();
        using IHost host = await StartAsync(services => services.AddWiberWorker<int>(
            "graceful",
            async (_, context, stop) =>
            {
                await Task.WhenAll(RecordAsync("begun"), finish.Task);
                await Task.Delay(10, stop);
                context.Message.Postpone(TimeSpan.FromHours(context.Message.Attempt));
            },
            new() { ShutdownGrace = TimeSpan.FromHours(1) }));
        await WaitAsync(() => !_handled.IsEmpty, "the job");

        Task stopping = host.StopAsync(new CancellationToken(canceled: true));
        finish.SetResult();
        await stopping;

        Assert.Equal("postponed", Assert.Single((await _client.GetJobsAsync("graceful")).Jobs).State);
    }

    [Theory]
    [InlineData(null, "7,7")]
    [InlineData(3, "7,7,7")]
    public async Task A_worker_follows_its_queues_policy_unless_it_has_its_own_option(int? attempts, string expected)
    {
        string queue = $"declared{attempts}";
        await _client.CreateQueueAsync(queue, new() { Attempts = 2, PauseMs = 0 });
        using IHost host = await StartAsync(services => services.AddWiberWorker<int>(
            queue,
            (value, _, _) => Task.WhenAll(RecordAsync($"{value}"), Task.FromException(new IOException("offline"))),
            attempts is { } own ? new() { Attempts = own } : null));

        JobHandle job = await host.Services.GetRequiredService<JobStarter>().StartAsync(queue, 7);

        Assert.Equal("dead", (await job.WaitAsync().WaitAsync(TimeSpan.FromMinutes(1))).State);
        Assert.Equal(expected, string.Join(',', _handled));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_worker_starts_children_and_a_job_that_receives_their_counts()
    {
        await _client.CreateQueueAsync("family");
        using IHost host = await StartAsync(services => services.AddWiberWorker<int>("family", async (value, context, stop) =>
        {
            await RecordAsync($"{value} {context.Message.Id} {context.Message.Run}");
            if (value == 0)
            {
                await context.Get<JobStarter>().StartChildrenAsync(
                    "family", context.Message.JobName!, [1], id: i => $"c{i}", cancellationToken: stop);
                await context.Get<JobStarter>().StartAfterAsync("family", context.Message.JobName!, 2, stop);
            }
        }));

        JobHandle parent = await host.Services.GetRequiredService<JobStarter>().StartAsync("family", 0, id: "p");
        await parent.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Matches("^0 p ,1 p/c1 ,2 .* 2 done$", string.Join(',', _handled));
        await host.StopAsync();
    }

    [Fact]
    public async Task Baggage_reaches_the_handler()
    {
        using IHost host = await StartAsync(services => services.AddWiberConsumer<int>(
            "traced", "traced", (_, _, _) => RecordAsync(Activity.Current?.GetBaggageItem("tenant"))));
        using (new Activity("send").AddBaggage("tenant", "ana").Start())
        {
            await host.Services.GetRequiredService<ITopic<int>>().PublishAsync(1);
        }

        await WaitAsync(() => !_handled.IsEmpty, "the message");
        await host.StopAsync();

        Assert.Equal("ana", Assert.Single(_handled));
    }

    [Fact]
    public async Task A_consumer_stops_receiving_while_the_host_waits_for_another_one()
    {
        await SendAsync("idle", "\"idle\"");
        await SendAsync("busy", "1");
        var finish = new TaskCompletionSource();

        // The host stops its services in reverse order.
        using IHost host = await StartAsync(services => services
            .AddWiberConsumer<string>("idle", "idle", (value, _, _) => RecordAsync(value))
            .AddWiberConsumer<int>("busy", "busy", (_, _, _) => Task.WhenAll(RecordAsync("busy"), finish.Task)));
        await WaitAsync(() => _handled.Count == 2, "both consumers");

        Task stopping = host.StopAsync();
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while ((await _client.GetGroupAsync("idle", deadline.Token)).Members.Count > 0)
        {
            await Task.Delay(10, deadline.Token);
        }

        finish.SetResult();
        await stopping;
        Assert.Equal(0, (await _client.GetGroupAsync("busy")).Lag);
    }

    [Theory]
    [InlineData("orders.dead orders", null, "orders")]
    [InlineData("parked orders", null, "orders")]
    [InlineData("orders orders", null, "orders")]
    [InlineData("orders.dead", null, null)]
    [InlineData("refunds orders", "orders", "orders")]
    [InlineData("orders orders.dead", "orders.dead", "orders.dead")]
    public void A_topic_is_inferred_only_from_consumers_of_other_messages_than_dead_letters(string consumed, string? chosen, string? topic)
    {
        IServiceCollection services = new ServiceCollection().AddLogging(logging => logging.AddProvider(_log)).AddSingleton(_client);
        WiberBuilder wiber = services.AddWiber().UseJson(JsonSerializerOptions.Web);
        foreach (string each in consumed.Split(' '))
        {
            services.AddWiberConsumer<int>(each, "g", (_, _, _) => Task.CompletedTask, new() { DeadLetterTopic = "parked" });
        }

        if (chosen is not null)
        {
            wiber.AddTopic<int>(chosen);
        }

        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.NotEmpty(provider.GetServices<IHostedService>());
        if (topic is null)
        {
            Assert.Throws<InvalidOperationException>(provider.GetRequiredService<ITopic<int>>);
        }
        else
        {
            Assert.Equal(topic, provider.GetRequiredService<ITopic<int>>().Name);
        }
    }

    [Fact]
    public async Task A_type_that_is_consumed_from_two_topics_fails_the_start()
    {
        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(services => services
            .AddWiberConsumer<Order>("refunds", "g", (_, _, _) => Task.CompletedTask)
            .AddWiberConsumer<Order>("orders", "g", (_, _, _) => Task.CompletedTask)));

        Assert.Contains("AddTopic<Order>", error.Message, StringComparison.Ordinal);
    }

    private static Task WaitAsync(Func<bool> condition, string what) => ScriptedGroupNode.WaitAsync(condition, what);

    private Task RecordAsync(string? value)
    {
        _handled.Enqueue(value);
        return Task.CompletedTask;
    }

    private async Task SendAsync(string topic, params string?[] payloads)
    {
        foreach (string? payload in payloads)
        {
            OutgoingMessage message = OutgoingMessage.Text(payload ?? "") with { IsPayloadNull = payload is null };
            await _client.PublishAsync(topic, message, partition: 0);
        }
    }

    private async Task<IHost> StartAsync(Action<IServiceCollection> addConsumers)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = node.Http.BaseAddress!.ToString();
        builder.Logging.AddProvider(_log);
        builder.AddWiber().UseJson(JsonSerializerOptions.Web);
        addConsumers(builder.Services);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed record Order(string Id);

    private sealed record Payment(string Id, long Cents);

    private sealed class RecordedLog : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<(string Text, Exception? Error)> Entries { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Entries.Enqueue((formatter(state, exception), exception));

        public void Dispose() => Entries.Clear();
    }
}
