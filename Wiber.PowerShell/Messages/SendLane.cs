using System.Collections.Concurrent;
using Wiber.Client.Publishing;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// The messages of a pipeline for one destination. It holds their results until the pipeline's thread takes them. A rejection
/// fails only the messages concerned; any other failure ends the lane.
/// </summary>
internal sealed class SendLane : IAsyncDisposable
{
    /// <summary>The size of a pipeline from which a linger no longer adds noticeably to its duration.</summary>
    private const int LingerAfterCount = 1_000;

    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentQueue<SendOutcome> _outcomes = new();
    private volatile TaskCompletionSource _flushRequested = new();
    private Exception? _refusal;
    private Exception? _failure;
    private long _acknowledged;
    private long _duplicates;
    private int _pending;

    /// <param name="cluster">The cluster, as -Config takes it.</param>
    /// <param name="publish">Sends one request.</param>
    /// <param name="cancellationToken">Ends the lane.</param>
    /// <param name="requestDuration">How long a request should take, or null for fixed limits.</param>
    public SendLane(
        string cluster,
        Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
        CancellationToken cancellationToken,
        TimeSpan? requestDuration = null)
    {
        Cluster = cluster;
        var limits = new MessageBatcherOptions(queuedMax: 8_192, requestMessagesMax: 2_000, requestBytesMax: 512 * 1024)
        {
            AllowSynchronousContinuations = true,
            RequestDuration = requestDuration,
        };
        Batcher = new MessageBatcher<object?>(publish, Record, limits, cancellationToken)
        {
            HidesRetries = true,
        };
    }

    public string Cluster { get; }

    /// <summary>Whether a request whose messages were all newly stored leaves no results to take.</summary>
    public bool OmitsStored { get; init; }

    /// <summary>The state of an item is the pipeline object from which the message was created.</summary>
    public MessageBatcher<object?> Batcher { get; }

    public long AcknowledgedCount => Interlocked.Read(ref _acknowledged);

    public long DuplicateCount => Interlocked.Read(ref _duplicates);

    /// <summary>The first rejection, or null. It fails every later commit, because any of them may include its message.</summary>
    public Exception? Refusal => Volatile.Read(ref _refusal);

    /// <summary>Counts a message that is about to be queued, and returns how many earlier ones have no result yet.</summary>
    public int NoteQueued() => Interlocked.Increment(ref _pending) - 1;

    /// <summary>Records a rejection, so that a consumer group of this session does not commit past the message.</summary>
    public void NoteRefusal(Exception refusal) => Interlocked.CompareExchange(ref _refusal, refusal, null);

    /// <summary>Takes the oldest result.</summary>
    public bool TryTake(out SendOutcome outcome) => _outcomes.TryDequeue(out outcome);

    /// <summary>Returns the first error among the results that were not taken, or else the one that ended the lane.</summary>
    public Exception? FindUnreportedError() =>
        _outcomes.FirstOrDefault(outcome => outcome.Error is not null).Error is { } error ? SendWiberMessageCommand.Refused(error) : _failure;

    /// <summary>Waits for the results of all queued messages, which are sent without a linger.</summary>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        _flushRequested.TrySetResult();
        await Batcher.FlushAsync(cancellationToken).ConfigureAwait(false);
        _flushRequested = new();
    }

    public ValueTask DisposeAsync() => Batcher.DisposeAsync();

    /// <summary>Whether it is certain that nothing was stored.</summary>
    public static bool IsRefusal(Exception error) => error is ArgumentException
        or WiberApiException { Status: >= 400 and < 500, Code: not WiberErrorCodes.OutcomeUnknown };

    private ValueTask Record(BatchResult<object?> result)
    {
        if (result.Error is { } error)
        {
            if (!IsRefusal(error))
            {
                _failure = error;
                return ValueTask.FromException(error);
            }

            NoteRefusal(error);
        }

        bool isOmitted = OmitsStored && result.Answers is PublishSummary;
        for (int i = 0; !isOmitted && i < result.States.Count; i++)
        {
            _outcomes.Enqueue(new SendOutcome(result.States[i], result.Error is null ? result.Answers[i] : null, result.Error));
        }

        int pending = Interlocked.Add(ref _pending, -result.States.Count);
        long acknowledged = Interlocked.Add(ref _acknowledged, result.Answers.Count);
        Interlocked.Add(ref _duplicates, PublishTally.CountDuplicates(result.Answers));

        // Each request takes CPU time from the pipeline, so a stream that the cluster keeps up with gathers larger batches.
        bool lingers = acknowledged >= LingerAfterCount && pending > 0 && pending < result.States.Count;
        return lingers ? new ValueTask(Task.WhenAny(Task.Delay(Linger), _flushRequested.Task)) : ValueTask.CompletedTask;
    }
}

/// <summary>What came of sending a message: it was acknowledged, or refused.</summary>
/// <param name="Input">The object it was made of.</param>
/// <param name="Answer">Where it is stored; null if it was refused.</param>
/// <param name="Error">Why it was refused; null if it is stored.</param>
internal readonly record struct SendOutcome(object? Input, PublishAnswer? Answer, Exception? Error);
