using Wiber.Benchmarks.Load;

namespace Wiber.Benchmarks;

/// <summary>Measures each side of some ratios once per round. Every other round runs backwards, so neither side is always first.</summary>
internal static class AlternatingRounds
{
    /// <returns>The results of each round, and a sentence for each measurement that failed.</returns>
    public static async Task<(List<Dictionary<TSide, TResult>> Rounds, List<string> Failures)> RunAsync<TSide, TResult>(
        IReadOnlyList<TSide> sides, int count, Func<TSide, CancellationToken, Task<TResult>> measure, CancellationToken cancellationToken)
        where TSide : IRatioSide
    {
        var rounds = new List<Dictionary<TSide, TResult>>();
        var failures = new List<string>();
        for (int round = 1; round <= count; round++)
        {
            Console.WriteLine($"round {round} of {count}");
            rounds.Add([]);
            foreach (TSide side in (round % 2 == 1 ? sides : sides.Reverse()).Where(side => !side.RunsOnce))
            {
                await RecordAsync(side, [rounds[^1]]);
            }
        }

        // These run last, so that the writeback of their files disturbs no other measurement.
        foreach (TSide side in sides.Where(side => side.RunsOnce))
        {
            await RecordAsync(side, rounds);
        }

        return (rounds, failures);

        async Task RecordAsync(TSide side, List<Dictionary<TSide, TResult>> targets)
        {
            try
            {
                TResult result = await measure(side, cancellationToken);
                targets.ForEach(round => round[side] = result);
            }
            catch (Exception error) when (!cancellationToken.IsCancellationRequested)
            {
                // Each client has its own exceptions, and the other sides can still be measured.
                failures.Add($"Round {rounds.Count} of {side.Name} failed: {error.Message.ReplaceLineEndings(" ")}");
                Console.WriteLine($"  {failures[^1]}");
            }

            Console.Write(string.Concat(PublishFailures.Take().Select(failure => $"    {failure}\n")));
        }
    }
}

/// <summary>The numerator or the denominator of a ratio.</summary>
internal interface IRatioSide
{
    public string Name { get; }

    /// <summary>Whether it takes so long that one measurement counts for all rounds.</summary>
    public bool RunsOnce { get; }
}
