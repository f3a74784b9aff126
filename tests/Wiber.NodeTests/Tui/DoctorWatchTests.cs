using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Client.Problems;
using Wiber.Client.Security;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.Security;
using Wiber.Platform.Files;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;
using Wiber.Tui.Verbs;

namespace Wiber.NodeTests.Tui;

/// <summary><c>wiber doctor --watch</c> and its service, with a node that requires tokens.</summary>
public sealed class DoctorWatchTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-watch-").FullName;
    private readonly CancellationTokenSource _stop = new(TimeSpan.FromMinutes(2));

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_webhook_that_hangs_and_redirects_at_first_receives_the_alert_that_the_token_may_see()
    {
        await AddDeadJobAsync("other", "other");
        await AddDeadJobAsync("shop.mail", "shop-mail");
        var posts = Channel.CreateUnbounded<(string Body, string? Login)>();
        int count = 0;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using WebApplication webhook = builder.Build();
        webhook.Run(async context =>
        {
            using var body = new StreamReader(context.Request.Body);
            string text = await body.ReadToEndAsync();
            int attempt = Interlocked.Increment(ref count);
            await Task.Delay(attempt == 1 ? Timeout.Infinite : 0, context.RequestAborted);
            context.Response.StatusCode = attempt == 2 ? 302 : 204;
            context.Response.Headers.Location = "/elsewhere";
            posts.Writer.TryWrite((text, context.Request.Headers.Authorization));
        });
        await webhook.StartAsync();

        string url = $"http://ana:pw@{new Uri(webhook.Urls.Single()).Authority}/secret";
        Task<ConsoleRun> watching = WatchAsync("--webhook", url, "--time-limit", "3s");
        (string Body, string? Login) rejected = await posts.Reader.ReadAsync(_stop.Token);
        Assert.Equal(rejected, await posts.Reader.ReadAsync(_stop.Token));
        await _stop.CancelAsync();
        ConsoleRun run = await watching;

        using var alert = JsonDocument.Parse(rejected.Body);
        string Field(string name) => alert.RootElement.GetProperty(name).GetString()!;
        Assert.Equal(("new", "jobs/shop-mail", "warn", "Basic YW5hOnB3"),
            (Field("change"), Field("key"), Field("result"), rejected.Login));
        Assert.Matches("^Problem in .*: Dead jobs shop-mail: 1 job is dead: shop.mail@0; latest error: mailbox full → .*wiber jobs retry",
            Field("text"));
        Assert.EndsWith($"Z {Field("text").Replace("→", "->", StringComparison.Ordinal)}\n", run.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("jobs other", run.Output, StringComparison.Ordinal);
        Assert.Matches("(?s)time limit of 3s.*HTTP status 302", run.Error);
        Assert.DoesNotMatch("secret|pw|was not delivered;", run.Error);
        Assert.Equal(ExitCode.Done, run.ExitCode);
        await DeleteAsync("shop.mail");
    }

    [Fact]
    public async Task A_deleted_webhook_ends_the_command_with_the_code_that_keeps_a_service_down()
    {
        await AddDeadJobAsync("shop.fax", "shop-fax");
        await using FakeApiNode webhook = await FakeApiNode.StartAsync((context, _) => Task.FromResult(context.Response.StatusCode = 404));

        ConsoleRun run = await WatchAsync("--webhook", $"{webhook.Uri}api/webhooks/123456789012345678/secret");

        await DeleteAsync("shop.fax");
        Assert.Equal((4, 1), (run.ExitCode, webhook.Requests.Count));
        Assert.Matches("(?s)the webhook was deleted.*1 alert was not delivered", run.Error);
    }

    [LinuxFact]
    public async Task A_program_that_hangs_and_fails_at_first_receives_the_alert()
    {
        await AddDeadJobAsync("shop.print", "shop-print");
        const string Script =
            "cd $0; mkdir 1 2>&- && sleep 600; mkdir 2 2>&- && echo busy >&2 && exit 7; cat > part; mv part alert";

        Task<ConsoleRun> watching = WatchAsync("--json", "--time-limit", "3s", "--", "sh", "-c", Script, _folder);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(File.Exists($"{_folder}/alert")), "the alert");
        await _stop.CancelAsync();
        ConsoleRun run = await watching;

        Assert.Equal(run.Output, await File.ReadAllTextAsync($"{_folder}/alert"));
        Assert.Contains("\"key\":\"jobs/shop-print\"", run.Output, StringComparison.Ordinal);
        Assert.Matches("(?s)time limit of 3s.*exit code 7: busy", run.Error);
        await DeleteAsync("shop.print");
    }

    [Fact]
    public async Task A_rejected_token_and_a_cluster_that_never_responded_are_errors_in_an_incomplete_list()
    {
        Uri nowhere = FreePorts.PickNodes(1)[0].ClientUri;
        using var rejected = new ProblemReader(null, [node.Http.BaseAddress!], new() { Token = "wrong" }, new ConsoleAdvice());
        using var down = new ProblemReader(null, [nowhere], new(), new ConsoleAdvice());

        ProblemList[] lists = [await rejected.ReadAsync(_stop.Token), await down.ReadAsync(_stop.Token)];

        Assert.Equal([("access", null), ("leader", null)], lists.Select(list => (list.Problems[0].Key, list.Term)));
        Assert.All(lists, list => Assert.Equal(list.Cluster, list.Problems[0].Target));
    }

    [Theory]
    [InlineData("doctor --webhook http://127.0.0.1/", "require --watch")]
    [InlineData("doctor --webhook-file url", "require --watch")]
    [InlineData("doctor --watch --webhook http://127.0.0.1/ --webhook-file url", "not both")]
    [InlineData("doctor --test-alert", "requires --webhook, or a program")]
    [InlineData("doctor --watch --webhook-format teams", "--webhook-format requires --webhook")]
    [InlineData("doctor --watch --webhook http://127.0.0.1/ --webhook-format irc", "google-chat")]
    [InlineData("worker install a t --queue q --webhook-format teams -- page", "--webhook-format requires --watch")]
    [InlineData("doctor typo", "unexpected argument \"typo\"")]
    [InlineData("doctor --watch --machine", "remove --machine")]
    [InlineData("doctor --watch --webhook chat/ops", "must be a URL")]
    [InlineData("doctor --watch --webhook http://127.0.0.1/ -- page", "not both")]
    [InlineData("doctor --watch -- ./absent", "./absent is not a file")]
    [InlineData("worker install a --watch --queue q -- page", "--queue does not apply to --watch")]
    [InlineData("worker install a t --queue q --webhook http://127.0.0.1/ -- page", "--webhook requires --watch")]
    [InlineData("worker install a --watch --webhook http://127.0.0.1/", "requires --webhook-file")]
    [InlineData("worker install a t --queue q", "PROGRAM is missing")]
    public async Task Invalid_arguments_are_rejected(string command, string error)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(command.Split(' '), cancellationToken: _stop.Token);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    [LinuxFact]
    public void The_service_runs_the_watcher_and_keeps_the_webhook_out_of_its_arguments()
    {
        WorkerInstallVerb.WorkerProgram Describe(string arguments)
        {
            var streams = new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null };
            RootCommand root = WiberCommandLine.Create(streams);
            WorkerInstallVerb.WorkerProgram program =
                WorkerInstallVerb.DescribeWatcher(root.Parse($"worker install a --watch {arguments}"));
            Assert.Empty(root.Parse(program.Arguments).Errors);
            return program;
        }

        DurableFile.Create($"{_folder}/url", "http://127.0.0.1/secret\n"u8.ToArray(), isSecret: true);
        WorkerInstallVerb.WorkerProgram posts = Describe($"--user --webhook-file {_folder}/url --webhook-format teams --time-limit 5s");

        Assert.Equal(["doctor", "--time-limit", "5s", "--watch", "--webhook-format", "teams"], posts.Arguments);
        Assert.Equal("WIBER_WEBHOOK=http://127.0.0.1/secret", posts.Variables[0]);
        Assert.Equal(["doctor", "--watch", "--", "sh", "-c", "cat"], Describe("-- sh -c cat").Arguments);
    }

    private WiberClient Connect() =>
        new([node.Http.BaseAddress!], LongTimeouts.Client with { Token = node.TokenOf(ApiRole.Admin) });

    private Task<ConsoleRun> WatchAsync(params string[] arguments)
    {
        string token = Path.Combine(_folder, "token");
        DurableFile.Overwrite(token, Encoding.UTF8.GetBytes(node.TeamToken), true);
        return ConsoleRun.OfAsync(
            ["doctor", "--watch", "--config", $"{node.Http.BaseAddress}", "--token-file", token, .. arguments], "", _stop.Token);
    }

    private async Task AddDeadJobAsync(string topic, string queue)
    {
        using WiberClient client = Connect();
        await client.PublishAsync(topic, "job");
        await client.EnsureQueueAsync(queue, topic);
        GroupAssignment joined =
            await client.JoinGroupAsync(queue, "w", new() { Topics = [topic], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 1 };
        long lease = (await client.LeaseAsync(queue, "w", request with { Max = 1 })).Lease;
        var failure = new JobFailure { Topic = topic, Partition = 0, Offset = 0, Reason = "mailbox full" };
        await client.LeaseAsync(queue, "w", request with { After = lease, Failed = [failure] });
    }

    private async Task DeleteAsync(string topic)
    {
        using WiberClient client = Connect();
        await client.DeleteTopicAsync(topic);
    }
}
