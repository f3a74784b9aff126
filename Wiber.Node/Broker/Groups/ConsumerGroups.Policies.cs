using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

// Declared queues.
internal sealed partial class ConsumerGroups
{
    private const int DeletionsMax = 1_000;

    /// <summary>The declared queues that were deleted since this node started; not replicated.</summary>
    private readonly Queue<(string Queue, LogIndex Index)> _deletions = new();

    /// <summary>Null unless the group is a declared queue.</summary>
    public StoredPolicy? FindPolicy(string group) => Read(_ => _table.Find(group)?.Queue?.Policy);

    /// <summary>In no particular order.</summary>
    public (string Queue, string Topic)[] ListDeclared() =>
        Read(_ => _table.Queues.Where(each => each.Queue!.Policy is not null).Select(each => (each.Name, each.Queue!.Policy!.Topic)).ToArray());

    /// <summary>Why a declaration would be rejected, or null. For the applying thread.</summary>
    public GroupStatus? FindRefusal(DeclareQueue command, LogIndex at) =>
        Read(_ => new MembershipApplier(new GroupStep(_table, _topics, at, new GroupChanges(), timestampUs: 0)).FindRefusal(command));

    public void NoteQueueDeletion(string queue, LogIndex at)
    {
        lock (_gate)
        {
            _deletions.Enqueue((queue, at));
            if (_deletions.Count > DeletionsMax)
            {
                _deletions.Dequeue();
            }
        }
    }

    /// <summary>Whether a declared queue is known to have been deleted after an entry, and is not declared again.</summary>
    public bool IsQueueDeleted(string queue, LogIndex after) =>
        FindPolicy(queue) is null && Read(_ => _deletions.Any(each => each.Queue == queue && each.Index > after));
}
