namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Asks all nodes to reclaim space, and returns the log index of the request.</summary>
    internal async Task<long> RequestReclaimAsync(CancellationToken cancellationToken)
    {
        byte[] body = await _sender.SendAsync(Change(HttpMethod.Post, "/v1/reclaim", default), cancellationToken)
            .ConfigureAwait(false);
        return Read(body, WiberJsonContext.Default.ReclaimResponse).Index;
    }
}
