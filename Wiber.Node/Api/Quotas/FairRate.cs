namespace Wiber.Node.Api.Quotas;

/// <summary>
/// Divides a rate between producers by processor sharing. An admitted batch becomes a debt of its producer, so a batch of any size
/// passes. The rate pays off all debts in equal parts, and a producer waits only for its own. It has no clock, and is not thread-safe.
/// </summary>
internal sealed class FairRate(long startMs)
{
    /// <summary>Longer than the shortest Retry-After, so that a client that waits loses none of its rate.</summary>
    public const int BurstMs = 2_000;

    /// <summary>A step visits every account.</summary>
    private const int StepMs = 50;

    private const int IdleMs = 10_000;

    /// <summary>Further producers share one account.</summary>
    private const int AccountsMax = 4_096;

    /// <summary>Other tickets delay a batch by at most this multiple of its own wait, which is brief if it is small.</summary>
    private const double QueueFactor = 4;

    private readonly Dictionary<RateKey, Account> _accounts = [];
    private long _steppedMs = startMs;
    private double _bytesPerMs;
    private double _debt;
    private double _busyCount = 1;
    private double _nextEntryMs = startMs;

    private bool IsWithinBurst => _debt <= BurstMs * _bytesPerMs;

    /// <summary>Pays off debts until now. The other methods rely on it.</summary>
    public void Advance(long bytesPerSecond, long nowMs)
    {
        _bytesPerMs = bytesPerSecond / 1_000.0;
        if (nowMs - _steppedMs < StepMs)
        {
            return;
        }

        Account[] debtors = [.. _accounts.Values.Where(each => each.Debt > 0).OrderBy(each => each.Debt)];
        double budget = (nowMs - _steppedMs) * _bytesPerMs;
        for (int i = 0; i < debtors.Length; i++)
        {
            double paid = Math.Min(debtors[i].Debt, budget / (debtors.Length - i));
            debtors[i].Debt -= paid;
            debtors[i].UsedMs = Math.Max(debtors[i].UsedMs, nowMs);
            budget -= paid;
        }

        // A debt that is gone in a moment must not lengthen the waits that are announced to the others.
        double busyDebt = BurstMs / 2.0 * _bytesPerMs / Math.Max(1, debtors.Length);
        _busyCount = Math.Max(1, debtors.Sum(each => Math.Min(1, each.Debt / busyDebt)));
        (_debt, _steppedMs) = (debtors.Sum(each => each.Debt), nowMs);
        _nextEntryMs = IsWithinBurst ? nowMs : _nextEntryMs;
        foreach ((RateKey key, Account account) in _accounts)
        {
            account.IsEntering = false;
            if (nowMs - account.UsedMs > IdleMs)
            {
                _accounts.Remove(key);
            }
        }
    }

    /// <summary>Returns how long a producer must wait before it asks again, or 0 if its batch is admitted.</summary>
    public int FindDelayMs(RateKey key, long bytes, long nowMs)
    {
        if (IsWithinBurst)
        {
            return 0;
        }

        Account account = Open(key, nowMs);
        int delayMs = ToDelayMs(Math.Min(FindPayoffMs(account), account.PromisedMs) - nowMs);
        return delayMs > 0 || bytes <= account.ChargedBytes ? delayMs : ToDelayMs(FindEntryMs(key, account, bytes, nowMs) - nowMs);
    }

    public void Charge(RateKey key, long bytes, long nowMs)
    {
        Account account = Open(key, nowMs);
        account.IsEntering |= account.TicketMs is not null;
        _nextEntryMs = account.IsEntering ? Math.Max(_nextEntryMs, nowMs) + (bytes / _bytesPerMs) : _nextEntryMs;
        (account.TicketMs, account.PromisedMs) = (null, long.MaxValue);
        account.ChargedBytes += bytes;
        account.Debt += bytes;
        _debt += bytes;
    }

    /// <summary>Fixes the longest wait for a producer's debt. What remains after it lengthens the next wait.</summary>
    public int Promise(RateKey key, long nowMs)
    {
        Account account = Open(key, nowMs);
        int delayMs = IsWithinBurst ? 0 : ToDelayMs(FindPayoffMs(account) - nowMs);
        account.PromisedMs = nowMs + delayMs;
        return delayMs;
    }

    private static int ToDelayMs(double ms) => (int)Math.Clamp(Math.Ceiling(ms), 0, int.MaxValue);

    private double FindPayoffMs(Account account) => _steppedMs + (account.Debt * _busyCount / _bytesPerMs) - BurstMs;

    /// <summary>
    /// Short-lived producers never wait for their debts. A batch that exceeds all that its producer has sent therefore waits first,
    /// for the part of the other debts that would be paid off alongside it. That is brief for a small batch. The ticket keeps a large
    /// one from starving, and the holders of tickets queue to enter at the rate.
    /// </summary>
    private double FindEntryMs(RateKey key, Account account, long bytes, long nowMs)
    {
        int waitMs = ToDelayMs((_accounts.Values.Sum(each => Math.Min(each.Debt, bytes)) / _bytesPerMs) - key.EntryCreditMs);
        if (waitMs == 0)
        {
            return nowMs;
        }

        account.TicketMs ??= nowMs + waitMs;
        double overBurstMs = (_debt / _bytesPerMs) - BurstMs;
        double turnMs = Math.Clamp(_nextEntryMs, account.TicketMs.Value, account.TicketMs.Value + (QueueFactor * waitMs));
        double entryMs = Math.Min(nowMs + Math.Min(waitMs, overBurstMs), turnMs);
        account.UsedMs = Math.Max(nowMs, (long)entryMs);
        return entryMs;
    }

    private Account Open(RateKey key, long nowMs)
    {
        key = _accounts.Count < AccountsMax || _accounts.ContainsKey(key) ? key : default;
        return _accounts.TryGetValue(key, out Account? account) ? account : _accounts[key] = new Account { UsedMs = nowMs };
    }

    private sealed class Account
    {
        public double Debt { get; set; }

        public long ChargedBytes { get; set; }

        public long UsedMs { get; set; }

        public long PromisedMs { get; set; } = long.MaxValue;

        public long? TicketMs { get; set; }

        /// <summary>Whether it has used its ticket in this step. A request is charged in several parts.</summary>
        public bool IsEntering { get; set; }
    }
}

/// <summary>Identifies one producer of a token.</summary>
/// <param name="Origin">A Kafka client's host and name, the address of a client without a producer id, or null.</param>
/// <param name="Id">The producer id, or the number of a connection among those of its origin.</param>
/// <param name="IsKafka">Whether the producer waits in its connection instead of retrying.</param>
internal readonly record struct RateKey(object? Origin, ulong Id, bool IsKafka = false)
{
    /// <summary>The part of the wait before a first batch that is waived. Kafka cannot announce that wait.</summary>
    public int EntryCreditMs => IsKafka ? 30_000 : 500;
}
