using System.Net;
using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Logs;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Fixtures.Client.Failover;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Processes;

namespace Wiber.NodeTests.Client.Lifecycle;

/// <summary>
/// Goal: commands for a node whose process is elsewhere report only what they have confirmed, and its log arrives complete.
/// Method: nodes inside the test, which have no pid file, and which accept a stop without carrying it out.
/// </summary>
public sealed class RemoteControlTests(GuardedNode guarded, SingleNode open)
    : IClassFixture<GuardedNode>, IClassFixture<SingleNode>
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("down", "without API tokens")]
    [InlineData("stop n1", "without API tokens")]
    [InlineData("restart n1", "without API tokens")]
    [InlineData("restart --rolling", "nothing was restarted")]
    [InlineData("kill n1", "has no process in")]
    public async Task A_copy_of_the_configuration_cannot_stop_a_cluster_without_tokens(string command, string reason)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-copy-");
        try
        {
            ClusterConfig own = open.Cluster;
            var copy = new ClusterConfig(own.Name, Path.Combine(folder.FullName, "cluster.toml"), "data", own.Raft, own.Nodes);
            copy.Save();

            ConsoleRun run = await ConsoleRun.OfAsync([.. command.Split(' '), "--config", copy.FilePath]);

            Assert.Equal((1, ""), (run.ExitCode, run.Output));
            Assert.Contains(reason, run.Error, StringComparison.Ordinal);
            Assert.Empty(open.Lifetime.Requests);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("status", 0, "n1")]
    [InlineData("send greetings hello", 0, "greetings")]
    [InlineData("reload", 0, "n1")]
    [InlineData("start n1", 1, "on its host")]
    [InlineData("up", 2, "addresses are not enough")]
    [InlineData("init", 2, "must be a path")]
    public async Task The_CLI_accepts_addresses_unless_it_needs_the_host(string command, int exitCode, string text)
    {
        ConsoleRun run =
            await ConsoleRun.OfAsync([.. command.Split(' '), "--config", $"http://127.0.0.1:1,{open.Http.BaseAddress}"]);

        Assert.True(run.ExitCode == exitCode, run.ToString());
        Assert.Contains(text, run.Output + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_waits_longer_for_a_busy_node_than_a_status_does()
    {
        await using FakeApiNode busy = await FakeApiNode.StartAsync(async (context, _) =>
        {
            await Task.Delay(500);
            await FakeApiNode.JsonAsync(context, """{"node":"n1","role":"leader","term":1}""");
        });
        using HttpResponseMessage warmUp = await open.Http.GetAsync(new Uri(busy.Uri, "/v1/status"));
        using var client = new WiberClient([busy.Uri], new WiberClientOptions { StatusTimeout = TimeSpan.FromMilliseconds(10) });

        // A new connection would get more time anyway.
        await client.RequireStatusAsync(busy.Uri, CancellationToken.None);
        string folder = Path.Combine(open.Get<NodeConfig>().DataDirectory, "copy");
        NodeConfig node = open.Get<NodeConfig>() with { Port = busy.Uri.Port, DataDirectory = folder };

        NodeControlException error =
            await Assert.ThrowsAsync<NodeControlException>(() => new NodeControl(open.Cluster, node, () => client).KillAsync());

        Assert.Contains("has no process in", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_an_admin_reaches_the_named_node_and_an_accepted_request_is_not_yet_a_success()
    {
        (ClusterConfig config, WiberClient client) = await DiscoverAsync();
        using WiberClient admin = client;
        using WiberClient writer = admin.WithToken(guarded.TokenOf(ApiRole.Write));
        NodeControl ControlWith(WiberClient each) =>
            new(config, config.Nodes[0], () => each, new NodeProcessOptions { StopTimeout = TimeSpan.Zero })
            {
                RestartTimeout = TimeSpan.Zero,
            };

        NodeControlException weak = await Assert.ThrowsAsync<NodeControlException>(() => ControlWith(writer).StopAsync());
        using HttpResponseMessage other = await guarded.Http.PostAsync("/v1/nodes/n2/stop", null);
        using HttpResponseMessage dry = await guarded.Http.PostAsync("/v1/nodes/n1/stop?validateOnly=true", null);
        Assert.Equal(WiberErrorCodes.Forbidden, Assert.IsType<WiberApiException>(weak.InnerException).Code);
        Assert.Equal((HttpStatusCode.Conflict, HttpStatusCode.OK), (other.StatusCode, dry.StatusCode));

        NodeControlException stop = await Assert.ThrowsAsync<NodeControlException>(() => ControlWith(admin).StopAsync());
        NodeControlException restart = await Assert.ThrowsAsync<NodeControlException>(() => ControlWith(admin).RestartAsync());
        Assert.Contains("may still be running", stop.Message, StringComparison.Ordinal);
        Assert.Contains("is not back", restart.Message, StringComparison.Ordinal);
        Assert.Equal(["stop", "restart"], guarded.Lifetime.Requests);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_a_refused_connection_only_a_complete_log_confirms_a_stop(bool isComplete)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeApiNode remote = await FakeApiNode.StartAsync(async (context, _) =>
        {
            bool isLog = context.Request.Path == "/v1/nodes/n1/log";
            if (isLog)
            {
                await context.Response.Body.FlushAsync();
                await stopped.Task;
            }

            if (isLog ? !isComplete : stopped.Task.IsCompleted)
            {
                context.Abort();
            }
            else if (context.Request.Method == "POST")
            {
                stopped.SetResult();
            }
            else if (!isLog)
            {
                await FakeApiNode.JsonAsync(context, """{"node":"n1","role":"leader","term":1}""");
            }
        });
        using var client = new WiberClient([remote.Uri], new WiberClientOptions { StatusTimeout = Deadline, AttemptTimeout = Deadline });
        NodeConfig node = open.Get<NodeConfig>() with { Port = remote.Uri.Port, DataDirectory = Path.Combine(open.Get<NodeConfig>().DataDirectory, "copy") };
        var options = new NodeProcessOptions { StopTimeout = isComplete ? Deadline : TimeSpan.FromMilliseconds(300) };

        Exception? error = await Record.ExceptionAsync(() => new NodeControl(open.Cluster, node, () => client, options).StopAsync());

        Assert.True(stopped.Task.IsCompleted);
        Assert.Equal(isComplete ? null : typeof(NodeControlException), error?.GetType());
    }

    [Fact]
    public async Task A_followed_log_loses_and_repeats_nothing_when_it_is_rotated_during_a_restart()
    {
        string path = NodeFiles.ConsoleLog(guarded.Get<NodeConfig>().DataDirectory);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(path, "zero\none\ntwo\n");
        (ClusterConfig config, WiberClient client) = await DiscoverAsync();
        using WiberClient admin = client;
        using var deadline = new CancellationTokenSource(Deadline);
        string[] many = [.. Enumerable.Range(0, 20_000).Select(number => $"line ü {number}")];
        var lines = new List<string>();

        await foreach (string line in new NodeLog(config.Nodes[0], () => admin).FollowAsync(2, null, deadline.Token))
        {
            lines.Add(line);
            if (line == "two")
            {
                await guarded.RestartAsync(keepsData: true);
                await File.AppendAllLinesAsync(path, many, deadline.Token);
                File.Move(path, $"{path}.1");
                await File.WriteAllTextAsync(path, "last\n", deadline.Token);
            }
            else if (line == "last")
            {
                break;
            }
        }

        Assert.Equal(["one", "two", .. many, "last"], lines);
    }

    private async Task<(ClusterConfig Config, WiberClient Client)> DiscoverAsync()
    {
        var options = new WiberClientOptions { Token = guarded.TokenOf(ApiRole.Admin), StatusTimeout = Deadline };
        ClusterConfig config = await ClusterAddresses.DiscoverAsync([guarded.Http.BaseAddress!], options);
        return (config, new WiberClient(config, options));
    }
}
