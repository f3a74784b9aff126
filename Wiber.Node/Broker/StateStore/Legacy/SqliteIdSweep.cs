namespace Wiber.Node.Broker.StateStore.Legacy;

/// <summary>
/// Deletes the rows of <c>message_id</c> that <see cref="Topics.PartitionState.RemembersId"/> excludes. Lookups already ignore
/// them, so after a trim the sweep scans the table once, a few rows per transaction. An index by offset would find them faster, but
/// would cost a write for every published id.
/// </summary>
internal sealed class SqliteIdSweep
{
    // A piece grows with what is written, so that the table does not grow faster than it is swept: at most every other row in it
    // is one to be deleted.
    private const int RowsPerStep = 4096;
    private const int RowsPerNewRow = 2;

    private const string OfRow = "topic = swept.topic AND partition = swept.partition";
    private const string Trimmed = $"offset < (SELECT first_offset FROM partition WHERE {OfRow})";
    private const string Expired = $"offset < (SELECT expired_before FROM compacted_partition WHERE {OfRow})";
    private const string Visible =
        $"EXISTS (SELECT 1 FROM live_block WHERE {OfRow} AND block = swept.offset >> 6 AND (visible >> (swept.offset & 63)) & 1)";

    private readonly SqliteStatement _findEnd;
    private readonly SqliteStatement _deleteTo;
    private readonly SqliteStatement _deleteRest;
    private Cursor _position;
    private Cursor _nextPosition;

    /// <param name="connection">The file.</param>
    /// <param name="wasTrimmed">Whether to start with a sweep, because an earlier process may not have completed its own.</param>
    public SqliteIdSweep(StoreConnection connection, bool wasTrimmed)
    {
        const string stale = $"{Trimmed} OR ({Expired} AND NOT {Visible})";
        const string delete = "DELETE FROM message_id AS swept WHERE (topic, id) > (?, ?)";
        _findEnd = connection.Prepare(
            "SELECT topic, id FROM message_id WHERE (topic, id) > (?, ?) ORDER BY topic, id LIMIT 1 OFFSET ?");
        _deleteTo = connection.Prepare($"{delete} AND (topic, id) <= (?, ?) AND ({stale})");
        _deleteRest = connection.Prepare($"{delete} AND ({stale})");
        _position = wasTrimmed ? Cursor.Start : Cursor.End;
    }

    public bool IsSweeping => !_position.IsEnd;

    /// <summary>Sweeps a piece, within the transaction that writes a change.</summary>
    /// <param name="hasTrims">Whether the change may have made rows stale.</param>
    /// <param name="newRows">The number of rows that it added to the table.</param>
    public void Step(bool hasTrims, int newRows)
    {
        _nextPosition = hasTrims ? _position.Again() : _position;
        if (_nextPosition.IsEnd)
        {
            return;
        }

        int rows = RowsPerStep + (RowsPerNewRow * newRows);
        (int topic, byte[] id) = (_nextPosition.Topic, _nextPosition.Id);
        bool isMore = _findEnd.Bind(topic).Bind(id).Bind(rows - 1).TryRead();
        Cursor end = isMore
            ? _nextPosition with { Topic = (int)_findEnd.GetInt64(0), Id = _findEnd.GetBlob(1).ToArray() }
            : _nextPosition.NextRound();
        _findEnd.Reset();
        if (isMore)
        {
            _deleteTo.Bind(topic).Bind(id).Bind(end.Topic).Bind(end.Id).Run();
        }
        else
        {
            _deleteRest.Bind(topic).Bind(id).Run();
        }

        _nextPosition = end;
    }

    /// <summary>The transaction is in the file; a step that is not is done again.</summary>
    public void Committed() => _position = _nextPosition;

    /// <summary>How far the sweep is.</summary>
    /// <param name="Rounds">Rounds to go, with the one under way.</param>
    /// <param name="Topic">The topic of the last row that was looked at.</param>
    /// <param name="Id">Its id.</param>
    private readonly record struct Cursor(int Rounds, int Topic, byte[] Id)
    {
        public static readonly Cursor Start = new(1, -1, []);

        public static readonly Cursor End = new(0, -1, []);

        public bool IsEnd => Rounds == 0;

        /// <summary>More was trimmed: what lies behind the cursor must be looked at again, once this round is over.</summary>
        public Cursor Again() => IsEnd ? Start : this with { Rounds = 2 };

        public Cursor NextRound() => Rounds == 2 ? Start : End;
    }
}
