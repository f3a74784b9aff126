using System.Diagnostics;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Requests;

namespace Wiber.Trials;

/// <summary>Generated HTTP and Kafka requests against three nodes whose heaps are capped, and then a restart of all nodes.</summary>
/// <remarks>
/// <para><c>--plaintext</c> runs without TLS and tokens, which enables redirects and the POST fast path.</para>
/// <para>Requests are sent in episodes. Six run at once and share topics, so replaying one alone may not reproduce a race.
/// Requests that add a node use only the test cluster's own addresses; stop and restart only validate. Besides crashes and
/// internal errors, an operation that never succeeds fails the run, because its requests did not get past the first check.</para>
/// </remarks>
internal static class RequestsTrial
{
    private const long HeapBytesMax = 512 * 1024 * 1024;

    /// <summary>Bounds the disk use of a long run, and makes retention part of it.</summary>
    private static readonly LogOptions Log = new() { SegmentBytes = 16 * 1024 * 1024, RetentionBytes = 256 * 1024 * 1024 };

    /// <summary>Parses <c>[--seconds N] [--seed N] [--first N] [--episodes N] [--plaintext]</c>. Returns null for anything else.</summary>
    public static (RequestRunOptions Options, TestProfile Profile)? Parse(string[] arguments)
    {
        RequestRunOptions? options = new();
        string[] rest = [.. arguments.Where(argument => argument != "--plaintext")];
        while (options is not null && rest is [var name, var text, ..] && int.TryParse(text, out int number) && number >= 0)
        {
            options = name switch
            {
                "--seconds" => options with { Duration = TimeSpan.FromSeconds(number) },
                "--seed" => options with { Seed = (ulong)number },
                "--first" => options with { FirstEpisode = number },
                "--episodes" => options with { Episodes = number },
                _ => null,
            };
            rest = rest[2..];
        }

        return options is null || rest.Length > 0
            ? null
            : (options, arguments.Contains("--plaintext") ? TestProfile.Local : TestProfile.Production);
    }

    public static async Task<int> RunAsync(RequestRunOptions options, TestProfile profile)
    {
        // The nodes inherit it. This process has initialized its own heap already.
        Environment.SetEnvironmentVariable("DOTNET_GCHeapHardLimit", $"{HeapBytesMax:X}");
        await using TestCluster cluster = await TestCluster.StartAsync(log: Log, hasKafkaPorts: true, profile: profile);
        var elapsed = Stopwatch.StartNew();
        RequestReport report = await RequestRun.RunAsync(cluster, options);
        Console.WriteLine(string.Join('\n', report.Outcomes));
        Console.WriteLine(
            $"{report.Requests} requests in {elapsed.Elapsed.TotalSeconds:F0} s; {report.OddSuccesses} of {report.OddRequests} with odd "
            + $"values succeeded; {report.SuccessfulOperations} operations and versions succeeded at least once");
        if (report.Failures.Count > 0)
        {
            Console.WriteLine($"{report.Failures.Count} FAILURES\n{string.Join('\n', report.Failures)}");
            return 1;
        }

        foreach (string id in cluster.NodeIds)
        {
            using var process = Process.GetProcessById(cluster.Node(id).GetState().Pid!.Value);
            Console.WriteLine($"{id}: peak resident memory {process.PeakWorkingSet64 >> 20} MiB");
        }

        // What the requests have stored must also load and replay.
        await cluster.KillAllAsync();
        await cluster.StartAllAsync();
        await cluster.WaitForCatchUpAsync();
        Console.WriteLine($"no failure; after a restart the nodes agree on index {(await cluster.WaitForEqualHashesAsync()).Index}");
        return 0;
    }
}
