namespace Wiber.Protocol.Api.Groups;

/// <summary>
/// Counts jobs by cause in bounded memory. If there are too many causes, the first pass finds the largest ones (Misra-Gries), and a
/// second pass counts them exactly. No cause with more than one in <see cref="CausesMax"/> jobs is missed.
/// </summary>
internal sealed class CauseCounter
{
    public const int CausesMax = 10_000;

    private readonly Dictionary<(string Queue, string Id), JobCause> _causes = [];
    private Dictionary<(string Queue, string Id), long> _weights = [];
    private bool _hasOmitted;
    private bool _isSecondPass;

    public int CauseCount => _causes.Count;

    public long JobCount { get; private set; }

    public void Add(JobCause cause)
    {
        (string, string) key = (cause.Queue, cause.Id);
        JobCount += cause.Count;
        if (_causes.TryGetValue(key, out JobCause? known) || _causes.Count < CausesMax || (_isSecondPass && _weights.ContainsKey(key)))
        {
            _causes[key] = known?.Add(cause) ?? cause;
        }
        else
        {
            _hasOmitted = true;
        }

        if (!_isSecondPass)
        {
            _weights[key] = _weights.GetValueOrDefault(key) + cause.Count;
            if (_weights.Count > 2 * CausesMax)
            {
                long cutoff = _weights.Values.OrderDescending().ElementAt(CausesMax);
                _weights = _weights.Where(each => each.Value > cutoff).ToDictionary(each => each.Key, each => each.Value - cutoff);
            }
        }
    }

    /// <summary>Ends a pass, and returns whether the caller must add all jobs again.</summary>
    public bool TryBeginSecondPass()
    {
        if (!_hasOmitted || _isSecondPass)
        {
            return false;
        }

        (_isSecondPass, JobCount) = (true, 0);
        _causes.Clear();
        return true;
    }

    /// <summary>Returns the largest causes first. The order of equal ones does not depend on how they were read.</summary>
    public JobCause[] List(int count = CausesMax) =>
    [
        .. _causes.Values.OrderByDescending(cause => cause.Count).ThenByDescending(cause => cause.AsOf)
            .ThenBy(cause => (cause.Queue, cause.Id)).Take(count),
    ];
}
