using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Wiber.Admin.Logs;
using Wiber.Admin.Reading;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Live.Streams;

/// <summary>The streams of one page, each under the name that the page gave it. None outlives the page or the gateway.</summary>
internal sealed partial class FollowedStreams(Outbox page, ILogger logger, CancellationToken gatewayEnding) : IAsyncDisposable
{
    private const int StreamsMax = 16;

    private readonly Dictionary<string, (CancellationTokenSource Ending, Task Running)> _streams = [];

    /// <summary>Begins a stream in the place of the one that had its name; false if there are too many.</summary>
    public async Task<bool> BeginAsync(string id, Func<CancellationToken, Task> run)
    {
        await EndAsync(id);
        if (_streams.Count >= StreamsMax)
        {
            return false;
        }

        var ending = CancellationTokenSource.CreateLinkedTokenSource(gatewayEnding);
        CancellationToken token = ending.Token;
        _streams[id] = (ending, Task.Run(() => RunAsync(id, run, token), CancellationToken.None));
        return true;
    }

    /// <summary>Ends a stream; one that is not there has ended.</summary>
    public async Task EndAsync(string id)
    {
        if (_streams.Remove(id, out (CancellationTokenSource Ending, Task Running) stream))
        {
            await stream.Ending.CancelAsync();
            await stream.Running;
            stream.Ending.Dispose();
        }
    }

    /// <summary>Ends all, and waits only when all have been told.</summary>
    public async ValueTask DisposeAsync()
    {
        string[] ids = [.. _streams.Keys];
        await Task.WhenAll(_streams.Values.Select(stream => stream.Ending.CancelAsync()));
        foreach (string id in ids)
        {
            await EndAsync(id);
        }
    }

    /// <summary>Ends without an exception, so that ending one stream cannot keep another from it.</summary>
    private async Task RunAsync(string id, Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        try
        {
            await run(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // As it was asked to.
        }
#pragma warning disable CA1031 // A stream that fails must not end the others, and is told.
        catch (Exception error)
#pragma warning restore CA1031
        {
            LogFailure(logger, error, id);
            var told = new NoticeFrame(id, GatewayProblem.FailureDetail) { HasEnded = true };
            page.Replace($"{id}/failure", told.ToJson());
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "the stream {Stream} failed")]
    private static partial void LogFailure(ILogger logger, Exception error, string stream);
}

/// <summary>Follows a topic, whichever nodes come and go, and even before it exists.</summary>
internal sealed class TopicStream(GatewayContext gateway, Outbox page, string id, LiveCommand command)
{
    private const int MessagesMax = 500;

    private static readonly TimeSpan WindowMax = TimeSpan.FromMinutes(1);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        int payloadCharsMax = Math.Clamp(
            command.PayloadCharsMax ?? GatewayLimits.HeadCharsMax, 0, GatewayLimits.FollowedPayloadCharsMax);
        var view = new ReadableView();
        try
        {
            MessageFilter filter = command.ToFilter();
            await foreach (IReadOnlyList<Message> batch in Batches.OfAsync(
                ending => Messages(filter, ending), MessagesMax, cancellationToken))
            {
                int leftOut = command.IsThinned ? view.CountLeftOut(batch.Count) : 0;
                var frame = new MessagesFrame(id, [.. batch.Skip(leftOut).Select(message => MessageHead.Of(message, payloadCharsMax))])
                {
                    LeftOut = leftOut,
                    LeftOutEnds = [.. batch.Take(leftOut)
                        .GroupBy(message => message.Partition)
                        .Select(group => new MessagePlace(group.Key, group.Max(message => message.Offset)))],
                };
                await page.AddAsync(frame.ToJson(), cancellationToken);
            }
        }
        catch (Exception error) when (error is WiberApiException or FormatException)
        {
            string detail = error is WiberApiException api ? api.Detail : error.Message;
            await page.AddAsync(new NoticeFrame(id, detail) { HasEnded = true }.ToJson(), cancellationToken);
        }
    }

    private IAsyncEnumerable<Message> Messages(MessageFilter filter, CancellationToken cancellationToken)
    {
        FetchStart start = command.ToStart();
        if (command.WindowMs is { } windowMs)
        {
            // A read that waits holds what it has at a node, where it can be seen and let go.
            var order = new TimestampOrder
            {
                Window = TimeSpan.FromMilliseconds(Math.Clamp(windowMs, 0, WindowMax.TotalMilliseconds)),
            };
            return gateway.Follower.ReceiveOrderedAsync(
                command.Topic!, start, order, command.Partition, filter, cancellationToken);
        }

        var source = new ClusterSource(gateway.Follower, command.Topic!, command.Partition, filter);
        return new TopicReader(source, Tell).FollowAsync(start, cancellationToken);
    }

    /// <summary>What following waits for is news to the page, and not worth waiting for it.</summary>
    private void Tell(string detail) => page.Replace($"{id}/notice", new NoticeFrame(id, detail).ToJson());
}

/// <summary>
/// How many of the messages that come a table can show to a reader: as many as it has rows at once, then so many a second. The link
/// to the page is kept free by it.
/// </summary>
/// <param name="clock">The time.</param>
internal sealed class ReadableView(TimeProvider? clock = null)
{
    private const double RowsMax = 200;
    private const double RowsPerSecond = 40;

    private readonly TimeProvider _clock = clock ?? TimeProvider.System;
    private double _free = RowsMax;
    private long? _counted;

    /// <summary>How many of so many new messages to leave out; never the newest one.</summary>
    public int CountLeftOut(int count)
    {
        long now = _clock.GetTimestamp();
        double seconds = _counted is { } last ? _clock.GetElapsedTime(last, now).TotalSeconds : 0;
        _counted = now;
        _free = Math.Min(RowsMax, _free + (seconds * RowsPerSecond));
        int shown = Math.Min(count, Math.Max(1, (int)_free));
        _free = Math.Max(0, _free - shown);
        return count - shown;
    }
}

/// <summary>Follows the output of a job. A long poll would hold one of the six connections that a browser opens to a host.</summary>
internal sealed class JobStream(GatewayContext gateway, Outbox page, string id, QueueJob job)
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await foreach (JobLinePage next in gateway.Client.FollowPagesAsync(job.Queue, job.ToRange(), cancellationToken))
            {
                var frame = new JobLinesFrame(id, next.Lines, IsLast: next is { Next: null, Job.HasEnded: true });
                await page.AddAsync(JsonSerializer.SerializeToUtf8Bytes(frame, GatewayJsonContext.Default.JobLinesFrame), cancellationToken);
            }
        }
        catch (Exception error) when (error is WiberApiException or ArgumentException)
        {
            string detail = (error as WiberApiException)?.Detail ?? error.Message;
            await page.AddAsync(new NoticeFrame(id, detail) { HasEnded = true }.ToJson(), cancellationToken);
        }
    }
}

/// <summary>Follows the log of a node, also over its restarts.</summary>
internal sealed class NodeLogStream(NodeLog log, Outbox page, string id, int tail)
{
    private const int LinesMax = 500;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        Task ReportAsync(string detail) => page.AddAsync(new NoticeFrame(id, detail).ToJson(), cancellationToken);
        int lines = Math.Clamp(tail, 0, GatewayLimits.TailLinesMax);
        try
        {
            await foreach (IReadOnlyList<string> batch in Batches.OfAsync(
                ending => log.FollowAsync(lines, ReportAsync, ending), LinesMax, cancellationToken))
            {
                await page.AddAsync(new LogFrame(id, batch).ToJson(), cancellationToken);
            }
        }
        catch (Exception error) when (error is WiberApiException or IOException or UnauthorizedAccessException)
        {
            await page.AddAsync(new NoticeFrame(id, error.Message) { HasEnded = true }.ToJson(), cancellationToken);
        }
    }
}

/// <summary>Puts together what comes at once.</summary>
internal static class Batches
{
    /// <summary>Everything that is there without waiting for it, in lists of a limited length.</summary>
    /// <remarks>Whoever takes them may stop at any of them; the source is then cancelled and awaited.</remarks>
    public static async IAsyncEnumerable<IReadOnlyList<T>> OfAsync<T>(
        Func<CancellationToken, IAsyncEnumerable<T>> source,
        int countMax,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        IAsyncEnumerator<T> items = source(ending.Token).GetAsyncEnumerator(ending.Token);
        Task<bool> next = Task.FromResult(true);
        var batch = new List<T>();
        try
        {
            while (true)
            {
                next = items.MoveNextAsync().AsTask();
                if (batch.Count >= countMax || (batch.Count > 0 && !next.IsCompleted))
                {
                    yield return batch;
                    batch = [];
                }

                if (!await next)
                {
                    break;
                }

                batch.Add(items.Current);
            }

            if (batch.Count > 0)
            {
                yield return batch;
            }
        }
        finally
        {
            // A batch is given while the next item is awaited, and an iterator that runs cannot be disposed of.
            await ending.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await items.DisposeAsync();
        }
    }
}
