using Wiber.Client.Faults;
using Wiber.Node.Replica;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>
/// Fires faults and holds their points. Requests pass a point one at a time, in the order of their arrival, so that a count is exact
/// and a held point stops all of them.
/// </summary>
internal sealed class FaultPoints(FaultTable table, ReplicaLoop loop, CancellationToken stopping)
{
    public static readonly TimeSpan HoldPoll = TimeSpan.FromMilliseconds(5);

    private readonly Dictionary<(FaultPoint, string), Task> _lastTurns = [];
    private volatile int _turnCount;

    /// <summary>The one check of a request while there are no faults. Requests in turn must not be overtaken after a clearing.</summary>
    public bool IsArmed => table.IsArmed || _turnCount > 0;

    /// <summary>Waits for the earlier requests at a point, and for the end of its hold. Dispose the turn to let the next one pass.</summary>
    public async Task<Turn> EnterAsync(FaultPoint point, string topic, string? group)
    {
        (FaultPoint, string) key = (point, $"{topic}/{group}");
        var turn = new Turn(this, key);
        Task previous;
        lock (_lastTurns)
        {
            previous = _lastTurns.GetValueOrDefault(key) ?? Task.CompletedTask;
            _lastTurns[key] = turn.Ended;
            _turnCount = _lastTurns.Count;
        }

        await previous;
        await HoldAsync(point, topic, group);
        return turn;
    }

    /// <summary>Completes when no fault holds the point. A fault that fired on another node counts too.</summary>
    public async Task HoldAsync(FaultPoint point, string topic, string? group)
    {
        while (!stopping.IsCancellationRequested && table.At(point, topic, group).Any(rule => rule.IsHeld(table.NowUs)))
        {
            await Task.Delay(HoldPoll, CancellationToken.None);
        }
    }

    public void Fire(FaultRule rule, (int Partition, long Offset)? message) => table.Update(
        rule with { Hit = new FaultHit(table.NowUs, loop.Status.Leader?.Value, message?.Partition, message?.Offset) });

    /// <summary>Fires a rule at the message of some ranges that reaches its position.</summary>
    /// <param name="rule">The rule.</param>
    /// <param name="ranges">At least one range.</param>
    /// <param name="before">The count before the first range.</param>
    public void Fire(FaultRule rule, IReadOnlyList<FaultEvent> ranges, long before)
    {
        long index = Math.Max(0, rule.Position - before - 1);
        int range = 0;
        while (range + 1 < ranges.Count && index >= ranges[range].Count)
        {
            index -= ranges[range++].Count;
        }

        Fire(rule, (ranges[range].Partition, ranges[range].Offset + Math.Min(index, ranges[range].Count - 1)));
    }

    /// <summary>A request's place at a point. It can be disposed twice.</summary>
    internal sealed class Turn(FaultPoints points, (FaultPoint, string) key) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ended => _ended.Task;

        public void Dispose()
        {
            lock (points._lastTurns)
            {
                if (points._lastTurns.GetValueOrDefault(key) == Ended)
                {
                    points._lastTurns.Remove(key);
                    points._turnCount = points._lastTurns.Count;
                }
            }

            _ended.TrySetResult();
        }
    }
}
