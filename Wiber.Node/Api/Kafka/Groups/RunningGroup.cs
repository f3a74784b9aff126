using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>The rules of a group for many who ask at once. What comes of it goes into the log, one command after the other.</summary>
internal sealed class RunningGroup(CoordinatedGroup rules)
{
    private readonly Lock _gate = new();
    private Task _writing = Task.CompletedTask;
    private bool _isWriting;
    private bool _isOver;

    /// <summary>Whether members wait for each other.</summary>
    public bool IsWaiting
    {
        get
        {
            lock (_gate)
            {
                return rules.Phase is CoordinatedPhase.PreparingRebalance or CoordinatedPhase.CompletingRebalance;
            }
        }
    }

    /// <summary>Bytes that members make the leader keep.</summary>
    public long DataBytes
    {
        get
        {
            lock (_gate)
            {
                return rules.DataBytes;
            }
        }
    }

    /// <summary>False if this group is over; then another one may have taken its place.</summary>
    public bool TryAsk<T>(Func<CoordinatedGroup, long, T> ask, long nowMs, [MaybeNullWhen(false)] out T answer)
    {
        lock (_gate)
        {
            answer = _isOver ? default : ask(rules, nowMs);
            return !_isOver;
        }
    }

    /// <summary>Time has passed.</summary>
    /// <returns>Whether the group is over, because nobody has to do with it any more.</returns>
    public bool Tick(long nowMs, bool isForgiving)
    {
        lock (_gate)
        {
            if (isForgiving)
            {
                rules.Forgive(nowMs);
            }

            rules.Tick(nowMs);
            _isOver |= !_isWriting && rules.IsIdle;
            return _isOver;
        }
    }

    /// <summary>This node no longer answers for the group.</summary>
    public void Close(KafkaError error)
    {
        lock (_gate)
        {
            _isOver = true;
            rules.Close(error);
        }
    }

    /// <summary>Brings into the log what it does not know. If that is under way, this is part of it.</summary>
    /// <param name="write">Proposes a command; gives nothing if it is not applied, or that is not known.</param>
    /// <param name="now">The time in milliseconds.</param>
    public Task WriteAsync(Func<GroupCommand, Task<GroupStatus?>> write, Func<long> now)
    {
        lock (_gate)
        {
            if (!_isWriting && !_isOver && rules.FindWrite() is { } command)
            {
                _isWriting = true;
                _writing = Task.Run(() => WriteAllAsync(command, write, now));
            }

            return _isWriting ? _writing : Task.CompletedTask;
        }
    }

    private async Task WriteAllAsync(GroupCommand first, Func<GroupCommand, Task<GroupStatus?>> write, Func<long> now)
    {
        GroupCommand? next = first;
        while (next is not null)
        {
            GroupStatus? status = await write(next);
            lock (_gate)
            {
                rules.NoteWritten(next, status, now());

                // What failed is tried again when time has passed.
                next = _isOver || status is null ? null : rules.FindWrite();
                _isWriting = next is not null;
            }
        }
    }
}
