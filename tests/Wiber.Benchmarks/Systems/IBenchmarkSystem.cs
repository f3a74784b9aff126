namespace Wiber.Benchmarks.Systems;

/// <summary>A message system that can be measured.</summary>
internal interface IBenchmarkSystem
{
    /// <summary>The name on the command line and in tables.</summary>
    public string Name { get; }

    /// <summary>Whether a workload, by its letter, is measured with it.</summary>
    public bool Measures(string workload) => workload is not ("H" or "I" or "J");

    /// <summary>What is measured and who writes to disk when, in a sentence.</summary>
    public string Description { get; }

    /// <summary>Why it cannot be measured on this machine; null if it can.</summary>
    public string? FindObstacle();

    /// <summary>How much additional load its servers need before their code is optimized.</summary>
    public TimeSpan JitTime => TimeSpan.Zero;

    /// <summary>Creates the files that an operator provides, such as certificates. This is not part of a cold start.</summary>
    public void Prepare(string folder)
    {
    }

    /// <summary>Starts three servers with empty folders below a prepared one, and returns when all are running.</summary>
    public Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken);
}
