namespace Wiber.Testing.Requests;

/// <summary>The outcomes and failures of a <see cref="RequestRun"/>. Thread-safe.</summary>
public sealed class RequestReport
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Api, string Detail), long> _outcomes = [];
    private readonly HashSet<string> _succeeded = [];
    private readonly Dictionary<string, string> _failures = [];

    /// <summary>All requests, including those that set up an episode.</summary>
    public long Requests { get; private set; }

    /// <summary>Requests whose fields could have odd values.</summary>
    public long OddRequests { get; private set; }

    /// <summary>Those of <see cref="OddRequests"/> that succeeded.</summary>
    public long OddSuccesses { get; private set; }

    /// <summary>HTTP operations and versions of Kafka APIs that succeeded at least once.</summary>
    public int SuccessfulOperations => Locked(() => _succeeded.Count);

    /// <summary>The first failure of each kind. Empty if the cluster behaved correctly.</summary>
    public IReadOnlyList<string> Failures => Locked(() => _failures.Values.ToArray());

    /// <summary>One line for each API, with the number of each outcome.</summary>
    public IReadOnlyList<string> Outcomes => Locked(() => _outcomes
        .OrderByDescending(outcome => outcome.Value)
        .GroupBy(outcome => outcome.Key.Api, outcome => $"{outcome.Key.Detail}: {outcome.Value}")
        .Select(api => $"{api.Key,-24} {string.Join(", ", api)}")
        .Order(StringComparer.Ordinal)
        .ToArray());

    internal bool HasSucceeded(Operation operation) => Locked(() => _succeeded.Contains(operation.Name));

    internal void Add(Operation operation, Outcome outcome, bool isMinimal)
    {
        lock (_gate)
        {
            (string, string) key = (operation.Api, outcome.Detail);
            _outcomes[key] = _outcomes.GetValueOrDefault(key) + 1;
            Requests++;
            OddRequests += isMinimal ? 0 : 1;
            if (outcome.IsSuccess)
            {
                OddSuccesses += isMinimal ? 0 : 1;
                _succeeded.Add(operation.Name);
            }
        }
    }

    internal void AddFailure(string kind, string evidence)
    {
        lock (_gate)
        {
            _failures.TryAdd(kind, $"{kind}\n  {evidence}");
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }
}
