using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    private const int UnappliedReadBytesMax = 4 * 1024 * 1024;

    /// <summary>The tokens as of the last entry applied.</summary>
    public TokenState Tokens => _state.Tokens;

    /// <summary>
    /// Reads the commands in the log that are not applied yet. After a start these include committed ones, which the node cannot
    /// tell from the others until it has a leader.
    /// </summary>
    public IEnumerable<(LogIndex Index, BrokerCommand Command)> ReadUnappliedCommands(LogIndex last)
    {
        LogIndex from = LogIndex.Max(AppliedIndex, _log.PreviousIndex).Next;
        while (from <= last && _log.Read(from, last, UnappliedReadBytesMax) is { Count: > 0 } entries)
        {
            foreach (LogEntry entry in entries)
            {
                if (entry.Kind == EntryKind.Command && BrokerCommand.TryDecode(entry.Body.Span, out BrokerCommand? command))
                {
                    yield return (entry.Index, command);
                }
            }

            from = entries[^1].Index.Next;
        }
    }
}
