namespace Wiber.Testing.Endurance;

/// <summary>Checks that teams stayed at their quotas. The other checkers show that this disturbed no other client.</summary>
public static class QuotaChecker
{
    /// <summary>Requests in flight can exceed a quota, and each new leader grants a new burst.</summary>
    private const double ShareMax = 3;

    /// <summary>Quotas also count headers, and outages lower the rate.</summary>
    private const double ShareMin = 0.1;

    public static IEnumerable<string> FindViolations(EnduranceHistory history)
    {
        if (!history[Observed.Rejected].Any())
        {
            yield return "no team reached its quota";
        }

        foreach (Observation quota in history[Observed.StorageQuota].Concat(history[Observed.RateQuota]))
        {
            double allowed = quota.Number * (quota.Kind == Observed.RateQuota ? (history.EndedMs - quota.Ms) / 1000.0 : 1);
            long admitted = history.Of(Observed.Admitted, quota).Sum(each => each.Number);
            if (admitted / allowed is < ShareMin or > ShareMax)
            {
                yield return $"{quota.Client} published {admitted:N0} bytes; its quota allows {allowed:N0}";
            }
        }
    }
}
