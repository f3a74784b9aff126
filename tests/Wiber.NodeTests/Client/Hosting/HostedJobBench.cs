using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.Fixtures.Api.OpenApi;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Runs hosts that share a queue of an in-process node.</summary>
public abstract class HostedJobBench(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private readonly RecordedLog _log = new();

    private protected WiberClient Client { get; } = new([node.Http.BaseAddress!]);

    private protected ConcurrentQueue<object> Handled { get; } = new();

    private protected List<IHost> Hosts { get; } = [];

    private protected string Queue { get; } = $"q{Guid.NewGuid():N}";

    private protected Uri Address => node.Http.BaseAddress!;

    /// <summary>That of the hosts which start afterward.</summary>
    private protected DeployTiming Timing { get; set; } = new() { SoleGrace = TimeSpan.Zero };

    private protected JobStarter Jobs => Hosts[^1].Services.GetRequiredService<JobStarter>();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (IHost host in Hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }

        Client.Dispose();
        _log.Dispose();
    }

    private protected static Task<QueueJob> WaitAsync(JobHandle job) => job.WaitAsync().WaitAsync(TimeSpan.FromMinutes(1));

    private protected static async Task WaitUntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await condition())
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    private protected IServiceCollection Declare(WiberBuilder wiber) => wiber.AddQueue(Queue, new() { Attempts = 1 }).Services;

    private protected int CountLogged(string text) => _log.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    private protected bool HasLogged(string text) => CountLogged(text) > 0;

    private protected Task WaitForLogAsync(string text) => ScriptedGroupNode.WaitAsync(() => HasLogged(text), text);

    private protected Task RecordAsync<T>(T job, MessageContext context, CancellationToken cancellationToken)
    {
        Handled.Enqueue(job!);
        return Task.CompletedTask;
    }

    /// <summary>Runs a job as another front end starts it.</summary>
    private protected async Task<QueueJob> RunAsync(Wiber.Client.Api.OutgoingMessage job)
    {
        await WaitForLogAsync($"Created queue {Queue}");
        return await WaitAsync(await Client.StartJobAsync(Queue, job));
    }

    private protected async Task<IHost> StartAsync(Action<WiberBuilder> configure)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = Address.ToString();
        builder.Services.AddSingleton<ILoggerProvider>(new LogProvider(_log));
        configure(builder.AddWiber());
        builder.Services.AddSingleton(Timing);
        IHost host = builder.Build();
        Hosts.Add(host);
        await host.StartAsync();
        return host;
    }

    private sealed class LogProvider(ILogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose()
        {
        }
    }
}
