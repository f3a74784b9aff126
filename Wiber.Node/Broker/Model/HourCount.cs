namespace Wiber.Node.Broker.Model;

/// <summary>The jobs of a topic that were done or died in an hour. Hours count from 1970, by the timestamps of entries.</summary>
internal readonly record struct HourCount(int Topic, long Hour, long Done, long Dead);
