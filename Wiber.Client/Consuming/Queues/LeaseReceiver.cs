using Wiber.Client.Messages;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Sizes a session's leases from the measured rate, and adds their jobs to the buffer in order. Thread-safe.</summary>
/// <remarks>
/// A member can request a lease only after it has received the previous one, and <see cref="LeaseMax"/> small jobs do not outweigh
/// that round trip on a distant link. There the worker accepts partial leases, which have only their first message, and reads the
/// other messages while it requests the next lease.
/// </remarks>
internal sealed class LeaseReceiver(WiberClient client, QueueSession session, JobBuffer buffer)
{
    private const int LeaseMax = 1_000;
    private const int LeaseBytesMax = 4 << 20;

    private static readonly TimeSpan ConfirmationPoll = TimeSpan.FromMilliseconds(10);

    private readonly TransferSizer _sizer = new(client.TransferDuration, TransferSizer.FirstBytes, LeaseBytesMax);

    // Until a lease has shown the size of the jobs, they count as large.
    private int _jobBytes = LeaseBytesMax;
    private volatile bool _hasReadFailed;

    /// <summary>Completes when the jobs of all leases so far are in the buffer.</summary>
    public Task Received { get; private set; } = Task.CompletedTask;

    /// <inheritdoc cref="TransferSizer.IsSlow"/>
    public bool IsSlow => _sizer.IsSlow;

    /// <summary>Returns how many jobs to request.</summary>
    public int FindMax(int demand)
    {
        lock (_sizer)
        {
            return Math.Clamp(_sizer.Bytes / _jobBytes, 1, Math.Min(demand, LeaseMax));
        }
    }

    public bool AcceptsPartial(LeaseRequest request) => request.Max == LeaseMax && buffer.IsDistant && !_hasReadFailed;

    public void NoteFailure()
    {
        lock (_sizer)
        {
            _sizer.NoteFailure();
        }
    }

    /// <summary>Takes a new lease. The caller serializes these calls.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="duration">The duration of its request.</param>
    /// <param name="wait">How much of that the node may have waited for jobs.</param>
    public void Receive(LeaseResponse lease, TimeSpan duration, TimeSpan wait)
    {
        buffer.Expect(lease.Attempts.Count);
        Received = ReceiveAsync(lease, duration, wait, Received);
    }

    private async Task ReceiveAsync(LeaseResponse lease, TimeSpan duration, TimeSpan wait, Task previous)
    {
        try
        {
            IReadOnlyList<Message> messages = lease.Messages;
            if (messages.Count < lease.Attempts.Count)
            {
                long sentAt = client.Time.GetTimestamp();
                messages = await ReadRestAsync(lease).ConfigureAwait(false);
                (duration, wait) = (client.Time.GetElapsedTime(sentAt), TimeSpan.Zero);
            }

            int bytes = messages.Sum(message => message.Size);
            lock (_sizer)
            {
                _sizer.NoteTransfer(bytes, duration, wait);
                _jobBytes = bytes > 0 ? bytes / messages.Count : _jobBytes;
            }

            await previous.ConfigureAwait(false);

            // A download can outlast its own confirmation. Releasing its jobs would only repeat it, and a heartbeat follows shortly.
            while (!session.Timer.IsConfirmed)
            {
                await Task.Delay(ConfirmationPoll, client.Time, session.Ended).ConfigureAwait(false);
            }

            buffer.Add(
                messages.Select((message, i) => ToJob(lease, message, i)),
                download: duration > wait ? duration - wait : TimeSpan.Zero);
        }
        catch (OperationCanceledException) when (session.Ended.IsCancellationRequested)
        {
            // The node releases the jobs of a session that has ended.
        }
        catch (Exception error)
        {
            buffer.Complete(error);
        }
        finally
        {
            buffer.Expect(-lease.Attempts.Count);
        }
    }

    /// <summary>Returns the messages of a partial lease up to the first that cannot be read, and releases the other jobs.</summary>
    private async Task<List<Message>> ReadRestAsync(LeaseResponse lease)
    {
        Message first = lease.Messages[0];
        List<Message> messages = [first];
        bool isTransient = false;
        try
        {
            FetchAnswer page = await client.FetchPageAsync(
                first.Topic,
                new(FetchStart.At(first.Offset + 1), Limit: lease.Attempts.Count - 1),
                partition: first.Partition,
                consistency: ReadConsistency.Leader,
                cancellationToken: session.Ended).ConfigureAwait(false);
            if (page.GetPosition().TopicNumber == lease.TopicNumber)
            {
                messages.AddRange(page.Messages.TakeWhile((message, i) => message.Offset == first.Offset + 1 + i));
            }
        }
        catch (WiberApiException error)
        {
            // The next lease request meets the same error, or brings these jobs again.
            isTransient = error.IsTransient;
        }

        for (int i = messages.Count; i < lease.Attempts.Count; i++)
        {
            _hasReadFailed |= !isTransient;
            var unread = new Message { Topic = first.Topic, Partition = first.Partition, Offset = first.Offset + i };
            session.Results.Release(ToJob(lease, unread, i));
        }

        return messages;
    }

    private LeasedJob ToJob(LeaseResponse lease, Message message, int index) =>
        new(RemoveDueTime(DeadLetter.RestoreId(message)), session, lease.TopicNumber!.Value, lease.Attempts[index], lease.Alone)
        {
            Lease = lease.Lease,
            Run = lease.Runs?.ElementAtOrDefault(index),
        };

    /// <summary>A handler that forwards the headers of a job that was run early would otherwise delay its follow-up.</summary>
    private static Message RemoveDueTime(Message message)
    {
        if (message.FindHeader(QueueJob.DueHeader) is null)
        {
            return message;
        }

        MessageHeader[] headers = [.. message.GetHeaders().Where(header => header.Name != QueueJob.DueHeader)];
        return message with
        {
            Headers = headers.Length == 0 ? null : MessageHeader.ToTexts(headers),
            HeaderList = message.HeaderList is null ? null : headers,
        };
    }
}
