using System.Collections.Concurrent;
using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.Platform.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Security;

/// <summary>Goal: routine work with a team's token stops nothing silently. Method: one node in this process.</summary>
public sealed class TokenRotationTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private const string Rarely = "0 0 29 2 *";

    private readonly WiberClient _admin = Connect(node, node.TokenOf(ApiRole.Admin));

    private TokenManager Manager => new(_admin, node.Cluster);

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task A_token_is_rotated_under_a_running_service_worker_schedule_and_Kafka_client()
    {
        string path = PathOf("team");
        string old = await CreateAsync("team");
        using WiberClient service = Connect(node, old, path), workerClient = Connect(node, old, path);
        await service.CreateScheduleAsync("team-tick", "* * * * * *", "team.ticks", "tick");
        await service.PublishAsync("team.kafka", "first");
        await service.PublishAsync("team.jobs", "first");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.FindTopic("team.ticks") is not null), "the topic of the ticks");
        await node.StoreOldQueueAsync("team-work", "team.jobs", "team.ticks");
        await using GroupConsumer worker =
            await GroupConsumer.JoinAsync(workerClient, "team-work", new() { Topics = ["team.jobs", "team.ticks"], Queue = true });
        using KafkaWire oldWire = await KafkaWire.ConnectAsync(node, old);
        var producer = new WireProducer(oldWire, "team-import");
        using var stop = new CancellationTokenSource();
        using var stopWorker = new CancellationTokenSource();
        var handled = new ConcurrentQueue<Message>();
        int sent = 1;
        Task working = worker.HandleUntilAsync(HandleAsync, stopWorker.Token, CancellationToken.None);
        Task serving = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => ServeAsync()));
        try
        {
            Assert.Equal(KafkaError.None, await producer.InitAsync(timeoutMs: 600_000));
            await WorkAsync();
            await Manager.RotateAsync("team", new TokenRotation(), path, default);
            await WorkAsync();

            // The open transaction continues with the new secret.
            using KafkaWire newWire = await KafkaWire.ConnectAsync(node, ApiToken.ReadFile(path));
            producer = producer with { Wire = newWire };
            await EndGraceAsync("team");
            Assert.Null(await oldWire.ReceiveAsync());
            await WorkAsync();
            Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: true));
        }
        finally
        {
            await stop.CancelAsync();
            await serving;
        }

        await service.CreateScheduleAsync("team-tick", "* * * * * *", "team.ticks", "tick");
        await service.RemoveScheduleAsync("team-tick");
        await TestCluster.WaitUntilAsync(() => worker.IsQueueDrainedAsync(), "the remaining jobs");
        await stopWorker.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => working);
        Assert.Equal(sent, Count("team.jobs"));
        long[] runs =
        [
            .. handled.Where(each => each.Topic == "team.ticks")
                .Select(each => DateTimeOffset.Parse(each.Id!.Split('@')[1], null).ToUnixTimeSeconds()).Order(),
        ];
        Assert.Equal(runs.Select((_, i) => runs[0] + i), runs);
        using WiberClient late = Connect(node, old);
        Assert.Contains("was rotated", (await Assert.ThrowsAsync<WiberApiException>(() => late.GetOwnTokenAsync())).Detail, StringComparison.Ordinal);

        int Count(string topic) => handled.Count(each => each.Topic == topic);

        Task HandleAsync(Message message, CancellationToken _)
        {
            handled.Enqueue(message);
            return Task.CompletedTask;
        }

        async Task ServeAsync()
        {
            while (!stop.IsCancellationRequested)
            {
                await service.PublishAsync("team.jobs", "job");
                Interlocked.Increment(ref sent);
                await Task.Delay(50);
            }
        }

        async Task WorkAsync()
        {
            (int jobs, int ticks) = (Volatile.Read(ref sent), Count("team.ticks"));
            await TestCluster.WaitUntilAsync(() => Task.FromResult(Count("team.jobs") > jobs && Count("team.ticks") > ticks), "a job and a run");
            Assert.Equal(KafkaError.None, await producer.SendAsync("team.kafka", "record"));
        }
    }

    [Fact]
    public async Task An_admin_rotates_its_own_file_token_and_no_other_file_is_replaced()
    {
        string old = await node.AddTokenAsync("own", ApiRole.Admin, TokenRights.Of(ApiRole.Admin));
        Grant grant = node.Get<Authenticator>().TryAuthenticate(old)!;
        await CreateAsync("other");
        using WiberClient own = Connect(node, old);
        var manager = new TokenManager(own, node.Cluster);
        await Assert.ThrowsAsync<SecurityFileException>(() => manager.RotateAsync("own", new TokenRotation(), PathOf("other"), default));
        await Assert.ThrowsAsync<WiberApiException>(() => manager.RotateAsync("unknown", new TokenRotation(), PathOf("own"), default));

        await manager.RotateAsync("own", new TokenRotation(), PathOf("own"), default);
        Assert.False(grant.Revoked.IsCancellationRequested);
        Assert.NotNull((await own.GetOwnTokenAsync()).ExpiresAt);
        Assert.NotNull((await own.GetTokensAsync()).Tokens.Single(each => each.Name == "own").PreviousExpiresAt);

        await manager.RotateAsync("own", new TokenRotation(GraceMs: 0), PathOf("own"), default);
        Assert.Null(node.Get<Authenticator>().TryAuthenticate(old));
        Assert.NotNull(new TokenTable(TokenFile.Read(node.Cluster.Security.Tokens!)).Find(ApiToken.ReadFile(PathOf("own"))));
        Assert.True(TokenFile.RemoveAndCheckRotated(node.Cluster.Security.Tokens!, "own"));
    }

    [Fact]
    public async Task A_rotation_loses_no_login_silently()
    {
        using WiberClient own = Connect(node, await node.AddTokenAsync("remote", ApiRole.Admin, TokenRights.Of(ApiRole.Admin)));
        var manager = new TokenManager(own, null);
        await CreateAsync("foreign");
        await File.WriteAllTextAsync(PathOf("foreign"), ApiToken.Create());

        await Assert.ThrowsAsync<SecurityFileException>(() => manager.RotateAsync("foreign", new TokenRotation(), PathOf("foreign"), default));
        await Assert.ThrowsAsync<WiberApiException>(() => manager.RotateAsync("remote", new TokenRotation(GraceMs: 0), null, default));
        RotatedToken rotated = await manager.RotateAsync("remote", new TokenRotation(), null, default);

        Assert.Contains(rotated.Warnings, each => each.Contains("your own login", StringComparison.Ordinal));
        Assert.Contains(rotated.Warnings, each => each.Contains("lacks the new secret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_revocation_lists_what_stops_and_an_admin_resumes_without_taking_the_schedule()
    {
        string token = await CreateAsync("gone");
        using WiberClient team = Connect(node, token);
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, token);
        await team.CreateScheduleAsync("gone-tick", Rarely, "gone.ticks", "tick");
        await new WireProducer(wire, "gone-import").InitAsync();
        using var join = new HttpRequestMessage(HttpMethod.Put, "/v1/groups/gone-work/members/w")
        {
            Content = new StringContent("""{"topics":["gone.ticks"],"sessionTimeoutMs":300000}"""),
            Headers = { Authorization = new("Bearer", token) },
        };
        using var http = new HttpClient { BaseAddress = node.Http.BaseAddress };
        (await http.SendAsync(join)).EnsureSuccessStatusCode().Dispose();

        TokenChange change = await _admin.RevokeTokenAsync("gone");

        Assert.Equal(["gone-tick", "gone-work", "gone-import"], change.DescribeStopped().SkipLast(1).Select(line => line.Split(": ")[1]));
        Assert.True(change.ClosedConnections > 0);
        Assert.True(await _admin.ResumeScheduleAsync("gone-tick") is { Owner: "gone", Paused: false, Error: null });
    }

    [Fact]
    public async Task The_schedule_of_an_expired_token_stays_with_its_team_and_continues_after_a_rotation()
    {
        using WiberClient team = Connect(node, await CreateAsync("late"));
        await team.CreateScheduleAsync("late-tick", Rarely, "late.ticks", "tick");
        await node.Get<TokenChanges>().UpdateAsync(
            Caller.Cluster, "late", entry => entry! with { ExpiresAt = DateTimeOffset.UtcNow.AddDays(-1) }, default);

        await Assert.ThrowsAsync<WiberApiException>(() => _admin.ResumeScheduleAsync("late-tick"));
        await Manager.RotateAsync("late", new TokenRotation(ExpiresAt: DateTimeOffset.UtcNow.AddDays(1)), PathOf("late"), default);

        Assert.Contains(await _admin.GetSchedulesAsync(), each => each is { Owner: "late", Paused: false, Error: null });
    }

    private static WiberClient Connect(GuardedNode node, string token, string? path = null) => new(
        [node.Http.BaseAddress!], new WiberClientOptions { Token = token, TokenPath = path, CallTimeout = TimeSpan.FromMinutes(1) });

    private string PathOf(string name) => Path.Combine(Path.GetDirectoryName(node.Cluster.Security.Tokens)!, $"{name}.token");

    private async Task<string> CreateAsync(string name)
    {
        var token = new NewToken { Name = name, Role = "write", Topics = [$"{name}.*"], Groups = [$"{name}-*"] };
        return (await new TokenManager(_admin, null).CreateAndSaveAsync(token, PathOf(name))).Token!;
    }

    /// <summary>Moves the end of the grace period, so that the test does not race with it.</summary>
    private async Task EndGraceAsync(string name)
    {
        StoredToken token = node.Broker.Tokens.Find(name)!;
        var command = new RotateToken(token.Entry, token.Version, [token.Previous[0] with { Until = DateTimeOffset.UtcNow.AddSeconds(0.5) }]);
        await node.Get<TokenChanges>().ProposeAsync(command, Caller.Cluster, default);
    }
}
