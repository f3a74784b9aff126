using Microsoft.Playwright;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Testing;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the dashboard works on a cluster with TLS and tokens, for whoever logs in and nobody else. Method: a protected cluster
/// behind a gateway, and browsers that answer the question for a password or do not.
/// </summary>
[Collection(Dashboards.Name)]
public sealed class SecurePageTests(DashboardFixture fixture, SecurePageTests.Fixture secure)
    : IClassFixture<SecurePageTests.Fixture>, IAsyncLifetime
{
    private DashboardBrowser? _browser;

    public ValueTask InitializeAsync()
    {
        _browser = Chromium.FilePath is null ? null : fixture.Open(secure.Address);
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await (_browser?.DisposeAsync() ?? default);

    [BrowserFact]
    public async Task Who_logs_in_sees_the_nodes_live_and_writes()
    {
        IPage page = await _browser!.OpenAsync("messages", LogIn(secure.Security.AdminToken!));
        ILocator write = await DashboardBrowser.OpenWriteAsync(page);
        await write.GetByLabel("Topic").FillAsync("orders");
        await write.GetByLabel("Payload", new() { Exact = true }).FillAsync("behind a lock");
        await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync();
        await page.Locator(".toast").GetByText("stored as orders/0 @ 0").WaitForAsync();
        await Expect(page.GetByText("live", new() { Exact = true })).ToBeVisibleAsync();
        FetchAnswer stored = await secure.Cluster.Client.FetchAsync(
            "orders", FetchStart.Last(1), consistency: ReadConsistency.Linearizable);
        Assert.Equal("behind a lock", stored.Messages.Single().GetText());
        Assert.Empty(_browser.Complaints);
    }

    [BrowserFact]
    public async Task Who_is_connected_with_which_token_is_shown()
    {
        IPage page = await _browser!.OpenAsync("clients", LogIn(secure.Security.AdminToken!));
        ILocator gateway = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "Wiber.Client" }).Filter(new() { HasText = "admin (admin)" });
        await Expect(gateway).ToContainTextAsync("HTTP");
        await Expect(gateway).ToContainTextAsync("admin (admin)");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Table: Tokens" }).Locator("tbody .name"))
            .ToHaveTextAsync(["admin", "monitor", "read", "write"]);
        await Expect(gateway).ToHaveCountAsync(1);

        await _browser.GoAsync(page, "quotas?filter=admin+connections");
        await Expect(page.Locator("#section-quotas [data-title=Quota]")).ToHaveTextAsync(["none"]);
        Assert.Empty(_browser.Complaints);
    }

    [BrowserTheory]
    [InlineData(ApiRole.Admin, "monitor")]
    [InlineData(ApiRole.Monitor, "monitor")]
    [InlineData(ApiRole.Read, "read")]
    public async Task Search_finds_the_tokens_that_the_caller_may_see(ApiRole role, string token)
    {
        IPage page = await _browser!.OpenAsync($"search?text={token}", LogIn(secure.Security.Tokens[role]));

        await page.GetByRole(AriaRole.Link, new() { Name = $"token {token}", Exact = true }).ClickAsync();

        await page.Locator("tbody .name:visible", new() { HasText = token }).First.WaitForAsync();
    }

    [BrowserFact]
    public async Task A_limited_token_finds_all_of_its_topics_and_nothing_else()
    {
        WiberClient client = secure.Cluster.Client;
        await Parallel.ForAsync(
            0,
            501,
            new ParallelOptions { MaxDegreeOfParallelism = 12 },
            async (i, token) => await client.PublishAsync($"shop.{i:000}", OutgoingMessage.Text("x"), cancellationToken: token));
        await client.PublishAsync("payroll", OutgoingMessage.Text("private"));
        TokenChange created = await client.CreateTokenAsync(new NewToken { Name = "shop", Role = "read", Topics = ["shop.*"] });
        try
        {
            IPage page = await _browser!.OpenAsync("topics?filter=500", LogIn(created.Token!));
            await Expect(page.Locator("#section-topics tbody .name")).ToHaveTextAsync(["shop.500"]);
            await page.GetByText("1 of 501 topics").WaitForAsync();
            await Expect(page.Locator(".fact-token")).ToContainTextAsync("shop");
            await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Logs" })).ToHaveCountAsync(0);
            Assert.Empty(_browser.Complaints);

            foreach (string section in (string[])["logs", "clients"])
            {
                await page.EvaluateAsync($"location.hash = '#{section}'");
                await Expect(page.Locator($"#section-{section}")).ToContainTextAsync("log in with an unrestricted admin token");
            }

            await AssertForbiddenAsync(created.Token!);
        }
        finally
        {
            await client.RevokeTokenAsync("shop");
        }
    }

    [BrowserFact]
    public async Task A_monitor_token_is_told_that_it_may_not_read_messages()
    {
        await secure.Cluster.Client.PublishAsync("confidential", OutgoingMessage.Text("x"));

        IPage page = await _browser!.OpenAsync("cluster", LogIn(secure.Security.Tokens[ApiRole.Monitor]));

        await page.GetByText("This token may not read the messages.").WaitForAsync();
    }

    [BrowserFact]
    public async Task A_token_is_offered_only_the_buttons_that_it_may_use()
    {
        WiberClient client = secure.Cluster.Client;
        await FailingQueue.CreateAsync(client, "team.jobs", "team.rows");
        await client.CreateScheduleAsync("team.nightly", "0 2 29 2 *", "team.rows", "x");
        await client.PublishAsync("team.news", OutgoingMessage.Text("x"));
        await DeadLetterPageTests.GiveUpAsync(client, "team.readers", "team.news", 1, "no price");
        await secure.Cluster.WaitForCatchUpAsync();

        // For each page: a text that needs its data, the buttons of the role write, and the further ones of admin.
        (string Address, string Shows, string[] Write, string[] Admin)[] pages =
        [
            ("overview", "Show causes", ["Retry all team.jobs"], []),
            ("queues/team.jobs", "row-1", ["Start job", "Retry now", "Cancel jobs", "Retry all"], ["Pause", "Delete"]),
            ("queues/team.jobs?job=row-1", "Last error", ["Cancel job"], []),
            ("schedules", "team.nightly", [], ["Run now team.nightly", "Pause team.nightly"]),
            ("messages/team.news?open=0@0", "Hybrid clock", ["New message", "Publish file", "Send again"], ["Delete"]),
            ("topics?filter=team", "team.news", [], ["New topic"]),
            ("topics/team.news", "First offset", [], ["Settings", "Empty", "Delete"]),
            ("dead/team.news.dead", "no price", ["Send back"], ["Remove"]),
            ("groups/team.readers", "Next offset", [], ["Pause", "Reset offsets", "Delete"]),
            ("chat/team.news", "anonymous", ["Send"], []),
        ];
        foreach (string role in (string[])["read", "write", "admin"])
        {
            TokenChange created = await client.CreateTokenAsync(new NewToken { Name = $"{role}-team", Role = role, Topics = ["team.*"], Groups = ["team.*"] });
            IPage page = await _browser!.OpenAsync("overview", LogIn(created.Token!));
            await page.Locator(".fact-token").WaitForAsync();

            // Every button is hidden until the gateway has said whether it is allowed.
            int asking = 0;
            page.Request += (_, request) => Interlocked.Add(ref asking, request.Url.EndsWith("/rights", StringComparison.Ordinal) ? 1 : 0);
            page.RequestFinished += (_, request) => Interlocked.Add(ref asking, request.Url.EndsWith("/rights", StringComparison.Ordinal) ? -1 : 0);
            foreach ((string address, string shows, string[] write, string[] admin) in pages)
            {
                await page.VisitAsync(address);
                await page.GetByText(shows).Locator("visible=true").First.WaitForAsync();
                await TestCluster.WaitUntilAsync(() => Task.FromResult(Volatile.Read(ref asking) <= 0), "the rights");
                foreach (string name in write.Concat(admin))
                {
                    bool isAllowed = role == "admin" || (role == "write" && write.Contains(name));
                    await Expect(page.Button(name).First).ToBeVisibleAsync(new() { Visible = isAllowed });
                }
            }

            await page.CloseAsync();
            await client.RevokeTokenAsync(created.Name);
        }
    }

    private async Task AssertForbiddenAsync(string token)
    {
        string[] routes =
        [
            "GET /v1/topics/payroll/messages", "GET /cluster/dead-letters/payroll", "GET /dm/payroll/history", "POST /dm/shop.000",
            "DELETE /v1/topics/shop.000", "GET /ws/node/n1/logs", "POST /cluster/start", "POST /cluster/stop", "POST /cluster/node/n1/resume",
            "GET /live/clients",
        ];
        using var http = new HttpClient { BaseAddress = secure.Address, DefaultRequestHeaders = { Authorization = new("Bearer", token) } };
        foreach (string[] route in routes.Select(each => each.Split(' ')))
        {
            using var request = new HttpRequestMessage(new HttpMethod(route[0]), route[1]);
            request.Content = route[0] == "POST" ? new StringContent("""{"message":"x"}""", null, "application/json") : null;
            using HttpResponseMessage response = await http.SendAsync(request);
            Assert.Equal((route[1], 403), (route[1], (int)response.StatusCode));
        }
    }

    private static BrowserNewContextOptions LogIn(string token) =>
        new() { HttpCredentials = new HttpCredentials { Username = "anyone", Password = token } };

    /// <summary>A cluster with certificates and tokens, and a gateway of it.</summary>
    public sealed class Fixture : IAsyncLifetime
    {
        private TestCluster? _cluster;
        private GatewayHost? _gateway;

        internal TestSecurity Security { get; } = TestSecurity.OfNetwork();

        internal TestCluster Cluster => _cluster!;

        internal Uri Address => _gateway!.Address;

        public async ValueTask InitializeAsync()
        {
            if (Chromium.FilePath is null)
            {
                return;
            }

            _cluster = await TestCluster.StartAsync(security: Security, profile: TestProfile.Local);
            _gateway = await GatewayHost.StartAsync(new GatewayOptions
            {
                Cluster = _cluster.Config,
                Port = FreePorts.Pick(1)[0],
                Client = new WiberClientOptions { Token = Security.AdminToken },
            });
        }

        public async ValueTask DisposeAsync()
        {
            await (_gateway?.DisposeAsync() ?? default);
            await (_cluster?.DisposeAsync() ?? default);
        }
    }
}
