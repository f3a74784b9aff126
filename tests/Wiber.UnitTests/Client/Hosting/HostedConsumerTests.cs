using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Hosting;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Client.Hosting;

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

    [Theory]
    [InlineData(false, "a,b")]
    [InlineData(true, "a,,,b")]
    public async Task A_null_payload_is_skipped_or_passed_to_the_handler(bool receiveNull, string expected)
    {
        string topic = $"nulls-{receiveNull}";
        await SendAsync(topic, "\"a\"", null, "null", "\"b\"");
        using IHost host = await StartAsync(services => services.AddWiberConsumer<string?>(
            topic, topic, (value, _, _) => RecordAsync(value), new() { ReceiveNull = receiveNull }));

        await WaitAsync(() => _handled.Contains("b"), "the message after the nulls");
        await host.StopAsync();

        Assert.Equal(expected, string.Join(",", _handled));
        Assert.Equal(receiveNull ? 0 : 2, _log.Entries.Count(entry => entry.Text.Contains("ReceiveNull", StringComparison.Ordinal)));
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
        await SendAsync("jobs", "\"a\"", "\"b\"");
        using IHost host = await StartAsync(services =>
        {
            for (int instance = 0; instance < 2; instance++)
            {
                services.AddWiberConsumer<string>("jobs", "crowded", (_, _, _) => Task.CompletedTask);
                services.AddWiberConsumer<string>(
                    "jobs",
                    "workers",
                    (value, _, _) => Task.WhenAll(RecordAsync(value), WaitAsync(() => _handled.Count == 2, "the other worker")),
                    new() { Queue = true });
            }
        });

        await WaitAsync(() => _handled.Count == 2 && _log.Entries.Any(IsIdleWarning), "both jobs and the warning");
        await host.StopAsync();

        Assert.Equal(["a", "b"], _handled.Order(StringComparer.Ordinal));
        Assert.Equal(0, (await _client.GetGroupAsync("workers")).Lag);
        Assert.Contains("crowded", Assert.Single(_log.Entries, IsIdleWarning).Text, StringComparison.Ordinal);

        static bool IsIdleWarning((string Text, Exception?) entry) =>
            entry.Text.Contains("WiberConsumerOptions.Queue", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_shutdown_grace_outlasts_the_timeout_of_the_host()
    {
        await SendAsync("graceful", "1");
        var finish = new TaskCompletionSource();
        using IHost host = await StartAsync(services => services.AddWiberConsumer<int>(
            "graceful",
            "graceful",
            async (_, context, stop) =>
            {
                await Task.WhenAll(RecordAsync("begun"), finish.Task);
                await Task.Delay(10, stop);
                context.Message.Postpone(TimeSpan.FromHours(context.Message.Attempt));
            },
            new() { Queue = true, ShutdownGrace = TimeSpan.FromHours(1) }));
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
        await SendAsync("busy", "\"busy\"");
        var finish = new TaskCompletionSource();

        // The host stops its services in reverse order.
        using IHost host = await StartAsync(services => services
            .AddWiberConsumer<string>("idle", "idle", (value, _, _) => RecordAsync(value))
            .AddWiberConsumer<string>("busy", "busy", (value, _, _) => Task.WhenAll(RecordAsync(value), finish.Task)));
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
    [InlineData("orders.dead orders", false, "orders", 1)]
    [InlineData("parked orders", false, "orders", 1)]
    [InlineData("eu us", false, "eu", 1)]
    [InlineData("orders.dead", false, "orders.dead", 1)]
    [InlineData("orders orders", false, "orders", 0)]
    [InlineData("orders orders.dead", true, "orders.dead", 0)]
    public void An_inferred_topic_avoids_dead_letters_and_a_doubtful_one_is_logged(
        string consumed, bool isChosen, string topic, int warnings)
    {
        IServiceCollection services = new ServiceCollection().AddLogging(logging => logging.AddProvider(_log)).AddSingleton(_client);
        WiberBuilder wiber = services.AddWiber().UseJson(JsonSerializerOptions.Web);
        foreach (string each in consumed.Split(' '))
        {
            services.AddWiberConsumer<int>(each, "g", (_, _, _) => Task.CompletedTask, new() { DeadLetterTopic = "parked" });
        }

        if (isChosen)
        {
            wiber.AddTopic<int>(topic);
        }

        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Equal(topic, provider.GetRequiredService<ITopic<int>>().Name);
        Assert.Equal(warnings, _log.Entries.Count(entry => entry.Text.Contains("AddTopic", StringComparison.Ordinal)));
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
