using System.Text.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Ordering;

/// <summary>
/// Gives the messages of a topic in the order of their corrected times, as <see cref="ReorderBuffer{T}"/> does it, and can go on
/// exactly where another such reader ended: what that one had read and not given out is read again and held again first.
/// <para>
/// One reader takes from it. Others see what it holds, and force it, meanwhile.
/// </para>
/// </summary>
internal sealed class OrderedFeed : IMessageFeed
{
    /// <summary>How long to wait where it is not known when something can go out.</summary>
    private const int PollMs = 25;

    private const long UsPerMs = 1_000;

    private readonly MessageBroker _broker;
    private readonly OrderedReads _reads;
    private readonly TopicRead _read;
    private readonly MessageSource _source;
    private readonly ReorderLimits _limits;
    private readonly Lock _gate = new();
    private readonly bool _isOfTopic;

    private readonly OrderedWindow _window;
    private int? _topicNumber;
    private bool _isTopicSeen;
    private IReadOnlyList<StoredMessage> _page = [];
    private int _nextOfPage;
    private TopicCursor? _pageEnd;
    private long? _horizonUs;
    private bool _isCaughtUp;
    private bool _isLate;
    private long _quietSince = Environment.TickCount64;
    private CancellationTokenSource? _waiting;

    /// <param name="broker">Where the messages are.</param>
    /// <param name="nodeLimits">What is held for readers counts there.</param>
    /// <param name="reads">Where it is listed until it is disposed of.</param>
    /// <param name="read">What to read.</param>
    /// <param name="limits">How much to hold.</param>
    /// <param name="start">Where to begin.</param>
    /// <exception cref="ProblemException">As many are open as may be.</exception>
    public OrderedFeed(
        MessageBroker broker,
        NodeLimits nodeLimits,
        OrderedReads reads,
        TopicRead read,
        ReorderLimits limits,
        OrderedStart start)
    {
        _broker = broker;
        _reads = reads;
        _read = read;
        _limits = limits;
        _window = new OrderedWindow(reads, limits, start);
        _topicNumber = start.Low.TopicNumber;
        _isOfTopic = _topicNumber is not null;
        _source = new MessageSource(broker, nodeLimits, read, start.Low.Copy());
        reads.Open(this);
    }

    public string Topic => _read.Topic;

    /// <summary>Whether everything that is in the topic was looked at.</summary>
    public bool IsCaughtUp => _isCaughtUp;

    /// <summary>Whether it still reads what another reader had read.</summary>
    public bool IsRestoring => _window.IsRestoring;

    /// <summary>Whether there was nothing in what it read last.</summary>
    public bool IsPageEmpty { get; private set; }

    public ReorderStatus Status
    {
        get
        {
            lock (_gate)
            {
                return _window.Describe(_reads.Horizon.NowUs);
            }
        }
    }

    /// <summary>Where another reader goes on behind what was taken.</summary>
    public OrderedCursor Cursor
    {
        get
        {
            lock (_gate)
            {
                return FindCursor();
            }
        }
    }

    public void RequirePartition() => _source.RequirePartition();

    public IEnumerable<StoredMessage> Take()
    {
        for (int count = 0; count < ApiLimits.StreamMessagesMax && TryTake() is { } message; count++)
        {
            yield return message.Message;
        }
    }

    /// <summary>
    /// The next message that can go out. Nothing if there is none now, or if there was nothing in what it looked at: then
    /// <see cref="IsCaughtUp"/> is false.
    /// </summary>
    /// <exception cref="ProblemException">There is no such partition, or too much is held.</exception>
    public OrderedMessage? TryTake()
    {
        if (TryTakeHere() is { } message)
        {
            return Given(message);
        }

        ReadPage();
        return TryTakeHere() is { } next ? Given(next) : null;
    }

    public string Resume(StoredMessage message) => Cursor.ToString();

    public void WriteJson(Utf8JsonWriter json, StoredMessage message) =>
        MessageJsonWriter.Write(json, _read.Topic, message, _isLate);

    public async Task<bool> WaitAsync(int timeoutMs, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!_isCaughtUp)
        {
            // A long way through messages that do not match must not keep its thread from others.
            await Task.Yield();
        }
        else
        {
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            if (TryBeginWaiting(waiting))
            {
                long leftMs = Math.Clamp(timeoutMs - (Environment.TickCount64 - _quietSince), 0, timeoutMs);
                waiting.CancelAfter(TimeSpan.FromMilliseconds(Math.Min(leftMs, MeasureWaitMs())));
                try
                {
                    await _source.WaitAsync(waiting.Token, cancellationToken);
                }
                finally
                {
                    EndWaiting();
                }
            }
        }

        bool isInTime = Environment.TickCount64 - _quietSince < timeoutMs;
        _quietSince = isInTime ? _quietSince : Environment.TickCount64;
        return isInTime;
    }

    /// <summary>What is held, in the order in which it will go out.</summary>
    public IReadOnlyList<BufferedMessage> ListHeld()
    {
        lock (_gate)
        {
            return [.. _window.Held.Select(each => new BufferedMessage(Topic, each.Key, each.Item))];
        }
    }

    /// <summary>Lets everything go out that is held, and says what that is.</summary>
    public IReadOnlyList<BufferedMessage> Force()
    {
        lock (_gate)
        {
            _window.Force();
            _waiting?.CancelAfter(TimeSpan.Zero);
            return ListHeld();
        }
    }

    public void Dispose()
    {
        _reads.Close(this);
        _source.Dispose();
    }

    private OrderedMessage Given(OrderedMessage message)
    {
        _isLate = message.IsLate;
        _quietSince = Environment.TickCount64;
        return message;
    }

    /// <summary>The next message that can go out of what is held and of the page that was read.</summary>
    private OrderedMessage? TryTakeHere()
    {
        lock (_gate)
        {
            do
            {
                while (_window.TryTake(out StoredMessage? message, out bool isLate))
                {
                    // One that was deleted while it was held does not go out.
                    if (!_broker.IsDeleted(Topic, _topicNumber!.Value, message.Value.Partition, message.Value.Offset))
                    {
                        return new OrderedMessage(message.Value, isLate);
                    }
                }
            }
            while (TryFeed());

            return null;
        }
    }

    /// <summary>Gives the window the next message, or the time up to which there is none. False if there is neither.</summary>
    private bool TryFeed()
    {
        if (_nextOfPage < _page.Count)
        {
            _nextOfPage += _window.TryAdd(_page[_nextOfPage]) ? 1 : 0;
            return true;
        }

        if (_pageEnd is { } end)
        {
            _window.MoveTo(end, _isCaughtUp ? _horizonUs : null);
            _pageEnd = null;
            _page = [];
            _nextOfPage = 0;
            return true;
        }

        return false;
    }

    /// <summary>Reads on in the log; what was held of a topic that is gone is gone too.</summary>
    private void ReadPage()
    {
        _source.RequirePartition();
        long? horizonUs = _reads.Horizon.Find();
        TopicReadResult result = _source.Read();
        lock (_gate)
        {
            bool isFound = result.Status == ReadStatus.Found;
            if (isFound ? _topicNumber is { } known && known != result.Next.TopicNumber : _isTopicSeen)
            {
                Forget();
            }

            // A topic that was never here may still come: this node may be behind the one that was read before.
            _topicNumber = isFound ? result.Next.TopicNumber : _topicNumber;
            _isTopicSeen |= isFound;
            _page = result.Messages;
            _nextOfPage = 0;
            _pageEnd = _source.Next;
            IsPageEmpty = result.Messages.Count == 0;
            _isCaughtUp = result.IsComplete;
            _horizonUs = horizonUs;
        }
    }

    private void Forget()
    {
        _window.Clear();
        _topicNumber = null;
        _isTopicSeen = false;
    }

    private OrderedCursor FindCursor()
    {
        (TopicCursor low, TopicCursor next) = _window.FindPlaces();

        // As with any cursor, the topic does not vouch for a place that is yet to come.
        low.TopicNumber = _isOfTopic || _broker.HasReached(Topic, next) ? _topicNumber : null;
        return new OrderedCursor { WindowMs = _limits.WindowMs, Last = _window.Last, Low = low, Next = next };
    }

    /// <summary>False if something can go out already.</summary>
    private bool TryBeginWaiting(CancellationTokenSource waiting)
    {
        lock (_gate)
        {
            bool isToWait = !_window.HasDue;
            _waiting = isToWait ? waiting : null;
            return isToWait;
        }
    }

    private void EndWaiting()
    {
        lock (_gate)
        {
            _waiting = null;
        }
    }

    /// <summary>Until the time may have come for what is held.</summary>
    private long MeasureWaitMs()
    {
        lock (_gate)
        {
            return _window.NextDueUs is { } dueUs
                ? Math.Max(PollMs, (dueUs - _reads.Horizon.NowUs) / UsPerMs)
                : int.MaxValue;
        }
    }
}

/// <summary>A message that an ordered read holds back.</summary>
/// <param name="Topic">Its topic.</param>
/// <param name="Key">Where it belongs.</param>
/// <param name="Message">The message.</param>
internal readonly record struct BufferedMessage(string Topic, OrderKey Key, StoredMessage Message);
