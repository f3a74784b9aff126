using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

/// <summary>The state that all partitions share while an entry is applied. For the applying thread.</summary>
internal interface IPartitionContext
{
    public TopicTable Topics { get; }

    public KeyIndex Keys { get; }

    public RangeTally Ranges { get; }

    public BrokerChanges Changes { get; }

    public long LogBytes { get; }

    public TimeRewinds Rewinds { get; }

    public bool Has(ClusterFeature feature);
}
