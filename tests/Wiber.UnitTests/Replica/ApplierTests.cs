using System.Runtime.CompilerServices;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Replica;

public sealed class ApplierTests
{
    [Fact]
    public async Task An_applied_job_is_no_longer_referenced()
    {
        var node = new ArchivingNode();
        await using var applier = new Applier(node.Broker, node.Log, _ => { }, _ => { });

        WeakReference job = ApplyInline(applier);
        GC.Collect();

        Assert.Equal(1ul, applier.AppliedIndex.Value);
        Assert.False(job.IsAlive);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference ApplyInline(Applier applier)
    {
        LogEntry entry = new Broker.TestLog().AppendTopic("t");
        var job = new ApplyJob(entry.Index, entry.Index, [entry], []);
        applier.Enqueue(job);
        applier.RunQueued(mayInline: true);
        return new WeakReference(job);
    }
}
