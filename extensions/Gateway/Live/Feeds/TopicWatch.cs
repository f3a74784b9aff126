using System.Diagnostics;
using Wiber.Client;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The topics, asked for once for all feeds, with what came to each of late.</summary>
/// <param name="client">Asks the cluster.</param>
/// <param name="ending">Cancelled when the gateway ends: one who looks must not end the question of another.</param>
internal sealed class TopicWatch(WiberClient client, CancellationToken ending)
{
    /// <summary>An answer is good for so long, and for longer where it takes long to make.</summary>
    private static readonly TimeSpan FreshMin = TimeSpan.FromMilliseconds(900);

    /// <summary>Never for longer: one that was slow for once, on a busy machine, must not keep pages from what is new.</summary>
    private static readonly TimeSpan FreshMax = TimeSpan.FromSeconds(5);

    /// <summary>At most this part of the time is spent on the question: a cluster may have thousands of topics.</summary>
    private const int RestPerWork = 20;

    /// <summary>Over how long a rate is taken.</summary>
    private static readonly TimeSpan RateWindow = TimeSpan.FromSeconds(10);

    private readonly Lock _sync = new();
    private readonly Queue<(long At, Dictionary<string, long> Ends)> _ends = new();
    private readonly Dictionary<string, long> _grownAt = [];
    private Task<TopicLook>? _asking;
    private long _freshUntil;

    /// <summary>What the cluster said a moment ago.</summary>
    /// <exception cref="WiberApiException">No node answers.</exception>
    public Task<TopicLook> LookAsync(CancellationToken cancellationToken)
    {
        lock (_sync)
        {
            bool isGood = _asking is { } asked
                && (!asked.IsCompleted || (asked.IsCompletedSuccessfully && Environment.TickCount64 < _freshUntil));
            _asking = isGood ? _asking : AskAsync();
            return _asking!.WaitAsync(cancellationToken);
        }
    }

    /// <summary>For how long an answer is good that took so long.</summary>
    internal static TimeSpan FreshFor(TimeSpan work) =>
        TimeSpan.FromTicks(Math.Clamp(work.Ticks * RestPerWork, FreshMin.Ticks, FreshMax.Ticks));

    private async Task<TopicLook> AskAsync()
    {
        long begun = Stopwatch.GetTimestamp();
        IReadOnlyList<TopicDescription> topics = await client.GetTopicsAsync(ending);
        TimeSpan fresh = FreshFor(Stopwatch.GetElapsedTime(begun));
        lock (_sync)
        {
            long now = Environment.TickCount64;
            _freshUntil = now + (long)fresh.TotalMilliseconds;
            Dictionary<string, long> ends = topics.ToDictionary(topic => topic.Topic, EndOf);
            while (_ends.Count > 0 && now - _ends.Peek().At > RateWindow.TotalMilliseconds + fresh.TotalMilliseconds)
            {
                _ends.Dequeue();
            }

            NoteGrowth(ends, now);
            WatchedTopic[] watched = [.. topics.Select(topic => Watch(topic, ends[topic.Topic], now))];
            _ends.Enqueue((now, ends));
            return new TopicLook(DateTimeOffset.UtcNow, watched);
        }
    }

    private void NoteGrowth(Dictionary<string, long> ends, long now)
    {
        if (_ends.Count == 0)
        {
            return;
        }

        Dictionary<string, long> before = _ends.Last().Ends;
        foreach (string gone in _grownAt.Keys.Where(topic => !ends.ContainsKey(topic)).ToArray())
        {
            _grownAt.Remove(gone);
        }

        foreach ((string topic, long end) in ends)
        {
            if (end != before.GetValueOrDefault(topic))
            {
                _grownAt[topic] = now;
            }
        }
    }

    private WatchedTopic Watch(TopicDescription topic, long end, long now)
    {
        double? rate = null;
        if (_ends.TryPeek(out (long At, Dictionary<string, long> Ends) oldest) && now > oldest.At)
        {
            // A topic that was made since began with nothing; one that was made again has fewer than before.
            long come = Math.Max(end - oldest.Ends.GetValueOrDefault(topic.Topic), 0);
            rate = Math.Round(come * 1000.0 / (now - oldest.At), 1);
        }

        return new WatchedTopic(topic, end, rate, _grownAt.TryGetValue(topic.Topic, out long grown) ? grown : null);
    }

    private static long EndOf(TopicDescription topic) => topic.Partitions.Sum(partition => partition.EndOffset);
}

/// <summary>All topics at one moment.</summary>
internal sealed record TopicLook(DateTimeOffset At, IReadOnlyList<WatchedTopic> Topics);

/// <summary>A topic that is looked at again and again.</summary>
/// <param name="Topic">What the cluster says of it.</param>
/// <param name="EndOffset">Messages that it ever had, in all partitions.</param>
/// <param name="Rate">Messages a second, over the last seconds; null after the first look.</param>
/// <param name="GrownAt">When it was last seen to have more than before, in milliseconds of this machine's clock; null if never.</param>
internal sealed record WatchedTopic(TopicDescription Topic, long EndOffset, double? Rate, long? GrownAt);
