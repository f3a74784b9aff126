using Wiber.Client;

namespace Wiber.Fixtures.Client.Consuming;

/// <summary>Timeouts that a busy machine does not reach.</summary>
internal static class LongTimeouts
{
    public static readonly TimeSpan Session = TimeSpan.FromMinutes(5);

    public static readonly WiberClientOptions Client = Of(TimeSpan.FromMinutes(1));

    public static WiberClientOptions Of(TimeSpan timeout) =>
        new WiberClientOptions { AttemptTimeout = timeout, ConnectTimeout = timeout, StatusTimeout = timeout }.WithIdleTimeout(timeout);
}
