using Microsoft.Extensions.Logging;
using Wiber.Gateway.Conversations;
using Wiber.Gateway.DeadLetters;
using Wiber.Gateway.Live;
using Wiber.Gateway.Live.Feeds;

namespace Wiber.Gateway.Hosting;

/// <summary>
/// The endpoints that cache what one token sees. Admins share a scope. Every other login has its own, whose requests carry its
/// token, so the nodes enforce its rights.
/// </summary>
internal sealed class GatewayScope
{
    public GatewayScope(GatewayContext gateway, ILoggerFactory loggers)
    {
        Gateway = gateway;
        Hub = new LiveHub(gateway, Lags, loggers.CreateLogger<LiveHub>());
        Live = new LiveEndpoint(gateway, Hub, loggers.CreateLogger<LiveEndpoint>());
        DeadLetters = new DeadLettersEndpoint(gateway);
        Schedules = new SchedulesEndpoint(gateway);
        Conversations = new ConversationEndpoint(gateway);
    }

    public GatewayContext Gateway { get; }

    public GroupLags Lags { get; } = new();

    public LiveHub Hub { get; }

    public LiveEndpoint Live { get; }

    public DeadLettersEndpoint DeadLetters { get; }

    public SchedulesEndpoint Schedules { get; }

    public ConversationEndpoint Conversations { get; }
}
