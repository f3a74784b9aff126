using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Telemetry;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client;

/// <summary>These run alone, because a listener adds headers to the messages of every client in the process.</summary>
[Collection(nameof(Alone))]
public sealed class TelemetryTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private const string Client = "Wiber.Client";
    private const string Hosting = "Wiber.Client.Hosting";
    private const string TopicTag = "messaging.destination.name";

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);
    private readonly string _topic = $"t{Guid.NewGuid():N}";
    private readonly CancellationTokenSource _stop = new(TimeSpan.FromMinutes(2));
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ConcurrentQueue<(string Name, double Value, object? Error)> _measured = new();
    private readonly ActivityListener _tracer = new();
    private readonly MeterListener _meter = new();

    public void Dispose()
    {
        _tracer.Dispose();
        _meter.Dispose();
        _client.Dispose();
        _stop.Dispose();
    }

    [Fact]
    public async Task Without_a_listener_nothing_is_recorded_or_added_to_a_message()
    {
        using Activity caller = new Activity("caller").Start();
        await PublishInEveryWayAsync();
        IReadOnlyList<Message> stored = await ReadAsync();

        Assert.False(ClientTelemetry.RecordsSend || ClientTelemetry.RecordsProcess);
        Assert.All(stored, message => Assert.Empty(message.GetHeaders()));
        Task handled = new TaskCompletionSource().Task;
        Assert.Same(handled, ClientTelemetry.Instrument((_, _) => handled, "g", hasOwnSpan: false)(stored[0], default));
    }

    [Fact]
    public async Task Every_publish_has_one_span_and_passes_the_callers_trace_to_the_reader()
    {
        Listen(Client);
        Activity caller;
        using (caller = new Activity("caller").Start())
        {
            await PublishInEveryWayAsync();
        }

        IReadOnlyList<Message> stored = await ReadAsync();

        Activity[] sends = SpansOf("send");
        Assert.Equal([caller.Id, caller.Id, caller.Id, null], sends.Select(span => span.ParentId));
        Assert.All(sends, span => Assert.Equal(node.Http.BaseAddress!.Host, span.GetTagItem("server.address")));
        Assert.Equal(2, sends[1].GetTagItem("messaging.batch.message_count"));
        Assert.Equal(caller.SpanId, Assert.Single(sends[3].Links).Context.SpanId);
        Assert.Equal([sends[0].Id, sends[1].Id, sends[1].Id, sends[2].Id, caller.Id], SpansOf("receive").Select(span => span.ParentId));
        Assert.All(SpansOf("receive"), span => Assert.Equal(ActivityKind.Client, span.Kind));
        Assert.Equal(5, Sum("messaging.client.sent.messages"));
        Assert.Equal(4, _measured.Count(each => each.Name == "messaging.client.operation.duration"));
        using Activity? processing = stored[0].StartActivity();
        Assert.Equal(sends[0].Id, Activity.Current?.ParentId);
    }

    [Fact]
    public async Task Tracing_leaves_copies_own_contexts_and_full_header_lists_unchanged()
    {
        Listen(Client);
        OutgoingMessage plain = "a";
        var own = new MessageHeader("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
        MessageHeader[] full = [.. Enumerable.Range(0, MessageBatchLimits.HeadersMax).Select(i => new MessageHeader($"h{i}", "v"))];

        await _client.PublishAsync(
            _topic, [plain with { IsCopy = true }, plain with { HeaderList = [own] }, plain with { HeaderList = full }]);

        Assert.Equal([[], [own], full], (await ReadAsync()).Select(message => message.GetHeaders().ToArray()));
    }

    [Fact]
    public async Task A_rejected_publish_records_its_error_code()
    {
        await _client.PublishAsync(_topic, "a");
        Listen(Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => _client.PublishAsync(_topic, "a", partition: 9));

        Assert.Equal(error.Code, Assert.Single(_spans).GetTagItem("error.type"));
        Assert.Equal([error.Code, error.Code], _measured.Select(each => each.Error));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task Each_attempt_of_a_handler_runs_in_a_child_of_the_publish(bool queue, int parallel)
    {
        Listen(Client);
        await _client.PublishAsync(_topic, "a");
        var attempts = new ConcurrentQueue<Activity?>();
        await using IWiberConsumer consumer = await JoinAsync(queue, parallel);

        Task handling = consumer.HandleAsync(
            (_, _) =>
            {
                attempts.Enqueue(Activity.Current);
                return attempts.Count == 1 ? throw new FormatException() : Task.CompletedTask;
            },
            _stop.Token);
        await ScriptedGroupNode.WaitAsync(() => SpansOf("process").Length == 2, "two attempts");
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);

        Assert.Equal(_spans.Skip(1), attempts);
        Assert.All(attempts, span => Assert.Equal(SpansOf("send")[0].Id, span!.ParentId));
        Assert.Equal([ActivityStatusCode.Error, ActivityStatusCode.Unset], attempts.Select(span => span!.Status));
        Assert.Equal(2, Sum("messaging.client.consumed.messages"));
        Assert.Equal(
            ["System.FormatException", null],
            _measured.Where(each => each.Name == "messaging.process.duration").Select(each => each.Error));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Metrics_count_the_messages_of_receive_loops_without_tracing(bool queue)
    {
        Listen();
        await _client.PublishAsync(_topic, "a");
        await using IWiberConsumer consumer = await JoinAsync(queue, parallel: 1);

        await consumer.ReceiveAsync(_stop.Token).FirstAsync();
        await _client.ReceiveAsync(_topic, FetchStart.Earliest, cancellationToken: _stop.Token).FirstAsync();

        Assert.Equal((1, 2), (Sum("messaging.client.sent.messages"), Sum("messaging.client.consumed.messages")));
    }

    [Theory]
    [InlineData(Hosting)]
    [InlineData(Hosting, Client)]
    [InlineData(Client)]
    public async Task A_hosted_operation_has_one_span_with_its_released_name(params string[] sources)
    {
        Listen(sources);
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddSingleton(_client).AddWiber().UseJson(JsonSerializerOptions.Web);
        builder.Services.AddWiberConsumer<int>(
            _topic, _topic, (_, _, _) => Task.CompletedTask, new() { SessionTimeout = TimeSpan.FromMinutes(2) });
        using IHost host = builder.Build();

        await host.Services.GetRequiredService<ITopic<int>>().PublishAsync(7, id: "seven");
        await host.StartAsync();
        await ScriptedGroupNode.WaitAsync(() => SpansOf("process").Length > 0, "the handler");
        await host.StopAsync();

        Assert.Equal(
            [(sources[0], $"send {_topic}", ActivityKind.Producer), (sources[0], $"process {_topic}", ActivityKind.Consumer)],
            _spans.Select(span => (span.Source.Name, span.OperationName, span.Kind)));
        Assert.Equal(_spans.First().Id, _spans.Last().ParentId);
        Assert.Equal(_topic, _spans.Last().GetTagItem("messaging.consumer.group.name"));
        Assert.All(_spans, span => Assert.Equal("seven", span.GetTagItem("messaging.message.id")));
        Assert.All(_spans, span => Assert.Equal("0", span.GetTagItem("messaging.destination.partition.id")));
        Assert.Equal((1, 1), (Sum("messaging.client.sent.messages"), Sum("messaging.client.consumed.messages")));
    }

    private async Task PublishInEveryWayAsync()
    {
        await _client.PublishAsync(_topic, "a");
        await _client.PublishAsync(_topic, ["b", "c"]);
        await _client.PublishBatchAsync(_topic, 0, ["d"]);
        await using var publisher = new TopicPublisher(_client, _topic);
        await publisher.PublishAsync("e");
    }

    private async Task<IReadOnlyList<Message>> ReadAsync() =>
        (await _client.FetchAsync(_topic, FetchStart.Earliest, consistency: ReadConsistency.Linearizable)).Messages;

    private async Task<GroupConsumer> JoinAsync(bool queue, int parallel)
    {
        if (queue)
        {
            await _client.EnsureQueueAsync(_topic);
        }

        return await GroupConsumer.JoinAsync(_client, _topic, new()
        {
            Topics = [_topic],
            Queue = queue,
            Parallel = parallel,
            SessionTimeout = TimeSpan.FromMinutes(2),
            Retry = new RetryOptions { FirstPause = TimeSpan.Zero },
        });
    }

    private Activity[] SpansOf(string operation) => [.. _spans.Where(span => span.OperationName == $"{operation} {_topic}")];

    private int Sum(string name) => (int)_measured.Where(each => each.Name == name).Sum(each => each.Value);

    /// <summary>Collects the metrics, and the spans of these sources.</summary>
    private void Listen(params string[] sources)
    {
        _tracer.ShouldListenTo = source => sources.Contains(source.Name);
        _tracer.Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
            options.Tags!.Contains(new(TopicTag, _topic)) ? ActivitySamplingResult.AllData : ActivitySamplingResult.None;
        _tracer.ActivityStopped = _spans.Enqueue;
        ActivitySource.AddActivityListener(_tracer);
        _meter.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == Client)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _meter.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Record(instrument, value, new(tags.ToArray())));
        _meter.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Record(instrument, value, new(tags.ToArray())));
        _meter.Start();
    }

    private void Record(Instrument instrument, double value, Dictionary<string, object?> tags)
    {
        if (_topic.Equals(tags[TopicTag]))
        {
            _measured.Enqueue((instrument.Name, value, tags.GetValueOrDefault("error.type")));
        }
    }
}
