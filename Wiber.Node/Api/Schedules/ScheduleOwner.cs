using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Model;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Schedules;

/// <summary>Checks that the owner of a schedule may still publish its message.</summary>
internal static class ScheduleOwner
{
    public static bool HasLostAccess(DelayedDelivery delays, Authenticator? authenticator, ScheduleDefinition schedule)
    {
        authenticator?.Refresh();
        return HasLostAccess(authenticator?.Store.Entries ?? [], schedule.Owner, schedule.Topic, delays.Now.Date);
    }

    /// <summary>Whether a revocation has paused the schedule, and no later token has its owner's name.</summary>
    public static bool IsRevoked(
        Authenticator? authenticator, StoredSchedule schedule) => schedule.State == ScheduleState.OwnerRevoked
        && authenticator?.Store.Entries.Any(token => token.Name == schedule.Definition.Owner) != true;

    /// <summary>An unknown owner keeps its access, because its token may be in the file of another node.</summary>
    public static bool HasLostAccess(IEnumerable<TokenEntry> tokens, string owner, string topic, DateTimeOffset now) =>
        tokens.Where(token => token.Name == owner).ToArray() is [_, ..] known
        && Array.TrueForAll(
            known, token => token.ExpiresAt <= now || !Authorization.Allows(token.Rights, ClientAction.Publish, topic));
}
