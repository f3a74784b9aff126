using Wiber.Node.Broker.StateMachine;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>Finds the tokens that expire soon, and that own a schedule or were used at this node since it started.</summary>
internal static class ExpiringTokens
{
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(7);

    /// <summary>The earliest first. A secret that a rotation has replaced is meant to expire.</summary>
    public static IEnumerable<TokenEntry> List(MessageBroker broker, Authenticator? authenticator)
    {
        DateTimeOffset limit = DateTimeOffset.UtcNow + WarningPeriod;
        return (authenticator?.Store.Grants ?? [])
            .Where(grant => grant.Entry.ExpiresAt <= limit && !grant.Entry.IsPrevious)
            .Where(grant => grant.IsUsed || broker.Schedules.CountByOwner().ContainsKey(grant.Name))
            .Select(grant => grant.Entry)
            .OrderBy(token => token.ExpiresAt)
            .DistinctBy(token => token.Name);
    }
}
