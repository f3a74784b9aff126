// Uses only the API of the last release, as its guides showed it. It throws if a result differs.
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;
using Wiber.Client.Publishing;
using Wiber.Client.Testing;

using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
CancellationToken token = deadline.Token;
await using WiberTestCluster cluster = await WiberTestCluster.StartAsync();
using var client = new WiberClient(ClusterConfig.Load(cluster.Config.FilePath), new() { CallTimeout = TimeSpan.FromMinutes(1) });

await PublishAndConsumeAsync();
await RequestAsync();
await RunServiceAsync();
await RunJobsAsync();
ITopic<int> fake = new FakeTopic<int>();
Expect("fake", (await fake.PublishAsync(1, null)).Topic);
Console.WriteLine($"ok: client {typeof(WiberClient).Assembly.GetName().Version}, hosting {typeof(ITopic<>).Assembly.GetName().Version}");

async Task PublishAndConsumeAsync()
{
    OutgoingMessage first = OutgoingMessage.Text("a") with { Id = "first" };
    await client.PublishAsync("letters", first);
    await cluster.KillLeaderAsync();
    Expect(true, (await client.PublishAsync("letters", first)).Duplicate);
    await client.PublishAsync("letters", ["b", "c"]);
    await client.PublishBatchAsync("letters", 0, ["d"]);
    await using var publisher = new TopicPublisher(client, "letters");
    Expect(4, (await publisher.PublishAsync("e")).Offset);

    Expect(5, (await client.FetchAsync("letters", FetchStart.Earliest, consistency: ReadConsistency.Linearizable)).Messages.Count);
    Expect("abcde", await ReadLettersAsync(client.ReceiveAsync("letters", FetchStart.Earliest)));
    await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, "readers", new() { Topics = ["letters"] });
    Expect("abcde", await ReadLettersAsync(consumer.ReceiveAsync()));
}

async Task<string> ReadLettersAsync(IAsyncEnumerable<Message> messages) =>
    string.Concat(await messages.Select(message => message.GetText()).Distinct().Take(5).ToArrayAsync(token));

async Task RequestAsync()
{
    await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, "workers", new() { Topics = ["jobs"] });
    using var stop = new CancellationTokenSource();
    Task working = worker.HandleAsync((job, abort) => client.ReplyAsync(job, $"{job.GetText()} done", abort), stop.Token);
    Expect("job done", (await client.RequestAsync("jobs", "job", new() { Timeout = TimeSpan.FromMinutes(1) })).GetText());
    await stop.CancelAsync();
    await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

async Task RunServiceAsync()
{
    var spans = new ConcurrentQueue<Activity>();
    using var listener = new ActivityListener
    {
        ShouldListenTo = source => source.Name == MessageTrace.SourceName,
        Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
        ActivityStopped = spans.Enqueue,
    };
    ActivitySource.AddActivityListener(listener);
    var handled = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
    var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
    builder.Configuration["ConnectionStrings:wiber"] = cluster.Addresses;
    builder.Configuration["Wiber:OwnSetting"] = "belongs to the application";
    builder.AddWiber("wiber", options => options with { CallTimeout = TimeSpan.FromMinutes(1) }).UseJson(JsonSerializerOptions.Web);
    builder.Services.AddWiberConsumer<int>("orders", "billing", (order, _, _) => Task.FromResult(handled.TrySetResult(order)), new());
    using IHost host = builder.Build();

    await host.Services.GetRequiredService<ITopic<int>>().PublishAsync(7, id: "order-7");
    await host.StartAsync();
    Expect(7, await handled.Task.WaitAsync(token));
    HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(token);
    Expect(null, health.Entries["wiber"].Exception);
    await host.StopAsync();

    Expect("send orders: 7 tags, process orders: 8 tags", string.Join(", ", spans.Select(Describe)));
    Expect(spans.First().Id, spans.Last().ParentId);
}

async Task RunJobsAsync()
{
    var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
    builder.Configuration["ConnectionStrings:wiber"] = cluster.Addresses;
    builder.AddWiber("wiber", options => options with { CallTimeout = TimeSpan.FromMinutes(1) })
        .AddQueue("billing", new() { Attempts = 2, PauseMs = 100 })
        .AddSchedule("yearly", "0 2 1 1 *", "billing", new Month(0), new() { TimeZone = "Europe/Berlin" });
    builder.Services
        .AddWiberWorkerWithResult<Invoice, string>("billing", (job, _, _) => Task.FromResult($"{job.Number}.pdf"))
        .AddWiberWorker<string>("billing", (_, _, _) => Task.CompletedTask)
        .AddWiberWorker<Month>("billing", async (job, context, stop) =>
        {
            JobStarter starter = context.Get<JobStarter>();
            await starter.StartChildrenAsync(
                "billing", context.Message.JobName!, [new Invoice(job.Invoice)], id: each => $"{each.Number}");
            await starter.StartAfterAsync("billing", context.Message.JobName!, "summary", default);
        });
    using IHost host = builder.Build();
    await host.StartAsync();

    JobStarter jobs = host.Services.GetRequiredService<JobStarter>();
    JobHandle month = await jobs.StartAsync("billing", new Month(7), id: "may");
    Expect("3 done", (await month.WaitForRunAsync().WaitAsync(token)).ToString());
    Expect("7.pdf", (await jobs.GetResultAsync<string>("billing", "may/7"))?.Value);
    await host.StopAsync();
}

static string Describe(Activity span) =>
    $"{span.OperationName}: {span.TagObjects.Count(tag => tag.Key.StartsWith("messaging.", StringComparison.Ordinal))} tags";

static void Expect<T>(T expected, T actual)
{
    if (!Equals(expected, actual))
    {
        throw new InvalidOperationException($"expected {expected}, but got {actual}");
    }
}

internal sealed record Month(int Invoice);

internal sealed record Invoice(int Number);

internal sealed class FakeTopic<T> : ITopic<T>
{
    public string Name => "fake";

    public Task<PublishAnswer> PublishAsync(
        T message, string? key = null, string? id = null, CancellationToken cancellationToken = default) =>
        Task.FromResult(new PublishAnswer { Topic = Name, Partition = 0, Id = id });
}
