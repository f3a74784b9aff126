using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing.Jobs;

namespace Wiber.Trials.Workers;

/// <summary>
/// Polls the group's description, and records when its offset first passed each job. That time is never earlier than the real
/// acknowledgement, so a finding that relies on it is real. A queue's offset stops at its first unfinished job and can be much
/// later; <see cref="JobChecker"/> covers that interval by rejecting every repeat that no crash explains.
/// </summary>
internal sealed class AcknowledgementWatch(WiberClient client)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<(int Partition, long Offset), long> _times = new();
    private readonly Dictionary<int, long> _committed = [];

    public int Count => _times.Count;

    public long? Find(int partition, long offset) => _times.TryGetValue((partition, offset), out long time) ? time : null;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                GroupDescription group = await client.GetGroupAsync(JobPlan.Group, CancellationToken.None);
                long now = JobHistory.Now;
                foreach (GroupPartition partition in group.Partitions)
                {
                    long offset = _committed.GetValueOrDefault(partition.Partition);
                    for (; offset < partition.Offset; offset++)
                    {
                        _times.TryAdd((partition.Partition, offset), now);
                    }

                    _committed[partition.Partition] = offset;
                }
            }
            catch (WiberApiException error) when (error.IsTransient || error.Code == WiberErrorCodes.UnknownGroup)
            {
                // No worker has joined yet, or the node was killed.
            }

            await Task.Delay(Interval, CancellationToken.None);
        }
    }
}
