namespace Wiber.Testing.Endurance;

/// <summary>Checks that a schedule that runs every second published each occurrence exactly once.</summary>
public static class ScheduleChecker
{
    public static IEnumerable<string> FindMissedOrDoubled(EnduranceHistory history)
    {
        if (history[Observed.Scheduled].Count() < 2)
        {
            yield return "the schedule did not run until the end of the trial";
            yield break;
        }

        ILookup<long, Observation> received = history[Observed.Occurrence].ToLookup(each => each.Number);
        long[] seconds = [.. history[Observed.Scheduled].Concat(history[Observed.Occurrence]).Select(each => each.Number).Order()];
        for (long second = seconds[0]; second <= seconds[^1]; second++)
        {
            if (received[second].Count() is not 1 and var count)
            {
                yield return $"the occurrence {DateTimeOffset.FromUnixTimeSeconds(second):u} was received {count} times";
            }
        }
    }
}
