using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Gateway.Hosting;
using Wiber.Testing;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the page tells the truth about a cluster that is broken, loses nothing, and recovers by itself. Method: a cluster for each
/// test, whose nodes are killed or isolated.
/// </summary>
[Collection(Dashboards.Name)]
public sealed class OutageTests(DashboardFixture fixture) : IAsyncLifetime
{
    private const string NoMajority = "The cluster has no majority";

    private static readonly Regex Changes = new(@"^(Start job|Retry|Cancel|Delete|Empty|Settings|New topic|Publish|Reset|Send back|Remove|Run now)\b");

    private TestCluster _cluster = null!;
    private GatewayHost? _gateway;
    private DashboardBrowser _browser = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        _gateway = await GatewayHost.StartAsync(new GatewayOptions { Cluster = _cluster.Config, Port = FreePorts.Pick(1)[0] });
        _browser = fixture.Open(_gateway.Address);
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? default);
        await (_gateway?.DisposeAsync() ?? default);
        await (_cluster?.DisposeAsync() ?? default);
    }

    [BrowserFact]
    public async Task Every_page_says_that_there_is_no_majority_and_recovers_by_itself()
    {
        await _cluster.Client.PublishAsync("news", "hello");
        await _cluster.Client.CreateQueueAsync("invoices");
        await _cluster.Client.CreateScheduleAsync("leap", "0 2 29 2 *", "invoices", "4711");
        await _cluster.Client.RunScheduleAsync("leap");
        await DeadLetterPageTests.GiveUpAsync(_cluster.Client, "readers", "news", 1, "no price");
        await _cluster.WaitForCatchUpAsync();
        IPage page = await _browser.OpenAsync("overview");
        string[] sections = await page.Locator("#sections a").EvaluateAllAsync<string[]>("links => links.map(each => each.hash.slice(1))");
        await KillAsync("n1", "n2");

        string[] details = ["queues/invoices", "schedules/leap", "search?text=leap", "topics/news", "dead/news.dead", "groups/readers"];
        foreach (string address in sections.Concat(details))
        {
            await page.VisitAsync(address);
            ILocator section = page.Locator($"#section-{address.Split('/', '?')[0]}");
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync($"{NoMajority} (1 of 3 voters is usable)");
            await Expect(section.GetByText("Loading …").Locator("visible=true")).ToHaveCountAsync(0);
            await Expect(section.GetByRole(AriaRole.Button, new() { NameRegex = Changes, Disabled = false })).ToHaveCountAsync(0);
            Assert.All(
                await section.Locator(".state.error:visible, [role=status].bad:visible").AllInnerTextsAsync(),
                text => Assert.Contains("Waiting for the cluster to have a majority", text, StringComparison.Ordinal));
        }

        await page.VisitAsync("schedules");
        await page.Locator("#section-schedules .state.error").WaitForAsync();
        IPage job = await _browser.OpenAsync("queues/invoices?job=invoices@0");
        await page.ClickButtonAsync("Start all nodes");

        await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
        await Expect(page.Button("Run now leap")).ToBeEnabledAsync();
        await Expect(job.GetByRole(AriaRole.Dialog)).ToContainTextAsync("4711");
    }

    [BrowserFact]
    public async Task With_no_node_up_the_overview_starts_the_cluster_and_open_views_recover()
    {
        await _cluster.Client.PublishAsync("news", "hello");
        await _cluster.KillAllAsync();
        IPage messages = await _browser.OpenAsync("messages/news");
        IPage chat = await _browser.OpenAsync("chat/news");
        IPage overview = await _browser.OpenAsync("overview");
        await messages.GetByLabel("Text in payload").FillAsync("typed");
        await Expect(chat.Locator(".chat-status")).ToContainTextAsync("Waiting for the cluster");

        await overview.GetByRole(AriaRole.Alert).GetByText("Start all nodes").ClickAsync();

        await Expect(messages.Payloads()).ToHaveTextAsync(["hello"]);
        await Expect(messages.GetByLabel("Text in payload")).ToHaveValueAsync("typed");
        await Expect(chat.Locator(".said p")).ToHaveTextAsync(["hello"]);
        await Expect(chat.Locator(".chat-status")).ToBeEmptyAsync();
    }

    [BrowserFact]
    public async Task Chat_lines_outlast_an_outage_and_are_stored_once_in_their_order()
    {
        IPage page = await _browser.OpenAsync("chat/night");
        await page.GetByText("No messages yet.").WaitForAsync();
        await KillAsync("n1", "n2");

        await page.SayAsync("first");
        await page.SayAsync("second");
        await page.GetByLabel("Message", new() { Exact = true }).FillAsync("third");
        await page.WaitForResponseAsync(response => response.Url.EndsWith("/dm/night", StringComparison.Ordinal));
        await Expect(page.Locator(".unsent p")).ToHaveTextAsync(["first", "second"]);
        await _cluster.StartAllAsync();

        await Expect(page.Locator(".said p")).ToHaveTextAsync(["first", "second"]);
        await Expect(page.Locator(".unsent p")).ToHaveCountAsync(0);
        await Expect(page.Locator(".chat-status")).ToBeEmptyAsync();
        await Expect(page.GetByLabel("Message", new() { Exact = true })).ToHaveValueAsync("third");
        Assert.Equal(2, (await _cluster.Client.FetchAsync("night", FetchStart.Earliest)).Messages.Count);
    }

    [BrowserFact]
    public async Task Clocks_are_not_reported_as_measured_while_nodes_are_down()
    {
        await KillAsync("n1", "n2");
        IPage page = await _browser.OpenAsync("time");
        await page.Button("Measure clocks from n3").WaitForAsync();

        await page.ClickButtonAsync("Measure now");

        await Expect(page.Locator(".toast")).ToContainTextAsync("n3: no response from n1, n2");
        await Expect(page.Locator(".toast")).ToHaveClassAsync("toast failed");
        await KillAsync("n3");
        await Expect(page.Button("Measure now")).ToBeDisabledAsync();
    }

    [BrowserFact]
    public async Task Messages_that_an_isolated_node_drops_are_drawn_as_lost()
    {
        string leader = await _cluster.WaitForLeaderAsync();
        string follower = _cluster.NodeIds.First(id => id != leader);
        IPage page = await _browser.OpenAsync("consensus", new() { TimezoneId = "UTC" });
        ILocator arrows = page.Locator(".arrow", new() { HasText = $"{leader} → {follower}" });
        await arrows.First.WaitForAsync(new() { State = WaitForSelectorState.Attached });

        await _cluster.Client.IsolateAsync(_cluster.Address(follower).ClientUri);
        var isolated = TimeOnly.FromDateTime(DateTime.UtcNow.AddMilliseconds(50));

        // After a few seconds, the leader's own sends fail. Until then, only the receiver knows that it drops them.
        string[] since = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                since = [.. (await arrows.AllTextContentsAsync()).Where(
                    title => TimeOnly.Parse(title.Split(' ')[0], CultureInfo.InvariantCulture).IsBetween(isolated, isolated.AddHours(1)))];
                return since.Length >= 3;
            },
            "three messages to the isolated node");
        Assert.All(since, title => Assert.EndsWith(", lost", title, StringComparison.Ordinal));
    }

    [BrowserFact]
    public async Task Consensus_explains_an_election_from_before_it_was_opened_and_injects_faults()
    {
        string before = await _cluster.WaitForLeaderAsync();
        await KillAsync(before);
        await _cluster.Client.PublishAsync("news", "after the election");
        NodeStatus leader = await _cluster.Client.GetStatusAsync(_cluster.Address((await _cluster.Client.GetClusterStatusAsync()).Leader!).ClientUri);

        IPage page = await _browser.OpenAsync("consensus");

        ILocator events = page.GetByLabel("Raft events, newest first");
        await Expect(page.GetByLabel("Elections, newest first").Locator("li").First).ToContainTextAsync(
            new Regex($"{leader.Node} leads in term {leader.Term}: .+{before}.*; elected by"));
        await events.Locator("[data-kind=vote]").First.WaitForAsync();

        await page.ClickButtonAsync($"Start {before}");
        await page.GetByText($"{before}: started").WaitForAsync();
        await page.GetByLabel($"More actions for {before}").ClickAsync();
        await page.ClickButtonAsync($"Isolate {before}");
        await page.ClickButtonAsync("Isolate");

        // Its repeated pre-votes are counted, and push nothing out.
        await events.Locator("[data-kind=pre_candidate]", new() { HasText = "times)" }).First.WaitForAsync();
        await Expect(events).ToContainTextAsync($"{leader.Node} leads in term {leader.Term}");
    }

    private Task KillAsync(params string[] nodes) =>
        Task.WhenAll(nodes.Select(id => new NodeProcess(_cluster.Config, _cluster.Address(id)).KillAsync()));
}
