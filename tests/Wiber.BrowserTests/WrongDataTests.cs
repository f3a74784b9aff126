using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Protocol.Api.Groups;
using Wiber.Testing.Jobs;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the page shows, changes and deletes only the data that the user means. Method: everyday tasks on real nodes, and what the
/// cluster has afterwards.
/// </summary>
public sealed class WrongDataTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private WiberClient Client => Cluster.Client;

    [BrowserFact]
    public async Task Every_kind_of_link_opens_its_own_message_or_job_after_another_topic_or_queue_was_viewed()
    {
        await Client.PublishAsync("decoy", "of the decoy");
        await Client.PublishAsync("meant", ["given up", "of the group"]);
        await Client.PublishAsync("decoy", "of the decoy too");
        await GiveUpAsync("meaning", "meant", 1);
        await Client.CreateQueueAsync("decoy-jobs");
        await Client.StartJobsAsync("decoy-jobs", ["a decoy job"]);
        await Client.CreateQueueAsync("meant-jobs", new QueuePolicy { Attempts = 1 });
        await Client.CreateScheduleAsync("meant-run", "0 2 29 2 *", "meant-jobs", "the meant job");
        await Client.RunScheduleAsync("meant-run");
        await DeadJobs.EndAsync(Client, "meant-jobs", 1, _ => "meant to fail");
        await Client.PublishAsync("meant-last", "the latest");
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("messages/decoy");

        // From an address, the clicks lead to a dialog or a list with the text.
        (string From, string[] Clicks, string Shows)[] links =
        [
            ("groups/meaning", [".about a"], "dialog:has-text('of the group')"),
            ("dead/meant.dead", [".letters .row-open"], "dialog:has-text('given up')"),
            ("dead/meant.dead", [".letters .row-open", "text=Show in Messages"], "dialog:has-text('given up')"),
            ("cluster", [".delivery:has-text('the latest')"], "dialog:has-text('the latest')"),
            ("topics/meant", ["#section-topics a:text-is('Messages')"], ".messages:has-text('of the group')"),
            ("topics/meant", ["#section-topics a:text-is('Dead letters')"], ".letters:has-text('given up')"),
            ("topics/meant", ["#section-topics a:text-is('meaning')"], "#section-groups h2:text-is('meaning')"),
            ("queues/meant-jobs", [".causes .hint a"], "dialog:has-text('the meant job')"),
            ("queues/meant-jobs", [".cause-text"], ".job-payload:text-is('the meant job')"),
            ("queues/meant-jobs?state=dead", [".job-payload:text-is('the meant job')", "text=Open message"], "dialog:has(h2:text('meant-jobs/0')):has-text('the meant job')"),
            ("search?text=meant+to+fail", ["#section-search .row-open"], "dialog:has-text('the meant job')"),
            ("schedules?filter=meant-run", [".runs a"], "#section-schedules .job-payload:text-is('the meant job')"),
            ("schedules?filter=meant-run", ["text=queue meant-jobs"], "#section-queues h2:text-is('meant-jobs')"),
            ("overview", [".problem:has-text('Dead jobs: meant-jobs') > a"], ".job-payload:text-is('the meant job')"),
        ];
        foreach ((string from, string[] clicks, string shows) in links)
        {
            await page.VisitAsync("queues/decoy-jobs");
            await page.Locator("#section-queues .job-payload", new() { HasText = "a decoy job" }).WaitForAsync();
            await page.VisitAsync("messages/decoy");
            await Expect(page.Payloads()).ToHaveTextAsync(["of the decoy too", "of the decoy"]);
            await page.VisitAsync(from);
            foreach (string click in clicks)
            {
                await page.Locator(click).Locator("visible=true").ClickAsync();
            }

            await page.Locator($"{shows}:visible").WaitForAsync();
            Assert.DoesNotMatch("of the decoy|a decoy job", string.Concat(await page.Locator("dialog, .job-list:visible, .messages:visible").AllInnerTextsAsync()));
        }

        await Client.DeleteGroupAsync("meant-jobs");
        await Client.DeleteGroupAsync("decoy-jobs");
    }

    [BrowserFact]
    public async Task Delete_after_a_link_from_a_group_removes_the_linked_message()
    {
        await Client.PublishAsync("viewed", ["viewed 0", "viewed 1"]);
        await Client.PublishAsync("lagging", ["lagging 0", "lagging 1"]);
        await GiveUpAsync("laggards", "lagging", 1);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("messages/viewed");
        await Expect(page.Payloads()).ToHaveCountAsync(2);
        await page.VisitAsync("groups/laggards");
        await page.GetByRole(AriaRole.Link, new() { Name = "lagging/0 @ 1" }).ClickAsync();

        await page.ClickButtonAsync("Delete");
        await page.ClickButtonAsync("Delete message");

        await page.Locator(".toast.done").WaitForAsync();
        Assert.Equal(["viewed 0", "viewed 1"], await ReadAsync("viewed"));
        Assert.Equal(["lagging 0"], await ReadAsync("lagging"));
    }

    [BrowserFact]
    public async Task A_message_of_a_deleted_topic_is_not_confused_with_that_of_its_successor()
    {
        await Client.PublishAsync("reborn", "old");
        IPage page = await Browser.OpenAsync("messages/reborn");
        await page.Payloads().ClickAsync();
        string link = page.Url.Split('#')[1];
        await page.ClickButtonAsync("Delete");

        await RecreateAsync("reborn", "new");
        await page.ClickButtonAsync("Delete message");

        await Expect(page.Locator(".toast.failed")).ToContainTextAsync("was not found");
        Assert.Equal(["new"], await ReadAsync("reborn"));
        IPage colleague = await Browser.OpenAsync(link);
        await Expect(colleague.GetByRole(AriaRole.Dialog)).ToContainTextAsync("was not found");
        await Expect(colleague.Button("Delete")).ToBeDisabledAsync();
    }

    [BrowserTheory]
    [InlineData("recreated-a", "queues/recreated-a", ".job-payload")]
    [InlineData("recreated-b", "queues/recreated-b", ".about a")]
    [InlineData("recreated-c", "queues/recreated-c?job=recreated-c@0", "dialog h2")]
    public async Task A_job_of_a_deleted_queue_is_not_confused_with_that_of_its_successor(string queue, string address, string click)
    {
        await Client.CreateQueueAsync(queue);
        await Client.StartJobsAsync(queue, ["the old job"]);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync(address);
        await page.Locator(click).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("the old job");
        string link = page.Url.Split('#')[1];
        await page.ClickButtonAsync("Cancel job");

        await Client.DeleteGroupAsync(queue);
        await Client.DeleteTopicAsync(queue);
        await Client.CreateQueueAsync(queue);
        await Client.StartJobsAsync(queue, ["the new job"]);
        await Cluster.WaitForCatchUpAsync();
        await page.GetByRole(AriaRole.Dialog).GetByText("Cancel jobs").ClickAsync();

        await page.Locator(".toast.failed").WaitForAsync();
        Assert.Equal(JobStatus.Waiting, Assert.Single((await Client.GetJobsAsync(queue)).Jobs).Status);
        IPage colleague = await Browser.OpenAsync(link);
        await Expect(colleague.GetByRole(AriaRole.Dialog)).ToContainTextAsync("was recreated");
        await Expect(colleague.Button("Cancel job")).ToBeDisabledAsync();
        await Client.DeleteGroupAsync(queue);
    }

    [BrowserFact]
    public async Task The_link_to_a_delayed_job_still_opens_it_when_it_is_due()
    {
        await Client.CreateQueueAsync("later");
        await Client.StartJobsAsync("later", [OutgoingMessage.Text("its payload") with { Id = "soon", Delay = TimeSpan.FromHours(1) }]);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("queues/later?job=soon");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("postponed");
        string link = page.Url.Split('#')[1];

        await page.GetByRole(AriaRole.Dialog).GetByText("Retry now").ClickAsync();
        await page.Locator(".job-list").GetByText("waiting").WaitForAsync();

        IPage colleague = await Browser.OpenAsync(link);
        await Expect(colleague.GetByRole(AriaRole.Dialog)).ToContainTextAsync("its payload");
        await Client.DeleteGroupAsync("later");
    }

    [BrowserFact]
    public async Task Send_back_skips_the_letter_of_a_cancelled_job()
    {
        await Client.CreateQueueAsync("rebates", new QueuePolicy { Attempts = 1 });
        await Client.StartJobsAsync("rebates", ["unwanted", "wanted"]);
        await DeadJobs.EndAsync(Client, "rebates", 2, job => job.Offset == 0 ? "fraud" : "timeout");
        await Client.CancelFailedJobsAsync("rebates", new JobFilter { Error = "fraud" });
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("dead/rebates.dead");
        await Expect(page.Locator(".letters tbody tr")).ToHaveCountAsync(2);
        await page.GetByLabel("Select all on this page").CheckAsync();

        await page.ClickButtonAsync("Send back");

        string result = await page.Locator(".toast", new() { HasText = "sent back" }).InnerTextAsync();
        Assert.Equal(["wanted"], (await Client.GetJobsAsync("rebates")).Jobs.Select(job => job.Preview));
        Assert.Contains("sent back 1 dead letter; 1 failed: the job was cancelled", result, StringComparison.Ordinal);
        await Client.DeleteGroupAsync("rebates");
    }

    [BrowserTheory]
    [InlineData("chat/again-chat", ".said p", "new 1,new 2,new 3")]
    [InlineData("messages/again-list", ".messages .payload", "new 3,new 2,new 1")]
    [InlineData("messages/again-live?live=true", ".messages .payload", "new 3,new 2,new 1")]
    public async Task An_open_view_shows_the_messages_of_a_recreated_topic(string address, string lines, string expected)
    {
        string topic = address.Split('/', '?')[1];
        await Client.PublishAsync(topic, ["old 1", "old 2"]);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync(address);
        await Expect(page.Locator(lines)).ToHaveCountAsync(2);

        await RecreateAsync(topic, "new 1", "new 2", "new 3");

        await Expect(page.Locator(lines)).ToHaveTextAsync(expected.Split(','));
    }

    [BrowserFact]
    public async Task Dead_letters_of_one_key_are_sent_back_in_their_order_page_after_page()
    {
        string[] steps = [.. Enumerable.Range(0, 203).Select(i => $"step {i}")];
        await Client.PublishAsync("steps", [.. steps.Select(step => OutgoingMessage.Text(step) with { Key = "one" })]);
        await GiveUpAsync("walker", "steps", steps.Length);
        IPage page = await Browser.OpenAsync("dead/steps.dead");

        foreach (int count in (int[])[200, 3])
        {
            await Expect(page.Locator(".letters tbody tr")).ToHaveCountAsync(count);
            await page.GetByLabel("Select all on this page").CheckAsync();
            await page.ClickButtonAsync("Send back");
            await page.GetByText($"sent back {count} dead letters").WaitForAsync(new() { Timeout = 4 * DashboardBrowser.PatienceMs });
        }

        FetchAnswer copies = await Client.FetchAsync("steps", FetchStart.At(steps.Length), limit: steps.Length);
        Assert.Equal(steps, copies.Messages.Select(each => each.GetText()));

        // A further copy is an ordinary message, which every reader gets.
        await Cluster.WaitForCatchUpAsync();
        await page.VisitAsync($"messages/steps?open=0@{steps.Length}");
        await page.ClickButtonAsync("Send again");
        await page.ClickButtonAsync("Publish");
        await Expect(page.Payloads().First).ToHaveTextAsync("step 0");
    }

    [BrowserFact]
    public async Task A_JSON_string_stays_JSON_in_a_job()
    {
        Assert.Equal(
            """{"contentType":"application/json","payload":"42"}""", await CallAsync("messages/outgoing.js", """m => m.bodyOf({ payload: '"42"' }, true)"""));
    }

    [BrowserFact]
    public async Task A_search_finds_the_characters_that_JSON_escapes()
    {
        await Client.PublishAsync("customers", [OutgoingMessage.Json("""{"name":"M\u00fcller"}"""u8.ToArray()), OutgoingMessage.Text("Miller")]);
        await Cluster.WaitForCatchUpAsync();

        IPage page = await Browser.OpenAsync("messages/customers?text=M%C3%BCller");

        await Expect(page.Payloads()).ToHaveTextAsync(["""{"name":"M\u00fcller"}"""]);
    }

    [BrowserFact]
    public async Task The_lines_of_a_followed_job_stay_when_it_ends_and_need_no_connection_of_their_own()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Client.CreateQueueAsync("builds");
        await Client.StartJobsAsync("builds", [OutgoingMessage.Text("x") with { Id = "nightly" }]);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(Client, "builds");
        _ = worker.HandleAsync(
            async (job, token) =>
            {
                // As for a program's standard error, or the middle of a long output, the record lacks these lines.
                job.WriteOutput("a warning");
                await seen.Task.WaitAsync(token);
                job.WriteOutput("the end");
                await job.StoreOutputAsync(OutgoingMessage.Text("the result"), token);
            },
            deadline.Token);
        IPage page = await Browser.OpenAsync("queues/builds");
        int longPolls = 0;
        page.Request += (_, request) => longPolls += request.Url.Contains("waitMs", StringComparison.Ordinal) ? 1 : 0;
        await page.ClickButtonAsync("nightly");
        await Expect(page.GetByLabel("Output")).ToHaveTextAsync("a warning");

        seen.SetResult();

        await page.GetByText("the result").WaitForAsync(new() { State = WaitForSelectorState.Attached });
        await Expect(page.GetByLabel("Output")).ToHaveTextAsync("a warning the end");
        Assert.Equal(0, longPolls);
        await deadline.CancelAsync();
    }

    [BrowserFact]
    public async Task A_timestamp_keeps_its_microseconds_and_any_other_text_is_rejected()
    {
        const string call = """
            m => ['2026-01-31T12:00:00.123456Z', '2026-01-31 13:00:00.123456789+01:00', '1769860800.123456', 'foo 1', '2026-02-31T12:00:00Z', '', '1Z']
              .map(m.parseTime).map(time => time === null ? 'rejected' : m.timeText(time)).join()
            """;
        const string Exact = "2026-01-31T12:00:00.123456Z";
        Assert.Equal($"{Exact},{Exact},{Exact},rejected,rejected,rejected,rejected", await CallAsync("time/correct.js", call));

        IPage page = await Browser.OpenAsync("time");
        await page.GetByLabel("Timestamp", new() { Exact = true }).FillAsync("foo 1");
        await page.ClickButtonAsync("Correct");
        await Expect(page.Locator(".answer.bad")).ToContainTextAsync("Enter a date");
    }

    private async Task RecreateAsync(string topic, params OutgoingMessage[] messages)
    {
        await Client.DeleteTopicAsync(topic);
        await Client.PublishAsync(topic, messages);
    }

    private Task GiveUpAsync(string group, string topic, int count) => DeadLetterPageTests.GiveUpAsync(Client, group, topic, count, "no price");

    private async Task<IEnumerable<string>> ReadAsync(string topic) =>
        (await Client.FetchAsync(topic, FetchStart.Earliest)).Messages.Select(each => each.GetText());
}
