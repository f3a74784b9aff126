using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;
using Wiber.Protocol.Processes;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: every section can be used by everyone, on every screen, and does what it shows. Method: axe-core on each of them, light and
/// dark, on a phone, a tablet and a desk; and the panels of groups, time and logs by their buttons.
/// </summary>
public sealed class SectionTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private const int StopsMore = 40;

    /// <summary>Axe lays out every line of a log. This keeps more than a screenful, and one older line of each markup.</summary>
    private const string ShortenLogs = """
        () => {
          const seen = new Set();
          for (const line of document.querySelectorAll('.log-line:nth-last-child(n + 60)')) {
            const markup = [line, ...line.children].map(each => each.className).join();
            if (seen.has(markup)) {
              line.remove();
            }
            seen.add(markup);
          }
        }
        """;

    private static readonly Dictionary<string, BrowserNewContextOptions> Screens = new()
    {
        ["desk"] = new() { ViewportSize = new() { Width = 1440, Height = 900 } },
        ["tablet"] = new() { ViewportSize = new() { Width = 768, Height = 1024 } },
        ["phone"] = new() { ViewportSize = new() { Width = 390, Height = 844 }, IsMobile = true, HasTouch = true },
    };

    /// <summary>
    /// The sections whose colours or font sizes depend on the width; the first also stands for the navigation. A tablet has the
    /// colours of a phone.
    /// </summary>
    private static readonly string[] RestyledWhenNarrow = ["cluster", "messages", "dead/given-up.dead"];

    private static readonly MessageHeader[] DeadHeaders =
    [
        new(DeadLetterHeaders.Reason, "no price"), new(DeadLetterHeaders.Topic, "given-up"), new(DeadLetterHeaders.Partition, "0"),
        new(DeadLetterHeaders.Offset, "0"), new(DeadLetterHeaders.Attempts, "3"), new(DeadLetterHeaders.Group, "billing"),
    ];

    [BrowserTheory]
    [InlineData("desk")]
    [InlineData("tablet")]
    [InlineData("phone")]
    public async Task Axe_finds_no_serious_fault(string screen)
    {
        await Cluster.Client.PublishAsync("looked-at", OutgoingMessage.Text("one") with { Sender = "ana" });
        await CommitAsync("billing", "looked-at");
        await Cluster.Client.PublishAsync("given-up.dead", OutgoingMessage.Text("late") with { HeaderList = DeadHeaders });
        IPage page = await Browser.OpenAsync("cluster", Screens[screen]);

        // Of the topics those of this test: axe looks at every cell, and other tests leave hundreds.
        Dictionary<string, string> shows = new()
        {
            ["cluster"] = ".deliveries li",
            ["messages"] = ".messages tbody tr",
            ["topics?filter=looked-at"] = "tbody tr",
            ["topics/looked-at"] = ".about dd",
            ["dead"] = "tbody tr",
            ["dead/given-up.dead"] = ".letters tbody tr",
            ["groups"] = "tbody tr",
            ["groups/billing"] = ".about dd",
            ["clients"] = "tbody tr",
            ["chat"] = ".chat-log",
            ["time"] = ".panel table tbody tr",
            ["consensus"] = ".matrix td",
            ["logs"] = ".log-line",
        };
        foreach ((string section, string shown) in shows)
        {
            await page.EvaluateAsync("section => { location.hash = section; }", section);
            await page.Locator($"#section-{section.Split('/', '?')[0]} {shown}:visible").First.WaitForAsync();
            await page.EvaluateAsync(ShortenLogs);
            bool checksContrast = screen == "desk" || (screen == "phone" && RestyledWhenNarrow.Contains(section));
            await AxeCheck.PassAsync(page, $"{section} on a {screen}", checksContrast);
        }

        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task Everything_is_reached_by_keys_and_shows_that_it_is()
    {
        // A number for each part that can be used, and which of them has been reached.
        const string begin = """
            () => {
              const parts = 'a[href], button, input, select, textarea, summary, [tabindex="0"]';
              window.parts = [...document.querySelectorAll(parts)].filter(each => each.checkVisibility() && !each.disabled);
              window.reached = new Set();
              window.dim = [];
              document.activeElement?.blur();
              window.note ??= ({ target }) => {
                window.reached.add(target);
                if (getComputedStyle(target).outlineStyle === 'none') {
                  window.dim.push(target.outerHTML);
                }
              };
              document.body.addEventListener('focusin', window.note);
              return window.parts.length;
            }
            """;
        const string missed = "() => window.parts.filter(each => each.isConnected && each.checkVisibility() && !each.disabled && !window.reached.has(each)).map(each => each.outerHTML)";
        await Cluster.Client.PublishAsync("reached", OutgoingMessage.Text("one"));
        await CommitAsync("reachers", "reached");
        await Cluster.Client.PublishAsync("reached.dead", OutgoingMessage.Text("late") with { HeaderList = DeadHeaders });
        string[] sections =
        [
            "overview", "cluster", "messages/reached", "topics?filter=reached", "topics/reached", "dead", "dead/reached.dead",
            "groups", "groups/reachers", "clients?filter=nobody", "chat", "time", "consensus", "logs",
        ];
        IPage page = await Browser.OpenAsync();
        foreach (string section in sections)
        {
            await Browser.GoAsync(page, section);
            string shown = $"#section-{section.Split('/', '?')[0]}";
            await page.Locator($"{shown} .panel-content:visible, {shown} .log-line:visible").First.WaitForAsync();
            int parts = await page.EvaluateAsync<int>(begin);
            string[] left = [];

            // Some parts are several stops, such as a field for a time.
            for (int presses = 0; presses < (2 * parts) + StopsMore; presses++)
            {
                await page.Keyboard.PressAsync("Tab");
                left = presses < parts ? [section] : await page.EvaluateAsync<string[]>(missed);
                if (left.Length == 0)
                {
                    break;
                }
            }

            Assert.Empty(left);
            Assert.Empty(await page.EvaluateAsync<string[]>("() => window.dim"));
        }
    }

    [BrowserFact]
    public async Task A_group_is_reset_and_its_lag_seen()
    {
        await Cluster.Client.PublishAsync(
            "jobs", [.. Enumerable.Range(0, 7).Select(i => OutgoingMessage.Text($"job {i}"))]);
        await CommitAsync("workers", "jobs");
        IPage page = await Browser.OpenAsync("groups");
        await page.GetByRole(AriaRole.Link, new() { Name = "workers" }).ClickAsync();
        ILocator group = page.GetByRole(AriaRole.Region, new() { Name = "workers" });
        await Expect(group.Locator(".about dd").First).ToHaveTextAsync("6");
        await Expect(page.GetByRole(AriaRole.Img, new() { Name = "Lag: messages 6" })).ToBeVisibleAsync();

        await group.GetByRole(AriaRole.Button, new() { Name = "Reset offsets" }).ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("Reset to").SelectOptionAsync("latest");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Reset", Exact = true }).ClickAsync();
        await Expect(group.Locator(".about dd").First).ToHaveTextAsync("0");
    }

    [BrowserFact]
    public async Task What_was_before_the_page_came_is_shown()
    {
        string before = await Cluster.WaitForLeaderAsync();
        string next = Cluster.NodeIds.First(id => id != before);
        await Cluster.Client.MoveLeaderAsync(next);
        IPage page = await Browser.OpenAsync();
        await Expect(page.Locator(".changes").First).ToContainTextAsync($"{next} leads in term");
    }

    [BrowserFact]
    public async Task Clocks_are_measured_a_time_is_corrected_and_held_messages_are_let_go()
    {
        await Cluster.Client.CreateTopicAsync(new NewTopic { Topic = "measured" });
        IPage page = await Browser.OpenAsync("time");
        await page.GetByRole(AriaRole.Button, new() { Name = "Measure now", Exact = true }).ClickAsync();
        await page.Locator(".toast").GetByText("measured all clocks").WaitForAsync();

        ILocator form = page.GetByRole(AriaRole.Form, new() { Name = "Timestamp to correct" });
        await form.GetByLabel("Timestamp").FillAsync("2026-01-31T12:00:00Z");
        await form.GetByRole(AriaRole.Button, new() { Name = "Correct" }).ClickAsync();
        await Expect(page.Locator(".answer")).ToContainTextAsync("ms");

        ILocator read = page.GetByRole(AriaRole.Form, new() { Name = "Timestamp-ordered read" });
        await read.GetByLabel("Topic").FillAsync("measured");
        await read.GetByLabel("Reorder window").SelectOptionAsync("30000");
        await read.GetByRole(AriaRole.Button, new() { Name = "Read" }).ClickAsync();
        await page.Locator("td", new() { HasTextRegex = new("^1$") }).First.WaitForAsync();
        await Cluster.Client.PublishAsync("measured", OutgoingMessage.Text("held for a while"));
        await page.Locator(".held").GetByText("measured/0 @ 0").WaitForAsync();

        string holder = await page.Locator("tr", new() { HasText = "1 of" }).Locator("th").First.InnerTextAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = $"Force delivery at {holder}" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Force delivery" }).ClickAsync();
        await page.Locator(".given").GetByText("held for a while").WaitForAsync();
    }

    [BrowserFact]
    public async Task Logs_are_followed_filtered_and_held()
    {
        await File.AppendAllLinesAsync(
            NodeFiles.ConsoleLog(Cluster.Address("n1").DataDirectory), Enumerable.Repeat($"a line of another program {new string('x', 300)}", 300));
        IPage page = await Browser.OpenAsync("logs");
        ILocator log = page.GetByRole(AriaRole.Log, new() { Name = "Log of n1" });
        await log.GetByText("[n1] API").WaitForAsync();
        await page.WaitForFunctionAsync(
            "log => log.scrollTop > 0 && log.scrollHeight - log.scrollTop - log.clientHeight < 2", await log.ElementHandleAsync());

        await page.GetByLabel("Filter the log of n1").FillAsync("state ->");
        await Expect(log.GetByText("[n1] API")).ToHaveCountAsync(0);
        await Expect(log.GetByText("STATE ->").First).ToBeVisibleAsync();
        await page.GetByLabel("Filter the log of n1").FillAsync("");
        await log.GetByText("[n1] API").WaitForAsync();
        await page.GetByRole(AriaRole.Region, new() { Name = "Log of n1" })
            .GetByRole(AriaRole.Button, new() { Name = "Pause" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Resume" }).WaitForAsync();
    }

    [BrowserFact]
    public async Task Sections_are_reached_by_keys()
    {
        IPage page = await Browser.OpenAsync();
        await page.Keyboard.PressAsync("2");
        await Expect(page).ToHaveTitleAsync("Messages – Wiber");
        await page.Keyboard.PressAsync("/");
        await Expect(page.GetByLabel("Text in payload")).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("3");
        await Expect(page.GetByLabel("Text in payload")).ToHaveValueAsync("3");

        // A checkbox takes no text, so the keys go on to work there.
        await page.GetByRole(AriaRole.Link, new() { Name = "Logs" }).ClickAsync();
        await page.GetByLabel("Follow").First.FocusAsync();
        await page.Keyboard.PressAsync("3");
        await Expect(page).ToHaveTitleAsync("Topics – Wiber");
        await page.Keyboard.PressAsync("0");
        await Expect(page).ToHaveTitleAsync("Logs – Wiber");
    }

    [BrowserFact]
    public async Task The_skip_link_leads_to_the_content_of_the_section_that_is_shown()
    {
        IPage page = await Browser.OpenAsync("messages");
        await Expect(page).ToHaveTitleAsync("Messages – Wiber");
        await page.Keyboard.PressAsync("Tab");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Skip to the content" })).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#main")).ToBeFocusedAsync();
        await Expect(page).ToHaveTitleAsync("Messages – Wiber");
        Assert.Contains("#messages", page.Url, StringComparison.Ordinal);
    }

    /// <summary>A group that has done the first message.</summary>
    private async Task CommitAsync(string group, string topic)
    {
        WiberClient client = Cluster.Client;
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            client, group, new GroupConsumerOptions { Topics = [topic], CommitInterval = null });
        await foreach (Message message in consumer.ReceiveAsync())
        {
            await consumer.CommitAsync(message);
            break;
        }
    }
}
