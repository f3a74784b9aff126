using System.Diagnostics.CodeAnalysis;
using Wiber.Client.Messages;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Puts what comes in the order of the log into the order of its keys, as far as that goes with bounded waiting and memory. An
/// item is held until the log's time is a window behind its arrival; then it goes out, and before it everything that belongs in
/// front of it. Where there is too much to hold, what belongs first goes out early. What comes when something behind it has gone
/// out already goes out at once and is marked late. Nothing is dropped.
/// <para>
/// Before an item is added, time is moved to its arrival with <see cref="Advance"/> and everything due is taken. So the order and
/// the marks follow from the items and their arrivals alone, however they are read: time that is moved in between, but not
/// beyond the next arrival, changes neither.
/// </para>
/// </summary>
/// <remarks>Pure; not thread-safe.</remarks>
internal sealed class ReorderBuffer<T>(ReorderLimits limits)
{
    private readonly SortedSet<Held<T>> _byKey = new(Held<T>.ByKey);
    private readonly SortedSet<Held<T>> _waiting = new(Held<T>.ByArrival);
    private Held<T>? _late;
    private OrderKey _due = OrderKey.Start;
    private ulong _latestOut;

    /// <summary>The greatest key that went out.</summary>
    public OrderKey Last { get; private set; } = OrderKey.Start;

    /// <summary>Items held.</summary>
    public int Count => _byKey.Count;

    /// <summary>Their bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Everything held, in the order of the keys.</summary>
    public IReadOnlyCollection<Held<T>> All => _byKey;

    /// <summary>Items that went out; late ones too.</summary>
    public long Delivered { get; private set; }

    /// <summary>Items that went out behind one which had come after them, and were not late.</summary>
    public long Reordered { get; private set; }

    /// <summary>Items that were late.</summary>
    public long Late { get; private set; }

    /// <summary>Whether <see cref="TryTake"/> has something to give.</summary>
    public bool HasDue => _late is not null || (_byKey.Min is { } first && (first.Key <= _due || IsFull));

    /// <summary>
    /// When the next item will have been held for its window, microseconds since 1970; nothing if none is held.
    /// </summary>
    public long? NextDueUs =>
        _byKey.Count == 0 ? null
        : _waiting.Min is { } first ? first.ArrivedUs + limits.WindowUs
        : long.MinValue;

    private bool IsFull => _byKey.Count > limits.CountMax || Bytes > limits.BytesMax;

    /// <summary>How many of the items held are due.</summary>
    public int CountDue() => _byKey.TakeWhile(each => each.Key <= _due).Count();

    /// <summary>Goes on behind a key that another read had come to. What has gone out is not added again.</summary>
    public void Resume(OrderKey last)
    {
        Invariant.Require(_byKey.Count == 0 && Delivered == 0);
        Last = last;
    }

    /// <summary>No arrival will be before this time any more, microseconds since 1970.</summary>
    public void Advance(long timeUs)
    {
        while (_waiting.Min is { } first && first.ArrivedUs <= timeUs - limits.WindowUs)
        {
            _waiting.Remove(first);
            _due = first.Key > _due ? first.Key : _due;
        }
    }

    /// <summary>Adds what comes next. Everything due must have been taken.</summary>
    public void Add(Held<T> item)
    {
        Invariant.Require(!HasDue);
        if (item.Key <= Last)
        {
            _late = item;
            return;
        }

        AddBack(item);
    }

    /// <summary>Adds what was held already when another read ended, before anything is taken or new.</summary>
    public void AddBack(Held<T> item)
    {
        bool isNew = _byKey.Add(item) && _waiting.Add(item);
        Invariant.Require(isNew);
        Bytes += item.Bytes;
    }

    /// <summary>Gives the next item that is due, if there is one.</summary>
    /// <param name="item">It.</param>
    /// <param name="isLate">Whether something that belongs behind it went out before.</param>
    public bool TryTake([NotNullWhen(true)] out Held<T>? item, out bool isLate)
    {
        isLate = _late is not null;
        item = _late;
        if (item is not null)
        {
            _late = null;
            Late++;
            Delivered++;
            return true;
        }

        if (!HasDue)
        {
            return false;
        }

        item = _byKey.Min!;
        _byKey.Remove(item);
        _waiting.Remove(item);
        Bytes -= item.Bytes;
        Last = item.Key;
        Delivered++;
        Reordered += item.Key.HybridTime < _latestOut ? 1 : 0;
        _latestOut = Math.Max(_latestOut, item.Key.HybridTime);
        return true;
    }

    /// <summary>Makes everything due that is held.</summary>
    public void Force()
    {
        if (_byKey.Max is { } last && last.Key > _due)
        {
            _due = last.Key;
        }
    }

    /// <summary>Forgets everything: what was read is gone, and something else begins.</summary>
    public void Clear()
    {
        _byKey.Clear();
        _waiting.Clear();
        _late = null;
        _due = OrderKey.Start;
        _latestOut = 0;
        Bytes = 0;
        Last = OrderKey.Start;
    }
}

/// <summary>Where a message belongs in an ordered read: by its corrected time, then by its hybrid time.</summary>
/// <param name="TimeUs">Microseconds since 1970.</param>
/// <param name="HybridTime">The message's hybrid logical clock, which no other message of the log has.</param>
internal readonly record struct OrderKey(long TimeUs, ulong HybridTime) : IComparable<OrderKey>
{
    /// <summary>In front of every message.</summary>
    public static readonly OrderKey Start = new(long.MinValue, 0);

    /// <summary>
    /// The key of a message. A time that claims to be further ahead of the leader's than the read holds messages back counts as
    /// just that far: else one wrong clock would make all that comes after its message late.
    /// </summary>
    public static OrderKey Of(StoredMessage stored, long windowUs)
    {
        MessageView message = stored.Open();

        // Keys are in log time, so that a cursor stays valid across a rewind.
        long timeUs = message.CorrectedTimestampUs is { } sentUs ? stored.Rewinds.ToLog(sentUs) : stored.LogTimeUs;
        return new OrderKey(Math.Min(timeUs, stored.LogTimeUs + windowUs), stored.HybridTime);
    }

    public static bool operator <(OrderKey left, OrderKey right) => left.CompareTo(right) < 0;

    public static bool operator >(OrderKey left, OrderKey right) => left.CompareTo(right) > 0;

    public static bool operator <=(OrderKey left, OrderKey right) => left.CompareTo(right) <= 0;

    public static bool operator >=(OrderKey left, OrderKey right) => left.CompareTo(right) >= 0;

    public int CompareTo(OrderKey other)
    {
        int byTime = TimeUs.CompareTo(other.TimeUs);
        return byTime != 0 ? byTime : HybridTime.CompareTo(other.HybridTime);
    }
}

/// <summary>A message of an ordered read.</summary>
/// <param name="Message">The message.</param>
/// <param name="IsLate">One that belongs behind it had gone out before it came.</param>
internal readonly record struct OrderedMessage(StoredMessage Message, bool IsLate);

/// <summary>What an ordered read holds back.</summary>
/// <param name="Key">Where it belongs.</param>
/// <param name="ArrivedUs">The leader's time when it took it, microseconds since 1970.</param>
/// <param name="Bytes">What it costs to hold it.</param>
/// <param name="Item">It.</param>
internal sealed record Held<T>(OrderKey Key, long ArrivedUs, int Bytes, T Item)
{
    /// <summary>By where they belong.</summary>
    public static readonly Comparer<Held<T>> ByKey = Comparer<Held<T>>.Create((one, other) => one.Key.CompareTo(other.Key));

    /// <summary>By when they came.</summary>
    public static readonly Comparer<Held<T>> ByArrival = Comparer<Held<T>>.Create((one, other) =>
        (one.ArrivedUs, one.Key.HybridTime).CompareTo((other.ArrivedUs, other.Key.HybridTime)));
}

/// <summary>How long and how much an ordered read holds back.</summary>
/// <param name="WindowUs">How long a message waits for others that belong in front of it, in microseconds.</param>
/// <param name="CountMax">Messages held; the one that belongs first goes out early where there would be more.</param>
/// <param name="BytesMax">Their bytes together; the same.</param>
internal sealed record ReorderLimits(long WindowUs, int CountMax, long BytesMax)
{
    public const int WindowMsDefault = 5_000;
    public const int WindowMsMax = 60_000;
    public const int CountDefault = 1_000;
    public const int CountMost = 10_000;
    public const long BytesDefault = 8L * 1024 * 1024;

    /// <summary>The window in milliseconds.</summary>
    public int WindowMs => (int)(WindowUs / UsPerMs);

    private const long UsPerMs = 1_000;

    /// <summary>Limits as a request gives them.</summary>
    public static ReorderLimits Of(int windowMs, int countMax) => new(windowMs * UsPerMs, countMax, BytesDefault);
}

/// <summary>What an ordered read, or all of them together, hold and did.</summary>
internal sealed record ReorderStatus
{
    /// <summary>Open ordered reads.</summary>
    public int Readers { get; init; }

    /// <summary>Messages held.</summary>
    public int Held { get; init; }

    /// <summary>The most that may be held.</summary>
    public int HeldMax { get; init; }

    /// <summary>Part of that, 0 to 1.</summary>
    public double Utilization => HeldMax == 0 ? 0 : (double)Held / HeldMax;

    /// <summary>Bytes held.</summary>
    public long HeldBytes { get; init; }

    /// <summary>Messages held that go out as soon as their reader takes them.</summary>
    public int Deliverable { get; init; }

    /// <summary>Messages that went out; late ones too.</summary>
    public long Delivered { get; init; }

    /// <summary>Messages that went out behind one that had come after them.</summary>
    public long Reordered { get; init; }

    /// <summary>Messages that came when one that belongs behind them had gone out already.</summary>
    public long Late { get; init; }

    /// <summary>How long ago the leader took the messages held, in microseconds, all ages together.</summary>
    public long AgeSumUs { get; init; }

    /// <summary>How long ago it took the oldest of them, in microseconds.</summary>
    public long OldestAgeUs { get; init; }

    /// <summary>Both together.</summary>
    public static ReorderStatus operator +(ReorderStatus one, ReorderStatus other) => new()
    {
        Readers = one.Readers + other.Readers,
        Held = one.Held + other.Held,
        HeldMax = one.HeldMax + other.HeldMax,
        HeldBytes = one.HeldBytes + other.HeldBytes,
        Deliverable = one.Deliverable + other.Deliverable,
        Delivered = one.Delivered + other.Delivered,
        Reordered = one.Reordered + other.Reordered,
        Late = one.Late + other.Late,
        AgeSumUs = one.AgeSumUs + other.AgeSumUs,
        OldestAgeUs = Math.Max(one.OldestAgeUs, other.OldestAgeUs),
    };
}
