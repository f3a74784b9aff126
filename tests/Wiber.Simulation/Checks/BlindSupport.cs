using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks;

/// <summary>The terms in which a reverted node has supported a leader that it would have rejected without the revert.</summary>
internal sealed class BlindSupport(Func<long> nowUs)
{
    private readonly Dictionary<NodeId, (LogEnd End, Term Term)> _beforeRevert = [];
    private readonly Dictionary<(Term Term, NodeId Leader), string> _causes = [];
    private readonly HashSet<(Term Term, NodeId Leader)> _leaders = [];

    /// <summary>The time of the last blind vote; null if there was none.</summary>
    public long? VotedUs { get; private set; }

    /// <summary>Describes the blind support for a term's leader; null if it had none.</summary>
    public string? Find(Term term) =>
        _causes.FirstOrDefault(cause => cause.Key.Term == term && _leaders.Contains(cause.Key)).Value;

    public void Led(Term term, NodeId leader) => _leaders.Add((term, leader));

    public void Reverted(NodeId node, LogEnd end, Term term)
    {
        Term[] terms = [term, _beforeRevert.GetValueOrDefault(node).Term];
        _beforeRevert[node] = (end, terms.Max());
    }

    public void Voted(NodeId node, Term term, NodeId candidate, LogEnd end)
    {
        if (_beforeRevert.TryGetValue(node, out (LogEnd End, Term Term) before) && (end < before.End || term <= before.Term))
        {
            VotedUs = nowUs();
            _causes[(term, candidate)] = $"{node} voted in term {term} for {candidate}, whose log ended at {end.Index} of term {end.Term}, "
                + $"but had reached entry {before.End.Index} of term {before.End.Term}, and term {before.Term}, before its revert";
        }
    }

    public void Acknowledged(NodeId node, Term term, NodeId leader)
    {
        if (_beforeRevert.GetValueOrDefault(node).Term is var before && term < before)
        {
            _causes.TryAdd((term, leader), $"{node} followed the leader of term {term}, but had reached term {before} before its revert");
        }
    }
}
