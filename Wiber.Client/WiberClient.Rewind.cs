using System.Globalization;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Describes a rewind for a confirmation. It has the cluster's date, so that the user can notice a wrong one.
    /// </summary>
    internal async Task<string> DescribeRewindAsync(CancellationToken cancellationToken)
    {
        byte[] body = await _sender.SendAsync(Get("/v1/time", TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        DateTime now = Read(body, WiberJsonContext.Default.NodeTime).Time.UtcDateTime;
        return string.Create(
            CultureInfo.InvariantCulture, $"Rewind timestamps to the cluster's time, {now:yyyy-MM-dd HH:mm} UTC");
    }

    /// <summary>Rewinds timestamps to cluster time, and returns how far they were ahead.</summary>
    internal async Task<TimeSpan> RewindTimestampsAsync(CancellationToken cancellationToken)
    {
        byte[] body = await _sender.SendAsync(Change(HttpMethod.Post, "/v1/time/rewind", default), cancellationToken)
            .ConfigureAwait(false);
        return FromMicroseconds(Read(body, InternalJsonContext.Default.RewindResponse).RewoundUs);
    }
}
