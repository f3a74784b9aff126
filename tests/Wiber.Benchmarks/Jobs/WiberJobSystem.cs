using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;
using Wiber.Testing;

namespace Wiber.Benchmarks.Jobs;

/// <summary>Wiber's nodes with default settings, and one of its two .NET interfaces.</summary>
internal sealed class WiberJobSystem(string name, int nodeCount, Func<Uri[], string, IJobClient> open) : JobSystem(name)
{
    public override string? FindObstacle() => null;

    public override async Task<Dictionary<string, double>> MeasureAsync(string folder, int jobs, CancellationToken cancellationToken)
    {
        var system = new WiberSystem(WiberWay.Client) { NodeCount = nodeCount };
        system.Prepare(folder);
        await using var cluster = (WiberCluster)await system.StartAsync(folder, cancellationToken);
        await cluster.WaitForReplicasAsync(cancellationToken);
        double idle = await ReadIdleMemoryAsync(cluster.ServerPids, cancellationToken);
        Uri[] nodes = [.. cluster.Config.Nodes.Select(node => node.ClientUri)];
        Dictionary<string, double> figures = await JobLoad.MeasureAsync(queue => open(nodes, queue), jobs, CountAsync, cancellationToken);
        figures[IdleMemory] = idle;
        return figures;

        async Task<JobWork> CountAsync()
        {
            (long requests, long entries) = await cluster.CountWorkAsync(cancellationToken);
            return new JobWork(
                requests, entries, ProcessUsage.CpuSeconds(cluster.ServerPids), Environment.CpuUsage.TotalTime.TotalSeconds);
        }
    }
}

/// <summary>Uses <see cref="WiberClient"/> directly.</summary>
internal sealed class ClientJobs(Uri[] nodes, string queue) : IJobClient
{
    private const string Empty = "{}";

    private readonly WiberClient _client = new(nodes);
    private readonly CancellationTokenSource _stop = new();
    private GroupConsumer? _worker;
    private Task _working = Task.CompletedTask;

    public Task DeclareAsync() => _client.CreateQueueAsync(queue);

    public Task StartAsync() => _client.StartJobAsync(queue, Empty);

    public async Task<int> CallAsync(int number)
    {
        JobHandle job = await _client.StartJobAsync(queue, number.ToString(CultureInfo.InvariantCulture));
        var received = await _client.ReceiveJobsAsync(queue, [job.ToRange()]).SingleAsync();
        return int.Parse(received.Output!.GetText(), CultureInfo.InvariantCulture);
    }

    public async Task StartWorkerAsync()
    {
        _worker = await GroupConsumer.JoinQueueAsync(_client, queue, options => options with { Parallel = JobLoad.Parallel });
        _working = _worker.HandleAsync(HandleAsync, _stop.Token);
    }

    public async Task<bool> IsDrainedAsync(int count) => (await _client.GetGroupAsync(queue)).Jobs!.Done >= count;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_worker?.DisposeAsync() ?? ValueTask.CompletedTask);
        _client.Dispose();
        _stop.Dispose();
    }

    private static Task HandleAsync(Message job, CancellationToken cancellationToken)
    {
        string text = job.GetText()!;
        if (text == Empty)
        {
            JobHandlers.Count();
        }
        else
        {
            job.WriteOutput(JobHandlers.Twice(int.Parse(text, CultureInfo.InvariantCulture)).ToString(CultureInfo.InvariantCulture));
        }

        return Task.CompletedTask;
    }
}

/// <summary>Uses typed jobs. The worker has a host of its own, so that jobs can wait before it starts.</summary>
internal sealed class HostedJobs : IJobClient
{
    private readonly string _queue;
    private readonly IHost _caller;
    private readonly IHost _worker;
    private readonly JobStarter _jobs;
    private readonly WiberClient _client;

    public HostedJobs(Uri[] nodes, string queue)
    {
        _queue = queue;
        _caller = Build(nodes, _ => { });
        _worker = Build(nodes, services => services
            .AddWiberWorker<EmptyJob>(queue, (_, _, _) => CountAsync(), new() { Parallel = JobLoad.Parallel })
            .AddWiberWorkerWithResult<NumberJob, int>(queue, (job, _, _) => Task.FromResult(JobHandlers.Twice(job.Number))));
        _jobs = _caller.Services.GetRequiredService<JobStarter>();
        _client = _caller.Services.GetRequiredService<WiberClient>();
    }

    public async Task DeclareAsync()
    {
        await _caller.StartAsync();
        await _client.CreateQueueAsync(_queue);
    }

    public Task StartAsync() => _jobs.StartAsync(_queue, new EmptyJob(0));

    public async Task<int> CallAsync(int number)
    {
        JobHandle job = await _jobs.StartAsync(_queue, new NumberJob(number));
        return (await _jobs.WaitForResultAsync<int>(job)).Value;
    }

    public Task StartWorkerAsync() => _worker.StartAsync();

    public async Task<bool> IsDrainedAsync(int count) => (await _client.GetGroupAsync(_queue)).Jobs!.Done >= count;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_worker.StopAsync(), _caller.StopAsync());
        await ((IAsyncDisposable)_worker).DisposeAsync();
        await ((IAsyncDisposable)_caller).DisposeAsync();
    }

    private static Task CountAsync()
    {
        JobHandlers.Count();
        return Task.CompletedTask;
    }

    private static IHost Build(Uri[] nodes, Action<IServiceCollection> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
            new() { Args = [$"--ConnectionStrings:wiber={string.Join(',', nodes.AsEnumerable())}"] });
        builder.Logging.AddConsole().SetMinimumLevel(LogLevel.Warning);
        builder.AddWiber();
        configure(builder.Services);
        return builder.Build();
    }
}

internal sealed record EmptyJob(int Number);

internal sealed record NumberJob(int Number);
