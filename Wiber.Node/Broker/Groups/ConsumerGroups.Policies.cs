using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

// Declared queues.
internal sealed partial class ConsumerGroups
{
    /// <summary>Null unless the group is a declared queue.</summary>
    public StoredPolicy? FindPolicy(string group) => Read(_ => _table.Find(group)?.Queue?.Policy);

    /// <summary>In no particular order.</summary>
    public (string Queue, string Topic)[] ListDeclared() =>
        Read(_ => _table.Queues.Where(each => each.Queue!.Policy is not null).Select(each => (each.Name, each.Queue!.Policy!.Topic)).ToArray());
}
