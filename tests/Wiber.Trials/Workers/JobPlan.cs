namespace Wiber.Trials.Workers;

/// <summary>A job that sleeps for <paramref name="Ms"/> and whose first <paramref name="Failures"/> attempts fail.</summary>
/// <remarks>If <paramref name="PostponeMs"/> is positive, it first postpones itself once.</remarks>
internal sealed record Job(int Number, int Ms, int Failures, int PostponeMs = 0);

/// <summary>Generates the jobs of a run, and holds the settings that all workers share.</summary>
internal static class JobPlan
{
    public const string Topic = "jobs";
    public const string Group = "workers";
    public const int AttemptLimit = 6;
    public const int BackoffMs = 20;

    private const int LongestMs = 30_000;
    private const int AlwaysFails = 1_000;

    /// <summary>
    /// Durations are log-normal with a median of 8 ms and a mean of about 120 ms, and every 2,500th job takes 30 s. Half of
    /// the jobs have one of 100 keys. Of the jobs under a second, 2% fail once or twice, and 0.5% always fail.
    /// </summary>
    public static (Job Job, string? Key)[] Generate(int count, int seed)
    {
        var random = new Random(seed);
        return [.. Enumerable.Range(0, count).Select(Next)];

        (Job, string?) Next(int number)
        {
            double normal = Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(Math.Tau * random.NextDouble());
            int ms = number % 2_500 == 1_000 ? LongestMs : (int)Math.Clamp(8 * Math.Exp(2.3 * normal), 1, LongestMs);
            int failures = ms >= 1_000 ? 0 : random.Next(1_000) switch
            {
                < 5 => AlwaysFails,
                < 25 => random.Next(1, 3),
                _ => 0,
            };
            return (new Job(number, ms, failures), random.Next(2) == 0 ? $"key-{random.Next(100)}" : null);
        }
    }
}
