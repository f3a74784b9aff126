using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>A partition as it must be: which message lies at which offset, where it begins and what was deleted.</summary>
/// <param name="createdAt">The entry that made it.</param>
internal sealed class ModelPartition(LogIndex createdAt)
{
    private readonly List<ulong> _numbers = [];
    private readonly Timeline<long> _firsts = new(0);
    private readonly Timeline<long> _ends = new(0);
    private readonly Timeline<long> _stables = new(0);
    private readonly Dictionary<long, List<long>> _undecided = [];
    private readonly HashSet<long> _aborted = [];
    private readonly Timeline<long> _messageCounts = new(0);
    private readonly Dictionary<long, LogIndex> _holes = [];
    private readonly Dictionary<ulong, ModelProducer> _producers = [];
    private readonly Dictionary<long, ModelNumbers> _numbersOf = [];

    public LogIndex CreatedAt => createdAt;

    public ModelKeys Keys => field ??= new ModelKeys(this);

    public long FirstOffset => _firsts.Current;

    /// <summary>The offset before which retention may have removed single messages, around those that jobs keep.</summary>
    public long ThinnedBefore { get; set; }

    public long EndOffset => _numbers.Count;

    /// <summary>The first undecided offset, or the end.</summary>
    public long StableOffset => _undecided.Values.Select(offsets => offsets[0]).Append(EndOffset).Min();

    /// <summary>All messages that it ever had, by their offsets.</summary>
    public IReadOnlyList<ulong> Numbers => _numbers;

    public bool IsHole(long offset) => _holes.ContainsKey(offset);

    /// <summary>Whether another message with the id of this one is a duplicate.</summary>
    public bool RemembersId(long offset) => offset >= FirstOffset && !(offset < Keys.ExpiredBefore && IsHole(offset));

    public long FirstAt(LogIndex index) => _firsts.At(index);

    /// <summary>The end after an entry; so it is the offset of the first message behind that entry.</summary>
    public long EndAt(LogIndex index) => _ends.At(index);

    public long StableAt(LogIndex index) => _stables.At(index);

    public bool IsAborted(long offset) => _aborted.Contains(offset);

    public bool IsUndecided(long offset) => _undecided.Values.Any(offsets => offsets.Contains(offset));

    /// <summary>The next messages that are appended belong to a producer's open transaction.</summary>
    public void AddUndecided(long producerId, int count)
    {
        _undecided.TryAdd(producerId, []);
        _undecided[producerId].AddRange(Enumerable.Range(0, count).Select(position => EndOffset + position));
    }

    public void Decide(LogIndex index, long producerId, bool isCommit)
    {
        if (_undecided.Remove(producerId, out List<long>? offsets) && !isCommit)
        {
            _aborted.UnionWith(offsets);
            offsets.ForEach(offset => Delete(index, offset));
        }

        _stables.Set(index, StableOffset);
    }

    public bool IsHoleAt(long offset, LogIndex index) =>
        _holes.TryGetValue(offset, out LogIndex deletedAt) && deletedAt <= index;

    /// <summary>Messages that could be read after an entry.</summary>
    public long MessageCountAt(LogIndex index) => _messageCounts.At(index)
        - Enumerable.Range((int)StableAt(index), (int)(EndAt(index) - StableAt(index))).Count(offset => !IsHoleAt(offset, index));

    /// <summary>Whether exactly this message lies there, or did.</summary>
    public bool HasAt(long offset, ulong number) => offset >= 0 && offset < EndOffset && _numbers[(int)offset] == number;

    public string NameAt(long offset) => offset >= 0 && offset < EndOffset ? $"message {_numbers[(int)offset]}" : "nothing";

    /// <summary>What it knows of a producer; nothing yet, if it is new.</summary>
    public ModelProducer Producer(ulong producerId)
    {
        if (!_producers.TryGetValue(producerId, out ModelProducer? producer))
        {
            producer = new ModelProducer();
            _producers.Add(producerId, producer);
        }

        return producer;
    }

    /// <summary>What it has of a producer that numbers its messages; nothing yet, if it is new.</summary>
    public ModelNumbers NumbersOf(long producerId)
    {
        if (!_numbersOf.TryGetValue(producerId, out ModelNumbers? numbers))
        {
            numbers = new ModelNumbers();
            _numbersOf.Add(producerId, numbers);
        }

        return numbers;
    }

    public void Append(LogIndex index, ulong number)
    {
        _numbers.Add(number);
        _ends.Set(index, EndOffset);
        _stables.Set(index, StableOffset);
        _messageCounts.Set(index, _messageCounts.Current + 1);
    }

    /// <summary>Messages before an offset go; it never begins earlier than before.</summary>
    public void BeginAt(LogIndex index, long offset)
    {
        if (offset <= FirstOffset)
        {
            return;
        }

        long removed = 0;
        for (long each = FirstOffset; each < offset; each++)
        {
            removed += IsHole(each) ? 0 : 1;
        }

        _firsts.Set(index, offset);
        _messageCounts.Set(index, _messageCounts.Current - removed);
    }

    public void Delete(LogIndex index, long offset)
    {
        _holes.Add(offset, index);
        Keys.NoteDeleted(offset);
        _messageCounts.Set(index, _messageCounts.Current - 1);
    }
}
