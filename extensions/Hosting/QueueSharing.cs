using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Hosting;

/// <summary>
/// Remembers which queues have had another worker since the host started. It polls, because that worker may be restarting when a
/// job for it arrives.
/// </summary>
internal sealed class QueueSharing(WiberClient client, DeployTiming timing) : BackgroundService
{
    private readonly ConcurrentDictionary<string, bool> _wasShared = new(StringComparer.Ordinal);

    public void Watch(string queue) => _wasShared.TryAdd(queue, false);

    public bool WasShared(string queue) => _wasShared.GetValueOrDefault(queue);

    /// <summary>Returns null if the cluster does not respond, or does not have the queue.</summary>
    public async Task<GroupDescription?> ObserveAsync(string queue, CancellationToken cancellationToken)
    {
        try
        {
            GroupDescription group = await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false);
            _wasShared.TryUpdate(queue, group.Members.Count > 1, comparisonValue: false);
            return group;
        }
        catch (WiberApiException)
        {
            return null;
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            while (_wasShared.Any(each => !each.Value))
            {
                await Task.Delay(timing.SharingCheck, client.Time, stoppingToken).ConfigureAwait(false);
                foreach (string queue in _wasShared.Keys.Where(each => !WasShared(each)))
                {
                    await ObserveAsync(queue, stoppingToken).ConfigureAwait(false);
                }
            }
        }
        catch (Exception) when (stoppingToken.IsCancellationRequested)
        {
            // The host is stopping.
        }
    }
}
