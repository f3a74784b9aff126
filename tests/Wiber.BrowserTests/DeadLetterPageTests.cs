using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: what consumer groups gave up is found, sent back and removed from the page. Method: letters of two groups on real nodes, and
/// where the messages are afterwards.
/// </summary>
public sealed class DeadLetterPageTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    [BrowserFact]
    public async Task Letters_are_found_by_group_sent_back_and_removed()
    {
        WiberClient client = Cluster.Client;
        await client.PublishAsync("bills", [.. Enumerable.Range(0, 4).Select(i => OutgoingMessage.Text($"bill {i}"))]);
        await GiveUpAsync(client, "charge", "bills", count: 3, "no price\n<b>not markup</b>");
        await GiveUpAsync(client, "archive", "bills", count: 1, "no room");

        IPage page = await Browser.OpenAsync("dead");
        ILocator section = page.Locator("#section-dead");
        ILocator charge = section.GetByRole(AriaRole.Row).Filter(new() { HasText = "charge" });
        await Expect(charge).ToContainTextAsync("no price");
        await Expect(charge.Locator(".number")).ToHaveTextAsync("3");
        await charge.GetByRole(AriaRole.Link, new() { Name = "bills" }).ClickAsync();

        ILocator letters = section.Locator(".letters tbody tr");
        await Expect(letters).ToHaveCountAsync(3);
        await Expect(letters.Last).ToContainTextAsync("bills/0 @ 2");
        await Expect(letters.First.Locator(".reason")).ToHaveTextAsync("no price\n<b>not markup</b>");

        await letters.Last.GetByRole(AriaRole.Checkbox).CheckAsync();
        await page.WaitForResponseAsync("**/cluster/dead-letters/bills.dead?*");
        await section.GetByRole(AriaRole.Button, new() { Name = "Send back" }).ClickAsync();
        await page.Locator(".toast").GetByText("sent back 1 dead letter").WaitForAsync();
        await Expect(letters).ToHaveCountAsync(2);
        FetchAnswer sent = await client.FetchAsync("bills", FetchStart.At(4), consistency: ReadConsistency.Linearizable);
        Message back = Assert.Single(sent.Messages);
        Assert.Equal(("bill 2", "charge"), (back.GetText(), back.Headers![DeadLetterHeaders.SentBackTo]));

        await section.GetByLabel("Select all on this page").CheckAsync();
        await section.GetByRole(AriaRole.Button, new() { Name = "Remove" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Remove" }).ClickAsync();
        await section.GetByText("bills.dead has no dead letters from group charge.").WaitForAsync();

        await section.GetByRole(AriaRole.Link, new() { Name = "All dead letters" }).ClickAsync();
        await section.GetByRole(AriaRole.Row).Filter(new() { HasText = "archive" }).WaitForAsync();
        await Expect(charge).ToHaveCountAsync(0);
        Assert.Empty(Browser.Complaints);
    }

    /// <summary>A group that gives up the first messages of a topic.</summary>
    internal static async Task GiveUpAsync(WiberClient client, string group, string topic, int count, string reason)
    {
        GroupAssignment joined = await client.JoinGroupAsync(group, "m", new GroupJoin { Topics = [topic] });
        for (int offset = 0; offset < count; offset++)
        {
            AttemptAnswer answer = await client.CountAttemptAsync(group, new GroupAttempt
            {
                Member = "m",
                JoinedAt = joined.JoinedAt,
                Topic = topic,
                Partition = 0,
                Offset = offset,
                Reason = reason,
                Attempts = 1,
            });
            Assert.NotNull(answer.Dead);
        }
    }
}
