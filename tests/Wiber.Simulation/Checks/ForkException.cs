using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks;

/// <summary>Two different entries have the same index, and Raft may replace neither. No other failed check can be excused.</summary>
internal sealed class ForkException(string message, LogLink first, LogLink second, Term[] terms)
    : SimulationException($"{message}: {first} conflicts with {second}")
{
    /// <summary>The entry that was committed, or written first.</summary>
    public LogEnd First => LogEnd.Of(first);

    /// <summary>The terms whose leaders wrote or committed one of the entries, or were elected with it.</summary>
    public IEnumerable<Term> Terms => [.. terms, second.Term, first.Term];
}
