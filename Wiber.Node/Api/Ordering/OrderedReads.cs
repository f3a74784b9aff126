using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Ordering;

/// <summary>The ordered reads that are open on this node: what they hold is bounded, seen and forced from here.</summary>
/// <param name="horizon">Up to which time the log can be read.</param>
/// <param name="memory">Bytes that they hold back together.</param>
internal sealed class OrderedReads(LogHorizon horizon, ResourceLimit memory)
{
    /// <summary>Ordered reads open at once.</summary>
    public const int ReadersMax = 1_000;

    private readonly Lock _gate = new();
    private readonly HashSet<OrderedFeed> _open = [];
    private ReorderStatus _closed = new();
    private ReorderStatus _forgotten = new();

    public LogHorizon Horizon => horizon;

    /// <summary>All open reads together, and what the closed ones did.</summary>
    public ReorderStatus Status
    {
        get
        {
            lock (_gate)
            {
                ReorderStatus status = _open.Aggregate(_closed, (sum, each) => sum + each.Status);
                return status with
                {
                    Delivered = status.Delivered - _forgotten.Delivered,
                    Reordered = status.Reordered - _forgotten.Reordered,
                    Late = status.Late - _forgotten.Late,
                };
            }
        }
    }

    /// <summary>Lists what is held, in the order in which it will go out.</summary>
    /// <param name="caller">Only the topics that it may read are listed.</param>
    /// <param name="countMax">At most so many.</param>
    public IReadOnlyList<BufferedMessage> ListHeld(Caller caller, int countMax)
    {
        lock (_gate)
        {
            IEnumerable<OrderedFeed> readable = _open.Where(each => caller.May(ClientAction.ReadTopic, each.Topic));
            return [.. readable.SelectMany(each => each.ListHeld()).OrderBy(each => each.Key).Take(countMax)];
        }
    }

    /// <summary>Lets everything go out that is held: of a topic, or of all. Says what that is.</summary>
    public IReadOnlyList<BufferedMessage> Force(string? topic)
    {
        lock (_gate)
        {
            return [.. Of(topic).SelectMany(each => each.Force()).OrderBy(each => each.Key)];
        }
    }

    /// <summary>Counts anew from here on.</summary>
    public void ResetCounts()
    {
        lock (_gate)
        {
            _forgotten = _open.Aggregate(_closed, (sum, each) => sum + each.Status);
        }
    }

    /// <exception cref="ProblemException">As many are open as may be.</exception>
    public void Open(OrderedFeed feed)
    {
        lock (_gate)
        {
            if (_open.Count == ReadersMax)
            {
                throw new ProblemException(Problem.Overloaded() with
                {
                    Detail =
                        $"this node has reached its limit of {ReadersMax} concurrent reads with order=timestamp; retry later, "
                        + "or use another node",
                });
            }

            _open.Add(feed);
        }
    }

    public void Close(OrderedFeed feed)
    {
        lock (_gate)
        {
            if (_open.Remove(feed))
            {
                ReorderStatus status = feed.Status;
                _closed += new ReorderStatus { Delivered = status.Delivered, Reordered = status.Reordered, Late = status.Late };
                memory.Return(status.HeldBytes);
            }
        }
    }

    /// <summary>Takes memory for a message that is to be held.</summary>
    /// <exception cref="ProblemException">The ordered reads of this node hold as much as they may.</exception>
    public void Take(int bytes)
    {
        if (!memory.TryTake(bytes))
        {
            throw new ProblemException(Problem.Overloaded() with
            {
                Detail =
                    "this node has reached its memory limit for sorting messages (reads with order=timestamp); retry later, "
                    + "or resume at another node",
            });
        }
    }

    public void Return(long bytes) => memory.Return(bytes);

    private IEnumerable<OrderedFeed> Of(string? topic) => _open.Where(each => topic is null || each.Topic == topic);
}

/// <summary>
/// Up to which time everything that the log got can be read on this node. What it says must be asked before the log is read: what
/// is read to its end after that lacks nothing up to then.
/// <para>
/// The entries say it themselves: none that comes has an earlier time than the last one applied. While none come, the
/// synchronized clock says it: on a node that has applied all it has, of the present leader's term, what was appended longer
/// ago than an election takes has either come or goes with its leader. So a message that goes out by the clock goes out as it
/// would by the next entry, unless an entry takes longer than that to reach a node which hears its leader all the time.
/// </para>
/// </summary>
/// <param name="loop">Knows whether there is a leader, and what the log has.</param>
/// <param name="broker">Knows what is applied.</param>
/// <param name="electionTimeoutMsMax">How long an election takes at most.</param>
/// <param name="clocks">Knows the current timestamp and its error bound.</param>
internal sealed class LogHorizon(ReplicaLoop loop, MessageBroker broker, int electionTimeoutMsMax, ClockSynchronizer clocks)
{
    private const long UsPerMs = 1_000;

    private volatile Applied? _latest;

    /// <summary>The current timestamp, microseconds since 1970.</summary>
    public long NowUs => clocks.Timestamp.Us;

    /// <summary>Microseconds since 1970; nothing if that is not known.</summary>
    public long? Find()
    {
        ReplicaStatus status = loop.Status;
        LogIndex appliedIndex = broker.AppliedIndex;
        LogRecordHeader? applied = FindApplied(appliedIndex);

        // Where a snapshot took the entry's place there is only its index to go by.
        bool isOfThisTerm = applied is not { } entry || entry.Term == status.Term;
        if (status.Leader is null || !isOfThisTerm || status.LastIndex != appliedIndex)
        {
            return applied?.TimestampUs;
        }

        long graceUs = (electionTimeoutMsMax * UsPerMs) + (clocks.Clock.Read().BoundUs ?? 0);
        return Math.Max(applied?.TimestampUs ?? long.MinValue, NowUs - graceUs);
    }

    private LogRecordHeader? FindApplied(LogIndex index)
    {
        Applied? latest = _latest;
        if (latest?.Index != index)
        {
            latest = new Applied(index, broker.FindEntry(index));
            _latest = latest;
        }

        return latest.Header;
    }

    private sealed record Applied(LogIndex Index, LogRecordHeader? Header);
}
