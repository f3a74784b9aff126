using Wiber.Client.Security;
using Wiber.Node.Api.Schedules;
using Wiber.Platform.Security;

namespace Wiber.UnitTests.Api.Schedules;

/// <summary>A schedule publishes only while its owner could.</summary>
public sealed class ScheduleOwnerTests
{
    [Theory]
    [InlineData("ana", ApiRole.Write, 1, false)]
    [InlineData("ana", ApiRole.Write, 0, true)]
    [InlineData("ana", ApiRole.Read, 1, true)]
    [InlineData("bo", ApiRole.Read, 0, false)]
    public void An_expired_or_narrowed_owner_loses_access(string name, ApiRole role, int daysLeft, bool expected)
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        var token = new TokenEntry(name, role, default) { ExpiresAt = now.AddDays(daysLeft) };

        Assert.Equal(expected, ScheduleOwner.HasLostAccess([token], "ana", "jobs", now));
    }
}
