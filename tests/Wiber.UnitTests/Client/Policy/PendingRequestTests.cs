using Wiber.Client;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.UnitTests.Client.Policy;

/// <summary>Goal: only real progress keeps a request alive. Method: a minute of scripted samples of its connection.</summary>
public sealed class PendingRequestTests
{
    private static readonly Uri Node = new("https://n1");
    private static readonly ApiRequest Write = ApiRequest.Get("/", timeoutMs: 3_000) with { Method = HttpMethod.Post };

    private readonly ClientPolicy _policy = new(new LinkTable([Node]), new WiberClientOptions(), new Random(1));

    [Theory]
    [InlineData("an upload advances", false, 1, 1_000_000, false, true)]
    [InlineData("an upload is stuck", false, 0, 1_000_000, false, false)]
    [InlineData("a pipeline delivers its backlog", true, 1, 1_000_000, false, true)]
    [InlineData("the kernel of a suspended node acknowledges each message", true, 1, 0, false, false)]
    [InlineData("a response waits for the thread pool", false, 0, 0, true, true)]
    [InlineData("the responses of a pipeline wait for the thread pool", true, 0, 1_000_000, true, true)]
    [InlineData("a TLS session ticket is unread while an upload is stuck", false, 0, 1_000_000, true, false)]
    public void The_byte_counts_decide(string situation, bool isPipelined, int bytesPerMs, int backlog, bool hasUnread, bool survives)
    {
        PendingKind kind = isPipelined ? PendingKind.Pipelined : PendingKind.Failover;
        var request = new PendingRequest(_policy.Links, kind, Write, Node, _policy.Links.Resolve(Node));

        bool hasSurvived = Survives(request, now =>
            _policy.NoteSample(request, new ByteCounts(this, Received: 0, (now * bytesPerMs) + backlog, now * bytesPerMs, hasUnread)));

        Assert.True(hasSurvived == survives, situation);
    }

    [Fact]
    public void A_call_waits_while_the_handshakes_ahead_of_it_succeed()
    {
        PendingRequest request = new Call(_policy, Write).CreateAttempt();
        var setup = new ConnectionSetup(_policy.Links, Node, request);

        Assert.True(Survives(request, _ =>
        {
            setup.NoteQueueAdvanced();
            _policy.NoteSample(request, counts: null);
        }));
    }

    [Fact]
    public void A_request_does_not_expire_while_its_sample_is_due() => Assert.True(Survives(new Call(_policy, Write).CreateAttempt(), _ => { }));

    private bool Survives(PendingRequest request, Action<long> report)
    {
        _policy.Begin(request);
        return Enumerable.Range(1, 240).All(step =>
        {
            report(_policy.Time.Now = step * 250);
            return _policy.Tick().Count == 0;
        });
    }
}
