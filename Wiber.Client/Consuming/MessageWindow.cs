using System.Threading.Channels;

namespace Wiber.Client.Consuming;

/// <summary>
/// The messages of a partition that are worked on in parallel: from the first one that is not done, as far ahead of it as work may run.
/// Decides which of them may begin: one of each key at a time, in order; those without a key at once. All but
/// <see cref="WaitForRoomAsync"/> is for who holds <see cref="OwnedPartitions.Gate"/>.
/// </summary>
internal sealed class MessageWindow
{
    /// <summary>
    /// So many messages may be fetched behind the first one that is not done. As many come again at most when their consumer crashes.
    /// </summary>
    public const int MessagesMax = 1_000;

    private readonly SemaphoreSlim _room = new(MessagesMax);

    // All of the window in their order, also those that are done.
    private readonly Queue<long> _offsets = new();
    private readonly HashSet<long> _done = [];

    // The keys of messages that may begin, are in hand or wait for their next attempt, with those that wait behind them.
    private readonly Dictionary<string, Queue<PendingMessage>?> _keys = [];

    // Messages that wait until everything before them is done.
    private readonly Dictionary<long, PendingMessage> _early = [];

    /// <summary>Whether messages may begin before those in front of them are done.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether all messages are done that came.</summary>
    public bool IsEmpty => _offsets.Count == 0;

    /// <summary>Everything before it is done; null if nothing is yet.</summary>
    public long? Done { get; private set; }

    /// <summary>Waits until one more message may come.</summary>
    public Task WaitForRoomAsync(CancellationToken cancellationToken) => _room.WaitAsync(cancellationToken);

    /// <summary>Takes the next message, for which there is room.</summary>
    /// <param name="message">The message.</param>
    /// <param name="ready">Gets it, if it may begin.</param>
    public void Add(PendingMessage message, ChannelWriter<PendingMessage> ready)
    {
        _offsets.Enqueue(message.Offset);
        if (message.Key is null || _keys.TryAdd(message.Key, null))
        {
            ready.TryWrite(message);
            return;
        }

        Queue<PendingMessage> behind = _keys[message.Key] ??= new Queue<PendingMessage>();
        behind.Enqueue(message);
    }

    /// <summary>Whether everything before a message is done.</summary>
    public bool IsFirst(PendingMessage message) => _offsets.TryPeek(out long first) && first == message.Offset;

    /// <summary>Lets a message come again once everything before it is done.</summary>
    public void WaitUntilFirst(PendingMessage message) => _early.Add(message.Offset, message);

    /// <summary>Messages may begin from now on before those in front of them are done.</summary>
    /// <param name="ready">Gets those that waited for it.</param>
    public void Open(ChannelWriter<PendingMessage> ready)
    {
        IsOpen = true;
        foreach (PendingMessage message in _early.Values)
        {
            ready.TryWrite(message);
        }

        _early.Clear();
    }

    /// <summary>A message is done, or given up.</summary>
    /// <param name="message">The message.</param>
    /// <param name="ready">Gets those that may begin because of it.</param>
    public void Finish(PendingMessage message, ChannelWriter<PendingMessage> ready)
    {
        _done.Add(message.Offset);
        while (_offsets.TryPeek(out long first) && _done.Remove(first))
        {
            Done = _offsets.Dequeue() + 1;
            _room.Release();
        }

        if (_offsets.TryPeek(out long next) && _early.Remove(next, out PendingMessage? early))
        {
            ready.TryWrite(early);
        }

        if (message.Key is null)
        {
            return;
        }

        if (_keys[message.Key] is { Count: > 0 } behind)
        {
            ready.TryWrite(behind.Dequeue());
        }
        else
        {
            _keys.Remove(message.Key);
        }
    }
}

/// <summary>A message that is not done yet, among others of its partition that are worked on in parallel.</summary>
/// <param name="fetched">The message.</param>
internal sealed class PendingMessage(FetchedMessage fetched)
{
    public FetchedMessage Fetched => fetched;

    public OwnedPartition Owner => fetched.Owner;

    public long Offset => fetched.Message.Offset;

    /// <summary>Messages with the same one are worked on in their order; null for none.</summary>
    public string? Key { get; } = KeyOf(fetched.Message);

    /// <summary>Which attempt at it the present one is, or the next one.</summary>
    public int Attempt { get; set; } = fetched.Owner.AttemptAt(fetched.Message.Offset);

    /// <summary>Why its last attempt failed, if the cluster is still to hear of it.</summary>
    public AttemptError? LastError { get; set; }

    /// <summary>A key that is bytes gets a line break in front, which no key has that is text.</summary>
    private static string? KeyOf(Message message) =>
        message.Key ?? (message.KeyBytes is { } bytes ? $"\n{Convert.ToBase64String(bytes.Span)}" : null);
}
