using System.Collections;
using System.Runtime.CompilerServices;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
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

    [Theory]
    [InlineData("plain", true)]
    [InlineData("id", false)]
    [InlineData("compacted", false)]
    [InlineData("command", false)]
    [InlineData("end of a stored block", false)]
    public async Task Only_a_job_that_reads_no_state_store_runs_on_the_committing_thread(string kind, bool isInline)
    {
        var (node, log) = (new ArchivingNode(), new TestLog());
        log.AppendCommand(new RaiseVersion(ClusterVersion.JobRows, LogIndex.Zero));
        log.AppendTopic("t", TopicConfig.Default with { Compaction = kind == "compacted" ? CompactionConfig.Default : null });
        int earlier = kind == "end of a stored block" ? BrokerLimits.OffsetsPerBlock - 1 : 1;
        log.AppendMessages("t", [.. Enumerable.Repeat(new TestMessage("text", Key: "key"), earlier)]);
        node.Follow(log);
        node.Broker.Checkpoint(node.Store);
        LogEntry entry = kind == "command"
            ? log.AppendTopic("other")
            : log.AppendMessages("t", new TestMessage("text", Id: kind == "id" ? "1" : null, Key: "key"));
        await using var applier = new Applier(node.Broker, node.Log, _ => { }, _ => { });
        var entries = new ThreadNotingList(entry);

        applier.Enqueue(new ApplyJob(entry.Index, entry.Index, entries, []));
        int caller = Environment.CurrentManagedThreadId;
        applier.RunQueued(mayInline: true);
        Assert.True(SpinWait.SpinUntil(() => applier.AppliedIndex == entry.Index, TimeSpan.FromMinutes(1)));

        Assert.Equal(isInline, entries.LastThread == caller);
    }

    [Fact]
    public async Task The_committing_thread_does_not_wait_for_a_reader_of_the_state_store()
    {
        var node = new ArchivingNode();
        LogEntry entry = new TestLog().AppendNoOp();
        await using var applier = new Applier(node.Broker, node.Log, _ => { }, _ => { });
        applier.Enqueue(new ApplyJob(entry.Index, entry.Index, [entry], []));
        var committing = new Thread(() => applier.RunQueued(mayInline: true));

        bool hasReturned = node.Broker.UseTemporaryCopy(
            _ =>
            {
                committing.Start();
                return committing.Join(TimeSpan.FromMinutes(1));
            },
            default);

        Assert.True(hasReturned);
        Assert.True(SpinWait.SpinUntil(() => applier.AppliedIndex == entry.Index, TimeSpan.FromMinutes(1)));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference ApplyInline(Applier applier)
    {
        LogEntry entry = new TestLog().AppendNoOp();
        var job = new ApplyJob(entry.Index, entry.Index, [entry], []);
        applier.Enqueue(job);
        applier.RunQueued(mayInline: true);
        return new WeakReference(job);
    }

    /// <summary>The thread that enumerates the entries last is the one that applies them.</summary>
    private sealed class ThreadNotingList(LogEntry entry) : IReadOnlyList<LogEntry>
    {
        public int LastThread { get; private set; }

        public int Count => 1;

        public LogEntry this[int index] => entry;

        public IEnumerator<LogEntry> GetEnumerator()
        {
            LastThread = Environment.CurrentManagedThreadId;
            yield return entry;
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
