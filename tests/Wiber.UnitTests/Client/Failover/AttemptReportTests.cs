using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: a log of what a client tells stays readable, whatever the cluster does. Method: an outage of 20 s by a clock of the
/// test's own, and a node that never answers for a client that gives up.
/// </summary>
public sealed class AttemptReportTests
{
    private static readonly Uri Node = new("http://n1:1");
    private static readonly Uri Other = new("http://n2:1");

    private readonly ManualClock _clock = new();
    private readonly List<string> _told = [];

    [Fact]
    public void An_outage_is_told_once_then_at_growing_intervals_and_once_when_it_is_over()
    {
        AttemptReport report = CreateReport();

        FailFor(report, TimeSpan.FromSeconds(20));
        report.NoteAnswer(Other);
        report.NoteAnswer(Other);

        Assert.Equal(
            [
                "n1:1 is away; trying n2:1",
                "n1:1 is away; 101 attempts failed in 1.0 s; trying n2:1",
                "n1:1 is away; 301 attempts failed in 3.0 s; trying n2:1",
                "n1:1 is away; 701 attempts failed in 7.0 s; trying n2:1",
                "n1:1 is away; 1501 attempts failed in 15.0 s; trying n2:1",
                "n2:1 is responding; 2000 attempts failed in 20.0 s",
            ],
            _told);
    }

    [Fact]
    public void Another_node_that_takes_over_at_once_is_no_end_of_an_outage()
    {
        AttemptReport report = CreateReport();

        report.NoteFailure("n1:1 is away", Other, TimeSpan.FromMilliseconds(20));
        report.NoteAnswer(Other);

        Assert.Equal(["n1:1 is away; trying n2:1 in 20 ms"], _told);
    }

    [Fact]
    public void Failures_that_come_and_go_are_told_as_rarely_as_those_that_stay()
    {
        AttemptReport report = CreateReport();

        for (int i = 0; i < 6_000; i++)
        {
            FailFor(report, TimeSpan.FromMilliseconds(50));
            report.NoteAnswer(Node);
            _clock.Advance(TimeSpan.FromMilliseconds(50));
        }

        // Ten minutes: after 0, 1, 3, 7, 15, 31 and 63 s, and then once a minute.
        Assert.InRange(_told.Count, 10, 17);
        _clock.Advance(TimeSpan.FromHours(1));
        _told.Clear();
        FailFor(report, TimeSpan.FromSeconds(2));
        Assert.Equal(2, _told.Count);
    }

    [Fact]
    public void A_leader_is_told_once_however_many_calls_are_sent_to_it()
    {
        AttemptReport report = CreateReport();

        report.NoteRedirect(Node);
        report.NoteRedirect(Node);
        report.NoteRedirect(Other);

        Assert.Equal(["redirected to the leader at n1:1", "redirected to the leader at n2:1"], _told);
    }

    [Fact]
    public async Task Who_gives_up_is_told_of_no_node_that_did_not_answer_in_time()
    {
        var told = new ConcurrentQueue<string>();
        using var release = new SemaphoreSlim(0);
        await using FakeApiNode node = await FakeApiNode.StartAsync((_, _) => release.WaitAsync());
        using var client = new WiberClient([node.Uri], new WiberClientOptions { Report = told.Enqueue });
        using var end = new CancellationTokenSource();

        Task[] calls =
        [
            client.PublishAsync("t", OutgoingMessage.Text("x"), cancellationToken: end.Token),
            client.FetchAsync("t", FetchStart.Latest, cancellationToken: end.Token),
        ];
        await PublishTests.WaitUntilAsync(() => node.Requests.Count == calls.Length);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls[0]);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls[1]);
        release.Release(calls.Length);

        Assert.Empty(told);
    }

    private AttemptReport CreateReport() => new(_told.Add, _clock);

    private void FailFor(AttemptReport report, TimeSpan duration)
    {
        var pause = TimeSpan.FromMilliseconds(10);
        for (TimeSpan passed = TimeSpan.Zero; passed < duration; passed += pause)
        {
            report.NoteFailure("n1:1 is away", Other, TimeSpan.Zero);
            _clock.Advance(pause);
        }
    }
}
