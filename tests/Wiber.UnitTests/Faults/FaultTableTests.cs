using System.Net;
using Microsoft.AspNetCore.Http;
using Wiber.Client.Api;
using Wiber.Client.Faults;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Problems;
using Wiber.Node.Raft;
using Wiber.Protocol.Faults;

namespace Wiber.UnitTests.Faults;

public sealed class FaultTableTests
{
    private static readonly FaultRule Hold = new(0, new Fault(FaultKind.Hold) { Topic = "t", On = FaultPoint.Message, At = 1, Hold = true }, 1);

    private readonly SetClock _clock = new();
    private readonly FaultTable _table;

    public FaultTableTests() => _table = new FaultTable(new NodeId("n1"), _clock);

    [Fact]
    public void A_fault_expires_after_ten_minutes()
    {
        Fire(_table.Add([new FaultRule(0, new Fault(FaultKind.Cut), 0), Hold])[0]);

        _clock.Now += TimeSpan.FromMinutes(9.9);
        Assert.Equal(["Cut", "Hold"], _table.ListKinds()!);

        _clock.Now += TimeSpan.FromMinutes(0.2);
        Assert.Null(_table.ListKinds());
    }

    [Fact]
    public void A_hold_that_nobody_releases_ends_after_two_minutes()
    {
        Fire(_table.Add([Hold])[0]);
        Assert.True(_table.Record.Rules[0].IsHeld(_table.NowUs));

        _clock.Now += TimeSpan.FromMinutes(2);
        Assert.False(_table.Record.Rules[0].IsHeld(_table.NowUs));
    }

    [Fact]
    public void The_older_copy_of_a_peer_undoes_neither_a_hit_nor_a_clearing()
    {
        FaultRule rule = _table.Add([Hold])[0];
        FaultRecord older = _table.Record;
        Fire(rule);

        _table.Merge(older);
        Assert.NotNull(Assert.Single(_table.Record.Rules).Hit);

        _table.Clear(_clock.Now);
        _table.Merge(older);
        Assert.Empty(_table.Record.Rules);
    }

    [Fact]
    public void Rules_and_events_are_bounded()
    {
        _table.Add([.. Enumerable.Repeat(Hold, FaultTable.RulesMax)]);
        for (int offset = 0; offset <= FaultTable.EventsMax; offset++)
        {
            _table.Note(new FaultEvent(FaultEventKind.Acknowledged, "t", 0, offset, 1));
        }

        Assert.Throws<ProblemException>(() => _table.Add([Hold]));
        Assert.Equal(FaultTable.EventsMax, _table.ReadAll().Events.Length);
    }

    [Fact]
    public async Task Another_machine_cannot_change_faults()
    {
        var endpoint = new FaultEndpoint(_table, null!, null!, null!, null!, null!, null!, null!);
        var context = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse("192.0.2.7"), LocalIpAddress = IPAddress.Parse("192.0.2.1") } };

        foreach (RequestDelegate change in (RequestDelegate[])[endpoint.HandleAddAsync, endpoint.HandleReleaseAsync, endpoint.HandleClearAsync])
        {
            Assert.Equal(WiberErrorCodes.LocalOnly, (await Assert.ThrowsAsync<ProblemException>(() => change(context))).Problem.Code);
        }
    }

    private void Fire(FaultRule rule) => _table.Update(rule with { Hit = new FaultHit(_table.NowUs, "n1", 0, 0) });

    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch.AddYears(50);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
