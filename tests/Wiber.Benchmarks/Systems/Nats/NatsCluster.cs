using NATS.Client.Core;
using NATS.Net;

namespace Wiber.Benchmarks.Systems.Nats;

/// <summary>Three NATS servers.</summary>
internal sealed class NatsCluster(ServerSite[] sites) : IBenchmarkCluster
{
    public const int ServerCount = 3;

    private const int BootstrapsMax = 4;

    private static readonly TimeSpan BootstrapTimeout = TimeSpan.FromSeconds(10);

    /// <summary>With the client's 5 s, all producers of a steady load would soon wait for a dead server.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    private readonly ServerProcess?[] _servers = new ServerProcess?[ServerCount];
    private bool _hasStream;

    public IReadOnlyList<int> ServerPids => [.. _servers.Where(server => server is { IsRunning: true }).Select(server => server!.Pid)];

    public void Configure(bool isSynced)
    {
        string routes = string.Join(", ", Enumerable.Range(0, ServerCount).Select(i => $"nats-route://{sites[i].Peer}"));
        for (int i = 0; i < ServerCount; i++)
        {
            File.WriteAllText(ConfigFile(i), $$"""
                server_name: n{{i}}
                listen: {{sites[i].Client}}
                jetstream {
                  store_dir: "{{sites[i].Folder}}"
                  max_file_store: 50GB
                  {{(isSynced ? "sync_interval: always" : "")}}
                }
                cluster { name: benchmark, listen: {{sites[i].Peer}}, routes: [{{routes}}] }
                """);
        }
    }

    public void StartServers()
    {
        for (int i = 0; i < ServerCount; i++)
        {
            if (_servers[i] is not { IsRunning: true })
            {
                _servers[i]?.Dispose();
                _servers[i] = ServerProcess.Start(sites[i].Program, ["-c", ConfigFile(i)], sites[i].LogFile);
            }
        }
    }

    public async Task WaitForServersAsync(CancellationToken cancellationToken)
    {
        for (int i = 0; i < ServerCount; i++)
        {
            await Deadline.WaitForPortAsync(sites[i].Client, "nats-server", cancellationToken);
        }
    }

    /// <summary>
    /// About one start of NATS 2.10 in 13 leaves a route that delivers in only one direction. The metadata group then never gets its
    /// third member, and rejects every stream with "no suitable peers for placement". Such a cluster is replaced.
    /// </summary>
    public async Task<IBenchmarkTopic> CreateTopicAsync(string name, CancellationToken cancellationToken)
    {
        for (int bootstrap = 1; ; bootstrap++)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(_hasStream ? Timeout.InfiniteTimeSpan : BootstrapTimeout);
            try
            {
                NatsTopic topic = await NatsTopic.CreateAsync(this, name, timeout.Token);
                _hasStream = true;
                return topic;
            }
            catch (OperationCanceledException) when (!_hasStream && bootstrap < BootstrapsMax && !cancellationToken.IsCancellationRequested)
            {
                Console.WriteLine($"    NATS formed no cluster in {BootstrapTimeout.TotalSeconds} s; starting new servers");
                Array.ForEach(_servers, server => server!.Kill());
                Array.ForEach(sites, site => Directory.Delete(Path.Combine(site.Folder, "jetstream"), recursive: true));
                await ReviveAsync(cancellationToken);
            }
        }
    }

    public async Task ReviveAsync(CancellationToken cancellationToken)
    {
        StartServers();
        await WaitForServersAsync(cancellationToken);
    }

    /// <summary>A client that connects to this server, and to the others when it is gone.</summary>
    public NatsClient CreateClient(int server) => new(new NatsOpts
    {
        Url = string.Join(',', Enumerable.Range(server, ServerCount).Select(i => $"nats://{sites[i % ServerCount].Client}")),
        NoRandomize = true,
        RequestTimeout = RequestTimeout,
    });

    /// <summary>The process id of a server by its name.</summary>
    public int PidOf(string name) => _servers[IndexOf(name)]!.Pid;

    /// <summary>The number of a server by its name.</summary>
    public static int IndexOf(string name) => name[^1] - '0';

    public ValueTask DisposeAsync()
    {
        foreach (ServerProcess? server in _servers)
        {
            server?.Dispose();
        }

        return ValueTask.CompletedTask;
    }

    private string ConfigFile(int index) => $"{sites[index].Folder}.conf";
}
