namespace Wiber.Client.Consuming;

/// <summary>The partitions that are a consumer's now.</summary>
/// <param name="isParallel">Whether several messages of a partition may be in hand at a time.</param>
internal sealed class OwnedPartitions(bool isParallel = false)
{
    private readonly Dictionary<PartitionId, OwnedPartition> _partitions = [];

    // Of partitions that were dropped with messages in hand.
    private readonly Dictionary<PartitionId, Task> _handingBack = [];

    // Counts the consumer's joins. JoinedAt cannot tell them apart, because a recreated cluster reuses log indexes.
    private int _session;

    /// <summary>
    /// Guards which partitions there are, how far each of them is, and what of them is handed out. These change together, so that
    /// nothing is handed out of a partition that is ending.
    /// </summary>
    public object Gate { get; } = new();

    public int Count
    {
        get
        {
            lock (Gate)
            {
                return _partitions.Count;
            }
        }
    }

    /// <summary>All of them, as they are now.</summary>
    public OwnedPartition[] ToArray()
    {
        lock (Gate)
        {
            return [.. _partitions.Values];
        }
    }

    /// <summary>Adds those of an assignment that are new, and drops those that are not in it.</summary>
    /// <param name="assignment">What is the consumer's from now on.</param>
    /// <param name="stopping">Stops the fetching from each of the new ones.</param>
    /// <returns>The new ones, from which nothing is fetched yet.</returns>
    public OwnedPartition[] Take(GroupAssignment assignment, CancellationToken stopping)
    {
        HashSet<PartitionId> there = [.. assignment.Partitions.Select(PartitionId.Of)];
        Drop(each => !there.Contains(each.Id));
        var begun = new List<OwnedPartition>();
        lock (Gate)
        {
            foreach (AssignedPartition each in assignment.Partitions)
            {
                if (each.Revoking || _partitions.ContainsKey(PartitionId.Of(each)))
                {
                    continue;
                }

                _handingBack.Remove(PartitionId.Of(each), out Task? before);
                var owned = new OwnedPartition(
                    each, assignment.JoinedAt, CancellationTokenSource.CreateLinkedTokenSource(stopping))
                {
                    Origin = new AssignmentOrigin(_session, each.TopicNumber),
                    Window = isParallel ? new MessageWindow() : null,
                    Before = before ?? Task.CompletedTask,
                };
                _partitions.Add(owned.Id, owned);
                begun.Add(owned);
            }
        }

        return [.. begun];
    }

    /// <summary>Goes back to a message of a partition; what was fetched behind it is not handed out.</summary>
    /// <param name="owner">The partition as it was until now.</param>
    /// <param name="offset">The message.</param>
    /// <param name="attempts">How often it was tried.</param>
    /// <param name="stopping">Stops the fetching.</param>
    /// <returns>The partition from now on, from which nothing is fetched yet; nothing if it is ending.</returns>
    public OwnedPartition? BeginAgain(OwnedPartition owner, long offset, int attempts, CancellationToken stopping)
    {
        lock (Gate)
        {
            if (owner.IsEnding)
            {
                return null;
            }

            OwnedPartition again = owner.BeginAgain(offset, attempts, CancellationTokenSource.CreateLinkedTokenSource(stopping));
            _partitions[owner.Id] = again;
            _ = owner.EndAsync();
            return again;
        }
    }

    /// <summary>Stops delivering from revoked partitions.</summary>
    /// <returns>
    /// Every partition that is being released, including any whose revocation was withdrawn meanwhile, each with a task that completes
    /// when none of its messages is in flight.
    /// </returns>
    public (OwnedPartition Owner, Task Idle)[] End(IReadOnlySet<PartitionId> revoking)
    {
        lock (Gate)
        {
            OwnedPartition[] ending = [.. _partitions.Values.Where(each => each.IsEnding || revoking.Contains(each.Id))];
            return [.. ending.Select(each => (each, each.EndAsync()))];
        }
    }

    /// <summary>Drops all partitions, because the group does not know this member.</summary>
    public void EndSession()
    {
        lock (Gate)
        {
            _session++;
            Drop(_ => true);
        }
    }

    /// <summary>Whether a partition was assigned since the last join.</summary>
    public bool IsOfThisSession(OwnedPartition owner) => owner.Origin.Session == Volatile.Read(ref _session);

    /// <summary>Ends with partitions that are gone, and gives them.</summary>
    public OwnedPartition[] Drop(Func<OwnedPartition, bool> isGone)
    {
        lock (Gate)
        {
            OwnedPartition[] gone = [.. _partitions.Values.Where(isGone)];
            foreach (OwnedPartition partition in gone)
            {
                _partitions.Remove(partition.Id);
                var handedBack = Task.WhenAll(partition.Before, partition.EndAsync());
                if (isParallel && !handedBack.IsCompleted)
                {
                    _handingBack[partition.Id] = handedBack;
                }
            }

            return gone;
        }
    }
}

/// <summary>A partition while it is this consumer's.</summary>
internal sealed class OwnedPartition(AssignedPartition assigned, long joinedAt, CancellationTokenSource stop)
{
    /// <summary>
    /// So many messages are noted one by one as begun where an earlier consumer may have ended over one of them. Each time it gets
    /// at least so much further.
    /// </summary>
    private const int SuspectsMax = 1_000;

    private TaskCompletionSource? _handedBack;
    private int _inHand;
    private long? _lastFetched;
    private long? _skippedBefore;
    private int _toNote = assigned.Attempts > 0 ? SuspectsMax : 1;

    public PartitionId Id { get; } = PartitionId.Of(assigned);

    public PartitionRef Partition { get; } = assigned.Ref;

    /// <summary>The join by which it is the consumer's; goes with what is committed for it.</summary>
    public long JoinedAt { get; } = joinedAt;

    public required AssignmentOrigin Origin { get; init; }

    /// <summary>Where the group goes on; null to begin where the consumer likes.</summary>
    public long? Start { get; } = assigned.Offset;

    /// <summary>Everything before it is committed; null if nothing ever was.</summary>
    public long? Committed { get; private set; } = assigned.Offset > 0 || assigned.Attempts > 0 ? assigned.Offset : null;

    /// <summary>Everything before it is worked on; null if nothing of this partition was yet.</summary>
    public long? Done { get; private set; }

    /// <summary>The messages that were committed one by one.</summary>
    public FinishedRanges Finished { get; private init; } = new();

    /// <summary>Everything before it was fetched, and may wait to be handed out; null if that is not known yet.</summary>
    public long? Fetched { get; private set; }

    /// <summary>The message that was noted as begun and neither done nor failed, and which attempt that is.</summary>
    public (long Offset, int Attempt)? Begun { get; private set; }

    /// <summary>Its messages from the first one on that is not done, if several are in hand at a time; else null.</summary>
    public MessageWindow? Window { get; init; }

    /// <summary>
    /// Completes when nothing is in hand any more of what the consumer had of this partition before it lost it and got it again: those
    /// messages come again, and must not be worked on twice at once.
    /// </summary>
    public Task Before { get; init; } = Task.CompletedTask;

    /// <summary>No more of its messages may be handed out.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>Stops the fetching of its messages.</summary>
    public CancellationTokenSource Stop { get; } = stop;

    /// <summary>What fetches them.</summary>
    public Task Fetching { get; set; } = Task.CompletedTask;

    /// <summary>
    /// Where to begin was found out. If the group may never have committed here it is committed, so that the next owner does not
    /// begin elsewhere, such as at an end that is further on.
    /// </summary>
    public void Begin(long offset, bool isEarliest)
    {
        if (!isEarliest && offset > 0 && (Start ?? Committed ?? Done) is null)
        {
            _skippedBefore = offset;
        }

        if (Committed is null)
        {
            Done ??= offset;
        }
    }

    /// <summary>Messages up to this one are about to wait to be handed out.</summary>
    public void NoteFetching(long lastOffset) => _lastFetched = lastOffset;

    /// <summary>Everything before an offset was fetched: messages that wait to be handed out, or are deleted.</summary>
    public void NoteFetched(long offset) => Fetched = offset;

    /// <summary>A message is in the caller's hands.</summary>
    public void HandOut() => _inHand++;

    /// <summary>Everything before an offset is worked on.</summary>
    public void MarkDone(long offset)
    {
        Done = offset;
        if (Begun?.Offset < offset)
        {
            Begun = null;
        }
    }

    /// <summary>Whether messages are still to be noted as begun before they are handed out.</summary>
    public bool NotesBegins => _toNote > 0;

    /// <summary>Whether a message is to be noted as begun before it is handed out.</summary>
    public bool MustNoteBegin(long offset) => NotesBegins && Begun?.Offset != offset;

    /// <summary>An attempt at a message was noted.</summary>
    public void NoteBegun(long offset, int attempt)
    {
        _toNote--;
        Begun = (offset, attempt);
    }

    /// <summary>A message failed, and if it was noted as begun, that is counted.</summary>
    public void NoteFailed(long offset)
    {
        if (Begun?.Offset == offset)
        {
            Begun = null;
        }
    }

    /// <summary>Which attempt at a message the present one is, or the next one.</summary>
    public int AttemptAt(long offset) =>
        Begun is { } begun && begun.Offset == offset ? begun.Attempt
        : offset == Start ? assigned.Attempts + 1
        : 1;

    /// <summary>The same partition from a message on that failed.</summary>
    public OwnedPartition BeginAgain(long offset, int attempts, CancellationTokenSource stopAgain) =>
        new(assigned with { Offset = offset, Attempts = attempts }, JoinedAt, stopAgain)
        {
            Origin = Origin,
            Committed = Committed,
            Done = Done,
            Finished = Finished,
            _skippedBefore = _skippedBefore,
            _toNote = Math.Max(_toNote, 1),
        };

    /// <summary>The caller does not have one of its messages in hand any more.</summary>
    public void TakeBack()
    {
        if (--_inHand == 0)
        {
            _handedBack?.TrySetResult();
        }
    }

    /// <summary>Hands out no more; completes when the caller has nothing of it in hand.</summary>
    public Task EndAsync()
    {
        IsEnding = true;
        Stop.Cancel();
        if (_inHand == 0)
        {
            return Task.CompletedTask;
        }

        _handedBack ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _handedBack.Task;
    }

    /// <summary>A commit was answered.</summary>
    public void NoteCommitted(long offset)
    {
        Committed = Math.Max(offset, Committed ?? 0);
        Finished.SkipTo(offset);
    }

    /// <summary>What to commit, if there is anything new.</summary>
    public CommitOffset? ToCommit() => FindDone() is { } done && done > (Committed ?? -1) ? At(done) : null;

    /// <summary>A commit of an offset.</summary>
    public CommitOffset At(long offset) => new()
    {
        Topic = Partition.Topic,
        TopicNumber = Id.TopicNumber,
        Partition = Partition.Partition,
        Offset = offset,

        // A first commit reports even a start at 0, because the leader otherwise takes the committed offset as the start.
        StartOffset = _skippedBefore <= offset ? _skippedBefore : offset > 0 && Committed is null or 0 ? 0 : null,
    };

    /// <summary>
    /// Everything before it is worked on. If that is all that was fetched, it is as far as was fetched: what lies behind the last
    /// message is deleted, and would else count as lag for ever.
    /// </summary>
    private long? FindDone() => Fetched is { } fetched && (_lastFetched is null || Done > _lastFetched) ? fetched : Done;
}

/// <summary>
/// The session and topic in which a member received a message. In any other, its offset may be another message's.
/// </summary>
internal sealed record AssignmentOrigin(int Session, int TopicNumber);

/// <summary>Which partition it is; a topic that is made again under its name has others.</summary>
internal readonly record struct PartitionId(int TopicNumber, int Partition)
{
    public static PartitionId Of(AssignedPartition assigned) => new(assigned.TopicNumber, assigned.Partition);
}
