using Wiber.Testing.Linearizability;

namespace Wiber.Testing.Histories;

/// <summary>One key of a compacted topic as a compare-and-set register, whose state is its last stored publish.</summary>
/// <param name="initialOffset">The key's offset before the history, or -1 if it had no value.</param>
public sealed class KeySpecification(long initialOffset) : ISequentialSpecification<KeyOperation, KeyOperation>
{
    /// <inheritdoc/>
    public KeyOperation Initial { get; } = new(0, 0, null, initialOffset);

    /// <inheritdoc/>
    public bool TryStep(KeyOperation state, KeyOperation operation, out KeyOperation next)
    {
        next = operation is { ExpectedOffset: not null, Offset: not null } ? operation : state;
        return operation switch
        {
            { ExpectedOffset: null } => operation.Offset == state.Offset,
            { Offset: null } => operation.ExpectedOffset != state.Offset,
            _ => operation.ExpectedOffset == state.Offset && operation.Offset > state.Offset,
        };
    }
}

/// <summary>A read of a key's current value, or a conditional publish.</summary>
/// <param name="Invoked">The start of the first attempt.</param>
/// <param name="Completed">The time of the result.</param>
/// <param name="ExpectedOffset">The condition of a publish, or null for a read.</param>
/// <param name="Offset">The offset that was read or stored, -1 if a read found no value, or null for a conflict.</param>
public sealed record KeyOperation(long Invoked, long Completed, long? ExpectedOffset, long? Offset) : ITimedOperation;
