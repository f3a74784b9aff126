using System.Runtime.InteropServices;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Polls jobs until they have ended. The load on the leader follows the jobs that end, not those that wait: a poll reads the first
/// unfinished jobs, which usually end next, and one page of the others in rotation.
/// </summary>
internal sealed class JobWatch
{
    private const int PauseMsMin = 25;
    private const int PauseMsMax = 1_000;

    private readonly WiberClient _client;
    private readonly string _queue;
    private readonly int _pageSize;
    private readonly QueueJob[] _jobs;
    private readonly bool[] _hasEnded;
    private readonly Dictionary<string, int> _counts = [];
    private int _rotation;

    public JobWatch(WiberClient client, string queue, IEnumerable<QueueJob> jobs, int pageSize = WiberClient.JobsPerRequest)
    {
        (_client, _queue, _pageSize, _jobs) = (client, queue, pageSize, [.. jobs]);
        _hasEnded = new bool[_jobs.Length];
        for (int i = 0; i < _jobs.Length; i++)
        {
            Record(i, _jobs[i]);
        }
    }

    /// <summary>The last known state of each job, in the given order.</summary>
    public IReadOnlyList<QueueJob> Jobs => _jobs;

    public int EndedCount { get; private set; }

    /// <summary>The number of jobs in each state.</summary>
    public IEnumerable<KeyValuePair<string, int>> Counts => _counts.Where(each => each.Value > 0);

    /// <summary>Whether the next poll should start immediately, because the last one returned many finished jobs.</summary>
    public bool IsCatchingUp { get; private set; }

    /// <param name="polled">Receives the ascending indexes of the jobs that were read, beginning with all of them.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="WiberApiException">A request was rejected.</exception>
    public async Task RunAsync(Action<IEnumerable<int>> polled, CancellationToken cancellationToken)
    {
        polled(Enumerable.Range(0, _jobs.Length));
        for (int pauseMs = PauseMsMin; EndedCount < _jobs.Length; pauseMs = Math.Min(2 * pauseMs, PauseMsMax))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(IsCatchingUp ? 0 : pauseMs), _client.Time, cancellationToken).ConfigureAwait(false);
            int endedBefore = EndedCount;
            List<int> read = await PollAsync(cancellationToken).ConfigureAwait(false);
            IsCatchingUp = 2 * (EndedCount - endedBefore) >= _pageSize && EndedCount < _jobs.Length;
            polled(read);
        }
    }

    private async Task<List<int>> PollAsync(CancellationToken cancellationToken)
    {
        List<int> first = ListUnfinished(0);
        List<int> others = ListUnfinished(Math.Max(_rotation, first[^1] + 1));
        List<int> indexes = [.. first, .. others];
        try
        {
            IReadOnlyList<QueueJob> states = await _client.SendJobsAsync(
                _queue, "status", indexes.Select(i => _jobs[i].ToRange()), cancellationToken).ConfigureAwait(false);
            foreach ((int index, QueueJob job) in indexes.Zip(states))
            {
                _counts[_jobs[index].State]--;
                Record(index, job);
            }

            _rotation = others.Count < _pageSize ? 0 : others[^1] + 1;
            return indexes;
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            // The jobs outlast the outage too.
            return [];
        }
    }

    private List<int> ListUnfinished(int from)
    {
        var indexes = new List<int>();
        while (indexes.Count < _pageSize && (from = Array.IndexOf(_hasEnded, false, from)) >= 0)
        {
            indexes.Add(from++);
        }

        return indexes;
    }

    private void Record(int index, QueueJob job)
    {
        (_jobs[index], _hasEnded[index]) = (job, job.HasEnded);
        EndedCount += job.HasEnded ? 1 : 0;
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, job.State, out _)++;
    }
}
