using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>
/// Fails an entry that reads or writes more rows than its budget. It has a broker of its own that checkpoints after each entry, so
/// that the store sees all of that work.
/// </summary>
internal sealed class EntryBudget
{
    /// <summary>A job has a row, its indexes, and entries in each of its runs, and a change removes and adds them.</summary>
    private const int WritesPerJob = 40;

    private const int ReadsPerJob = 150;

    private readonly MemoryBrokerStore _store = new();
    private readonly MessageBroker _broker;
    private readonly JobBounds _bounds;

    public EntryBudget(TestLog log, JobBounds bounds) => (_broker, _bounds) = (new MessageBroker(_store, log, bounds), bounds);

    public void Check(LogEntry entry)
    {
        BrokerCommand? command = null;
        long named = entry.Kind == EntryKind.Command && BrokerCommand.TryDecode(entry.Body.Span, out command) ? CountNamed(command)
            : MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _) ? batch.Count
            : 0;
        long readsBefore = _store.JobRowReads;
        _broker.Apply(entry);
        long reads = _store.JobRowReads - readsBefore;
        BrokerDelta delta = _broker.TryFreeze()!;
        int writes = delta.JobRows.Entries.Count;
        _store.Write(delta);
        _broker.Written();

        long jobs = _bounds.RowsPerEntry + named;
        Assert.True(
            reads <= ReadsPerJob * jobs && writes <= WritesPerJob * jobs,
            $"entry {entry.Index} ({command?.GetType().Name}) reads {reads} and writes {writes} rows, with a budget of {jobs} jobs");
    }

    /// <summary>A worker that leaves returns whole leases, and the workers of a backup return all their jobs.</summary>
    private long CountNamed(BrokerCommand command) => command switch
    {
        ExchangeJobs exchange => exchange.Results.Sum(result => result.Count) + exchange.Failures.Count + exchange.Max
            + (exchange.Scan?.Ranges.Sum(range => range.To - range.From) ?? 0),
        SteerJobs steer => steer.JobCount,
        JoinGroup or LeaveGroup or RaiseVersion => _bounds.WorkingSet,
        _ => 0,
    };
}
