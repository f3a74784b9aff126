using Microsoft.Playwright;
using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Gateway.Hosting;
using Wiber.Protocol.Processes;
using Wiber.Testing;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: a cluster is started, broken and watched from the page alone. Method: nodes that nobody has started, buttons, and what
/// the page says afterwards.
/// </summary>
[Collection(Dashboards.Name)]
public sealed class ClusterPageTests(DashboardFixture fixture) : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-browser-").FullName;
    private ClusterConfig _config = null!;

    public ValueTask InitializeAsync()
    {
        string path = Path.Combine(_folder, ClusterConfig.DefaultFileName);
        ClusterConfigWriter.Save(new ClusterConfig("browser", path, "data", TestTiming.Stable.Raft, FreePorts.PickNodes(3)));
        _config = ClusterConfig.Load(path);
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_config.Nodes.Select(node => new NodeProcess(_config, node).KillAsync()));
        Directory.Delete(_folder, recursive: true);
    }

    [BrowserFact]
    public async Task A_cluster_is_started_its_leader_killed_and_the_new_one_seen()
    {
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0]);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();

        await page.GetByText("No node is up.").WaitForAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Start the cluster" }).ClickAsync();
        await Expect(page.Locator(".toast").GetByText("started")).ToBeVisibleAsync();
        string leader = await FindLeaderAsync(page, except: null);

        // The question can be answered with no, and then nothing happens.
        ILocator kill = page.GetByRole(AriaRole.Button, new() { Name = $"Kill {leader}" });
        await kill.ClickAsync();
        await Expect(page.Locator("dialog .effect")).ToHaveTextAsync("2 of 3 voters will remain up.");
        await page.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        Assert.Equal(NodeRunState.Up, StateOf(leader));

        await kill.ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Kill", Exact = true }).ClickAsync();
        await Expect(page.Locator(".toast").GetByText($"{leader}: killed")).ToBeVisibleAsync();
        Assert.Equal(NodeRunState.Down, StateOf(leader));
        string next = await FindLeaderAsync(page, except: leader);
        await Expect(page.Locator("#facts")).ToContainTextAsync($"leader {next}");
        await page.Locator($".node[data-node={leader}][data-role=down]").WaitForAsync();
        await page.Locator(".changes").GetByText($"{next} leads in term").First.WaitForAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = $"Kill {next}" }).ClickAsync();
        await Expect(page.Locator("dialog .effect.bad")).ToContainTextAsync("No majority will remain");
        await page.Keyboard.PressAsync("Escape");
        await page.Locator(".verdict").ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = $"Node: {leader}" }).First.ClickAsync();
        await page.Locator($".node.linked[data-node={leader}][data-tone=bad]").WaitForAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = $"Start {leader}", Exact = true }).ClickAsync();
        await page.Locator($".node[data-node={leader}][data-role=follower]").WaitForAsync();
        Assert.Empty(browser.Complaints);
    }

    [BrowserFact]
    public async Task Nodes_are_cut_off_healed_halted_and_made_leader()
    {
        await new ClusterControl(_config).StartAsync(CancellationToken.None);
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0]);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();
        string leader = await FindLeaderAsync(page, except: null);

        await ActAsync(page, "Isolate", leader, isAsked: true);
        string next = await FindLeaderAsync(page, except: leader);
        await page.Locator($".node[data-node={leader}]").GetByText("Isolated from").WaitForAsync();
        await ActAsync(page, "Heal", leader, isAsked: false);
        await page.Locator($".node[data-node={leader}][data-role=follower]").GetByText($"Follows {next}").WaitForAsync();

        await ActAsync(page, "Slow", leader, isAsked: false);
        await page.GetByLabel("Delay per round trip").FillAsync("5ms");
        await page.Keyboard.PressAsync("Enter");
        await page.Locator($".node[data-node={leader}]").GetByText("Slowed: 5 ms.").WaitForAsync();

        await ActAsync(page, "Make leader", leader, isAsked: false);
        await page.Locator($".node[data-node={leader}][data-role=leader]").WaitForAsync();
        await ActAsync(page, "Suspend", leader, isAsked: true);
        await page.Locator($".node[data-node={leader}][data-role=suspended]").WaitForAsync();
        await FindLeaderAsync(page, except: leader);
        await ActAsync(page, "Resume", leader, isAsked: false);
        await page.Locator($".node[data-node={leader}][data-role=follower]").WaitForAsync();

        await page.GetByLabel("More sections").ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Consensus" }).ClickAsync();
        await page.Locator(".spacetime .arrow").First.WaitForAsync(new() { State = WaitForSelectorState.Attached });
        Assert.Empty(browser.Complaints);
    }

    [BrowserFact]
    public async Task Buttons_keep_their_positions_on_every_card_in_every_state()
    {
        // No node runs: the state frames of the gateway are changed as they arrive, which also reaches the short-lived states.
        const string changeStates = """
            const parse = JSON.parse;
            JSON.parse = (...values) => {
              const frame = parse(...values);
              if (frame?.type === 'state' && window.roles) {
                frame.leader = frame.nodes[roles.indexOf('leader')]?.id ?? null;
                frame.nodes.forEach((node, i) => Object.assign(node, {
                  state: ['down', 'suspended'].includes(roles[i]) ? roles[i] : 'up',
                  silentMs: roles[i] === 'silent' ? 5000 : 0,
                  status: { role: roles[i], term: 12, commitIndex: 1234567, uptimeMs: 9e7, clock: { offsetUs: -1500, boundUs: null },
                    isolatedFrom: roles[i] === 'candidate' ? ['n1', 'n3'] : [] },
                }));
              }
              return frame;
            };
            """;
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0]);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();
        await page.GetByText("No node is up.").WaitForAsync();
        await page.EvaluateAsync($"() => {{ {changeStates} }}");
        string[] whileDown = await MeasureButtonsAsync(page);

        foreach (string roles in (string[])["follower leader follower", "silent candidate down", "leader follower suspended"])
        {
            await page.EvaluateAsync("roles => { window.roles = roles.split(' '); }", roles);
            await page.Locator($".node[data-node=n1][data-role={roles.Split(' ')[0]}]").WaitForAsync();
            Assert.Equal(whileDown, await MeasureButtonsAsync(page));
        }

        // A button that does not apply does nothing, and the second click of a double click confirms nothing.
        await page.GetByLabel("Stop n3").DispatchEventAsync("click");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToHaveCountAsync(0);
        await page.GetByRole(AriaRole.Button, new() { Name = "Kill n1" }).ClickAsync();
        await page.Locator("dialog .danger").EvaluateAsync("button => button.dispatchEvent(new MouseEvent('click', { detail: 2 }))");
        Assert.True(await page.GetByRole(AriaRole.Dialog).IsVisibleAsync());
    }

    [BrowserFact]
    public async Task A_node_whose_port_another_cluster_has_says_so_and_names_no_folder()
    {
        await new ClusterControl(_config).StartAsync(CancellationToken.None);
        using (var client = new WiberClient(_config))
        {
            // Who does not know its cluster yet cannot be told from this one's, and is believed.
            await TestCluster.WaitUntilAsync(
                async () => (await client.GetStatusAsync(_config.Nodes[0].ClientUri)) is { Role: not "waiting", Members.Count: > 0 },
                "n1 to know its cluster");
        }

        ClusterConfig second = _config.WithDataDirectory(Path.Combine(_folder, "second"));
        string folder = Directory.CreateDirectory(second.Nodes[0].DataDirectory).FullName;
        await File.WriteAllTextAsync(NodeFiles.Identity(folder), "disk=00000000000000f0\n");
        await using GatewayHost gateway = await GatewayHost.StartAsync(
            new GatewayOptions { Cluster = second, Port = FreePorts.Pick(1)[0] });
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();

        await page.Locator(".node[data-node=n1]").GetByText("is used by a node of another cluster.").WaitForAsync();

        await browser.GoAsync(page, "overview");
        await page.Locator(".problem").GetByText("another cluster").First.WaitForAsync();
        Assert.DoesNotContain(_folder, await page.ContentAsync(), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task A_node_that_waits_with_corrupt_data_shows_that_reason()
    {
        string folder = Directory.CreateDirectory(_config.Nodes[0].DataDirectory).FullName;
        await File.WriteAllTextAsync(NodeFiles.Identity(folder), "corrupt");
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0]);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();
        ILocator card = page.Locator(".node[data-node=n1]");

        await card.GetByText("Start", new() { Exact = true }).ClickAsync();

        await card.GetByText("its data is corrupt").WaitForAsync();
    }

    [BrowserFact]
    public async Task The_page_comes_back_with_the_gateway()
    {
        int port = FreePorts.Pick(1)[0];
        GatewayHost gateway = await StartGatewayAsync(port);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync();
        await Expect(page.Locator("#link")).ToContainTextAsync("live");

        await gateway.DisposeAsync();
        await Expect(page.Locator("#link")).ToContainTextAsync("disconnected");

        await using GatewayHost again = await StartGatewayAsync(port);
        await Expect(page.Locator("#link")).ToContainTextAsync("live");
        await page.GetByText("No node is up.").WaitForAsync();
    }

    [BrowserFact]
    public async Task A_file_of_the_page_that_does_not_come_is_asked_for_again()
    {
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0]);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.NewPageAsync();
        bool comes = false;
        await page.RouteAsync(
            "**/core/dom.js", route => comes ? route.ContinueAsync() : route.AbortAsync("connectionreset"));

        // Later each time: who looks often enough sees it.
        await browser.GoAsync(page, "cluster");
        await page.GetByText("failed to load. Retrying in").WaitForAsync();
        comes = true;
        await page.GetByText("No node is up.").WaitForAsync();
        Assert.Null(await page.EvaluateAsync<string?>("() => sessionStorage.getItem('wiber-start-pause')"));
    }

    [BrowserFact]
    public async Task Panels_say_why_they_show_nothing_and_go_on_when_the_cluster_does()
    {
        var client = new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(5) };
        await using GatewayHost gateway = await StartGatewayAsync(FreePorts.Pick(1)[0], client);
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync("groups");
        await page.Locator("#section-groups .state.error").WaitForAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Messages" }).ClickAsync();
        await page.Locator("#section-messages .browser .state.error").WaitForAsync();
        await page.GetByLabel("More sections").ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Chat" }).ClickAsync();
        await Expect(page.Locator(".chat-status")).ToContainTextAsync("Waiting for the cluster");

        await new ClusterControl(_config).StartAsync(CancellationToken.None);
        await page.GetByLabel("Message", new() { Exact = true }).FillAsync("back again");
        await page.GetByRole(AriaRole.Button, new() { Name = "Send" }).ClickAsync();
        await page.Locator(".said").GetByText("back again").WaitForAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Groups" }).ClickAsync();
        await page.GetByText("No consumer groups yet.").WaitForAsync();
    }

    private Task<GatewayHost> StartGatewayAsync(int port, WiberClientOptions? client = null) => GatewayHost.StartAsync(
        new GatewayOptions { Cluster = _config, Port = port, Client = client ?? new WiberClientOptions() });

    private NodeRunState StateOf(string id) => new NodeProcess(_config, _config.FindNode(id)!).GetState().State;

    /// <summary>The name and the box of each button of the nodes panel, on a phone and on a desktop.</summary>
    private static async Task<string[]> MeasureButtonsAsync(IPage page)
    {
        const string script = """
            buttons => buttons.map(button => {
              const { x, y, width, height } = button.getBoundingClientRect();
              return `${button.ariaLabel ?? button.textContent} ${[x + scrollX, y + scrollY, width, height].map(Math.round)}`;
            })
            """;
        var boxes = new List<string>();
        foreach (int width in (int[])[390, 1280])
        {
            await page.SetViewportSizeAsync(width, 800);
            boxes.AddRange(await page.Locator(".panel:has(.nodes) button").EvaluateAllAsync<string[]>(script));
        }

        Assert.NotEmpty(boxes);
        return [.. boxes];
    }

    private static async Task ActAsync(IPage page, string action, string node, bool isAsked)
    {
        await page.GetByLabel($"More actions for {node}").ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = $"{action} {node}" }).ClickAsync();
        if (isAsked)
        {
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = action, Exact = true }).ClickAsync();
        }
    }

    private static async Task<string> FindLeaderAsync(IPage page, string? except)
    {
        string others = except is null ? "" : $":not([data-node={except}])";
        ILocator leader = page.Locator($".node[data-role=leader]{others}");
        await leader.WaitForAsync();
        return (await leader.GetAttributeAsync("data-node"))!;
    }
}
