using System.Net;
using Wiber.Client.Security;
using Wiber.Fixtures.Api.OpenApi;
using Wiber.Node.Api.Security;
using Wiber.Testing;

namespace Wiber.UnitTests.Api.Security;

/// <summary>Goal: clients can neither flood the audit log nor forge its lines.</summary>
public sealed class AuditLogTests
{
    private readonly RecordedLog _log = new();

    [Fact]
    public async Task A_flood_of_rejected_logins_is_counted_and_hides_no_admin_action()
    {
        var clock = new ManualTimers();
        var audit = new AuditLog(_log, clock);

        for (int i = 0; i < 1_000; i++)
        {
            audit.RejectedLogin(new ClientOrigin("http", new IPAddress(i / 2)), "unknown token");
        }

        audit.Action("DELETE /v1/topics/t", "me");
        audit.Action("DELETE /v1/topics/t", "me");
        audit.Action("GET /v1/clients", "me", isRead: true);
        audit.Action("GET /v1/clients", "me", isRead: true);
        Assert.Equal(
            ["DELETE /v1/topics/t by me", "DELETE /v1/topics/t by me", "GET /v1/clients by me"],
            _log.Lines.Skip(AuditLog.RejectionsPerWindowMax));

        clock.FireAll();
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(_log.Lines.Contains("omitted 940 more rejected logins of the last minute from this log")),
            "the count");
        audit.RejectedLogin(new ClientOrigin("kafka", IPAddress.Loopback), "no token");
        Assert.Equal("rejected a login from 127.0.0.1 (kafka): no token", _log.Lines.Last());
    }

    [Fact]
    public void A_clients_text_is_escaped_and_a_token_in_it_is_masked()
    {
        new AuditLog(_log, new ManualTimers()).Denied($"ManageGroup a\n\u001b[2J {ApiToken.Create()}", "me");

        Assert.Equal([@"denied ManageGroup a\n\x1b[2J wiber_*** to me"], _log.Lines);
    }

    private sealed class ManualTimers : TimeProvider
    {
        private readonly List<Action> _timers = [];

        public void FireAll() => _timers.ForEach(fire => fire());

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _timers.Add(() => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
