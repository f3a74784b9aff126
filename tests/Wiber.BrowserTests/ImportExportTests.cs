using System.Text;
using Microsoft.Playwright;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: an uploaded file is read as <c>wiber send</c> reads it, and an export can be uploaded again without a change. Method:
/// the page's dialogs, and what the cluster has stored afterwards.
/// </summary>
public sealed class ImportExportTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    [BrowserFact]
    public async Task An_upload_follows_the_rules_of_the_CLI()
    {
        IPage page = await Browser.OpenAsync("messages/uploads");
        await OpenUploadAsync(page, "uploads");

        string rejected = await UploadAsync(page, "ansi.txt", Encoding.Latin1.GetBytes("plain\r\ncaf\u00e9\r\nlater\r\n"));
        Assert.StartsWith("line 2 and all later lines were not acknowledged", rejected, StringComparison.Ordinal);
        Assert.Contains("Windows-1252", rejected, StringComparison.Ordinal);
        Assert.DoesNotContain("--content-type", rejected, StringComparison.Ordinal);
        Assert.Contains("\"kye\" is unknown", await UploadAsync(page, "typo.jsonl", """{"payload":"x","kye":"k"}"""u8.ToArray()));

        Assert.Contains("without a byte order mark", await UploadAsync(page, "no-bom.txt", Encoding.Unicode.GetBytes("gr\u00fcn\r\nblau")));
        Assert.Equal("2 messages stored.", await UploadAsync(page, "utf-16.txt", Encoding.Unicode.GetBytes("\ufeffgr\u00fcn\r\nblau")));
        Assert.Equal("1 message stored.", await UploadAsync(page, "array.jsonl", "[\n{\"payload\":\n\"item\"}\n]"u8.ToArray()));
        byte[] utf16Json = [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes("{\"price\": 2.50}")];
        Assert.Equal("1 message stored.", await UploadAsync(page, "price.json", utf16Json));
        Assert.Equal("1 message stored as binary data.", await UploadAsync(page, "bytes.bin", [0xe9, 1]));
        Assert.Equal(
            "1 message stored, 1 delayed.",
            await UploadAsync(page, "delayed.jsonl", """{"payload":"in an hour","delayMs":3600000}"""u8.ToArray()));

        IReadOnlyList<Message> stored = await ReadAsync("uploads");
        Assert.Equal(
            ["plain", "gr\u00fcn", "blau", "item", "{\"price\": 2.50}"],
            stored.SkipLast(1).Select(each => each.GetText()));
        Assert.Equal("application/json", stored[^2].ContentType);
        Assert.Equal([0xe9, 1], stored[^1].GetBytes());
    }

    [BrowserFact]
    public async Task An_export_of_the_newest_messages_is_uploaded_again_unchanged_and_in_order()
    {
        await Cluster.Client.PublishAsync("out", [
            OutgoingMessage.Json("{\"id\": 12345678901234567890, \"price\": 1.10}"u8.ToArray()) with
            {
                Key = "cust-7",
                Headers = new Dictionary<string, string> { ["trace"] = "7:f=3" },
            },
            OutgoingMessage.Text("=1+1") with { Id = "mine", Sender = "shop" },
            new OutgoingMessage { Payload = new byte[] { 0, 0xff }, ContentType = "application/octet-stream" },
            new OutgoingMessage
            {
                Payload = default,
                IsPayloadNull = true,
                KeyBytes = new byte[] { 0xff },
                HeaderList = [new("a", "text"), MessageHeader.OfBytes("a", null)],
            },
        ]);
        IPage page = await Browser.OpenAsync("messages/out");
        await Expect(page.Locator(".messages tbody tr")).ToHaveCountAsync(4);

        Assert.Contains("\"'=1+1\"", await File.ReadAllTextAsync(await ExportAsync(page, "out", "csv")));
        string export = await ExportAsync(page, "out", "jsonl");
        await OpenUploadAsync(page, "in");
        Assert.Equal("4 messages stored.", await UploadAsync(page, "out.jsonl", await File.ReadAllBytesAsync(export)));

        IReadOnlyList<Message> copies = await ReadAsync("in");
        Assert.Equal((await ReadAsync("out")).Select(Describe), copies.Select(Describe));
        Assert.Equal("mine", copies[1].Id);
    }

    [BrowserFact]
    public async Task The_copies_of_an_export_are_equal_for_every_content_type_and_field()
    {
        await Cluster.Client.PublishAsync("any-out", [.. AnyMessages.Create(seed: 1, count: 600)]);
        IPage page = await Browser.OpenAsync("messages/any-out");

        string export = await ExportAsync(page, "any-out", "jsonl", "600 messages saved.", count: "1000");
        await OpenUploadAsync(page, "any-in");
        Assert.Equal("600 messages stored.", await UploadAsync(page, "any.jsonl", await File.ReadAllBytesAsync(export)));

        IReadOnlyList<Message> originals = await ReadAsync("any-out");
        IReadOnlyList<Message> copies = await ReadAsync("any-in");
        Assert.Equal(originals.Select(Describe), copies.Select(Describe));
        Assert.Equal(
            originals.Select(each => (OutgoingMessage.Copy(each).Id, each.ClientTimestamp, each.GetClock())),
            copies.Select(each => (each.Id, each.ClientTimestamp, each.GetClock())));
    }

    [BrowserFact]
    public async Task A_message_that_is_sent_again_is_equal_for_every_content_type_and_field()
    {
        OutgoingMessage[] messages =
            [OutgoingMessage.Binary("""{"n":1}"""u8.ToArray(), "application/cloudevents+json"), .. AnyMessages.Create(seed: 2, count: 25)];
        await Cluster.Client.PublishAsync("any-again", messages);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("messages/any-again");

        for (int offset = 0; offset < messages.Length; offset++)
        {
            await page.VisitAsync($"messages/any-again?open=0@{offset}");
            await page.Button("Send again").PressAsync("Enter");
            await page.Button("Publish").PressAsync("Enter");
            await page.GetByText($"stored as any-again/0 @ {messages.Length + offset} ").WaitForAsync();
        }

        string[] stored = [.. (await ReadAsync("any-again")).Select(Describe)];
        Assert.Equal(stored[..messages.Length], stored[messages.Length..]);
    }

    [BrowserFact]
    public async Task A_CSV_file_is_not_published_until_a_format_is_chosen()
    {
        IPage page = await Browser.OpenAsync("messages/tables");
        await OpenUploadAsync(page, "tables");

        Assert.StartsWith("A CSV export cannot be published", await UploadAsync(page, "out.csv", "a,b\r\n1,2"u8.ToArray()), StringComparison.Ordinal);

        await Assert.ThrowsAsync<WiberApiException>(() => ReadAsync("tables"));
    }

    [BrowserFact]
    public async Task An_export_reports_that_it_was_cut_only_if_messages_were_left_out()
    {
        await Cluster.Client.PublishAsync("cut", [.. Enumerable.Range(0, 101).Select(i => OutgoingMessage.Text($"number {i}"))]);
        IPage page = await Browser.OpenAsync("messages/cut");

        string[] newest = await File.ReadAllLinesAsync(await ExportAsync(
            page,
            "cut",
            "jsonl",
            "100 messages saved. The export was cut at the limit of 100 messages: older messages are missing."));
        Assert.Equal(100, newest.Length);
        Assert.Contains("\"number 1\"", newest[0], StringComparison.Ordinal);

        await Browser.GoAsync(page, "messages/cut?offset=1");
        await Expect(page.Locator(".messages tbody .payload").First).ToHaveTextAsync("number 1");
        Assert.Equal(newest, await File.ReadAllLinesAsync(await ExportAsync(page, "cut", "jsonl", "100 messages saved.")));
    }

    private static string Describe(Message message)
    {
        static string Hex(ReadOnlyMemory<byte>? bytes) => bytes is { } some ? Convert.ToHexString(some.Span) : "null";

        OutgoingMessage copy = OutgoingMessage.Copy(message);
        return string.Join(
            '|',
            copy.IsPayloadNull ? "null" : Hex(copy.Payload),
            copy.ContentType ?? "null",
            copy.Key ?? Hex(copy.KeyBytes),
            copy.Sender ?? "null",
            copy.Recipient ?? "null",
            string.Join(',', message.GetHeaders().Select(header => $"{header.Name}={header.Value}/{header.IsNull}/{Hex(header.Bytes)}")));
    }

    /// <summary>Exports messages, and returns the path of the file.</summary>
    private static async Task<string> ExportAsync(IPage page, string topic, string format, string? status = null, string count = "100")
    {
        await page.GetByRole(AriaRole.Button, new() { Name = "Export" }).ClickAsync();
        await page.GetByLabel("Format").SelectOptionAsync(format);
        await page.GetByLabel("At most").SelectOptionAsync(count);
        IDownload file = await page.RunAndWaitForDownloadAsync(
            () => page.GetByRole(AriaRole.Button, new() { Name = "Save as file" }).PressAsync("Enter"));
        Assert.Equal($"{topic}.{format}", file.SuggestedFilename);
        if (status is not null)
        {
            await Expect(page.Locator("dialog [role=status]")).ToHaveTextAsync(status);
        }

        await page.Keyboard.PressAsync("Escape");
        return await file.PathAsync();
    }

    private static async Task OpenUploadAsync(IPage page, string topic)
    {
        await page.GetByRole(AriaRole.Button, new() { Name = "Publish file" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Topic").FillAsync(topic);
    }

    /// <summary>Uploads a file in the open dialog, and returns the status that the dialog shows at the end.</summary>
    private static async Task<string> UploadAsync(IPage page, string name, byte[] content)
    {
        ILocator dialog = page.Locator("dialog");
        await dialog.GetByLabel("File", new() { Exact = true }).SetInputFilesAsync(
            new FilePayload { Name = name, MimeType = "", Buffer = content });
        await dialog.Locator("[type=submit]").PressAsync("Enter");
        await dialog.Locator("[type=submit]:enabled").WaitForAsync();
        return await dialog.Locator("[role=status]").InnerTextAsync();
    }

    private async Task<IReadOnlyList<Message>> ReadAsync(string topic) =>
        (await Cluster.Client.FetchAsync(topic, FetchStart.Earliest, limit: 1_000, consistency: ReadConsistency.Linearizable)).Messages;
}
