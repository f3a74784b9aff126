using System.Globalization;
using Hangfire;
using Hangfire.PostgreSql;
using Hangfire.PostgreSql.Factories;
using Hangfire.Storage;
using Npgsql;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Jobs;

/// <summary>Hangfire on one PostgreSQL server with default durability. It gets a tenth of the jobs, because it drains slowly.</summary>
internal sealed class HangfireSystem() : JobSystem("hangfire")
{
    /// <summary>PostgreSQL does not run as root.</summary>
    private const string Account = "postgres";

    private readonly string? _initdb = ServerProcess.Find("initdb");

    public override string? FindObstacle() => _initdb is null ? "PostgreSQL's initdb is not on the PATH" : null;

    public override async Task<Dictionary<string, double>> MeasureAsync(string folder, int jobs, CancellationToken cancellationToken)
    {
        string programs = Path.GetDirectoryName(File.ResolveLinkTarget(_initdb!, returnFinalTarget: true)?.FullName ?? _initdb)!;
        string data = Path.Combine(folder, "data");
        int port = FreePorts.Pick(1)[0];

        Task RunAsync(string program, string[] arguments, CancellationToken token) => Environment.IsPrivilegedProcess
            ? ServerProcess.RunAsync("runuser", ["-u", Account, "--", Path.Combine(programs, program), "-D", data, .. arguments], token)
            : ServerProcess.RunAsync(Path.Combine(programs, program), ["-D", data, .. arguments], token);

        if (Environment.IsPrivilegedProcess)
        {
            await ServerProcess.RunAsync("chown", [Account, folder], cancellationToken);
        }

        await RunAsync("initdb", ["-U", "bench", "-A", "trust"], cancellationToken);
        await RunAsync(
            "pg_ctl", ["-l", Path.Combine(folder, "log"), "-o", $"-h 127.0.0.1 -p {port} -k '' -N 150", "start"], CancellationToken.None);
        try
        {
            double idle = await ReadIdleMemoryAsync(ListProcesses(data), cancellationToken);
            string database = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres;Max Auto Prepare=100";
            Dictionary<string, double> figures = await JobLoad.MeasureAsync(
                schema => new HangfireJobs(database, schema), Math.Max(jobs / 10, 1), countWork: null, cancellationToken);
            figures[IdleMemory] = idle;
            return figures;
        }
        finally
        {
            NpgsqlConnection.ClearAllPools();
            await RunAsync("pg_ctl", ["-m", "immediate", "stop"], CancellationToken.None);
        }
    }

    private static int[] ListProcesses(string data)
    {
        string pid = File.ReadLines(Path.Combine(data, "postmaster.pid")).First();
        return Array.ConvertAll(
            $"{pid} {File.ReadAllText($"/proc/{pid}/task/{pid}/children")}".Split(' ', StringSplitOptions.RemoveEmptyEntries),
            each => int.Parse(each, CultureInfo.InvariantCulture));
    }
}

/// <summary>Hangfire's calls block, so each caller has a thread. It cannot await a result, so a caller polls each millisecond.</summary>
internal sealed class HangfireJobs : IJobClient
{
    private readonly string _database;
    private readonly string _schema;
    private readonly PostgreSqlStorage _storage;
    private readonly BackgroundJobClient _client;
    private BackgroundJobServer? _server;

    public HangfireJobs(string database, string schema)
    {
        // A worker occasionally fetches a job without running it, and by default the job then stays invisible for half an hour.
        var options = new PostgreSqlStorageOptions
        {
            SchemaName = schema, EnableLongPolling = true, InvisibilityTimeout = TimeSpan.FromSeconds(2),
            QueuePollInterval = TimeSpan.FromSeconds(2),
        };
        (_database, _schema, _storage) = (database, schema, new(new NpgsqlConnectionFactory(database, options), options));
        _client = new BackgroundJobClient(_storage);
    }

    public bool CanAwait => false;

    public Task DeclareAsync() => Task.CompletedTask;

    public Task StartAsync() => Task.FromResult(_client.Enqueue(() => JobHandlers.Count()));

    public Task<int> CallAsync(int number)
    {
        string id = _client.Enqueue(() => JobHandlers.Twice(number));
        using IStorageConnection connection = _storage.GetConnection();
        StateData? state;
        while ((state = connection.GetStateData(id))?.Name != "Succeeded")
        {
            Thread.Sleep(1);
        }

        return Task.FromResult(int.Parse(state!.Data["Result"], CultureInfo.InvariantCulture));
    }

    public Task StartWorkerAsync()
    {
        _server = new BackgroundJobServer(new BackgroundJobServerOptions { WorkerCount = JobLoad.Parallel }, _storage);
        return Task.CompletedTask;
    }

    public async Task<bool> IsDrainedAsync(int count)
    {
        await using var connection = new NpgsqlConnection(_database);
        await connection.OpenAsync();
        await using var query = new NpgsqlCommand($"select count(*) from {_schema}.jobqueue", connection);
        return await query.ExecuteScalarAsync() is 0L;
    }

    public Task RunCallerAsync(Func<Task> caller) =>
        Task.Factory.StartNew(caller, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();

    public ValueTask DisposeAsync()
    {
        _server?.Dispose();
        return ValueTask.CompletedTask;
    }
}
