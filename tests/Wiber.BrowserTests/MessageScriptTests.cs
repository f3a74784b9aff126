using System.Diagnostics;
using System.Text.Json;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: what leaves the page as a file, a link or a command says what it was made of, and runs nothing. Method: the page's own
/// modules, called in the browser; commands through a real shell.
/// </summary>
public sealed class MessageScriptTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private const string Nasty = "a'b\"c $(id) `id` \\ !x %PATH% *\nline\ttab\u001b[201~é😀\u0085";

    [BrowserFact]
    public async Task A_view_is_the_same_behind_its_address()
    {
        const string call = """
            async m => {
              const { parseAddress } = await import('/assets/js/core/address.js');
              const view = {
                ...m.viewOfTopic('a.b:c'), key: 'a&b=c#d?e/f%20+ é', header: 'trace:7:8', text: '"\\', since: '2026-01-31T12:00:00.000Z',
                limit: 200, from: 'offset', offset: '12', page: '7~0-12.1-40', open: '1@40',
              };
              const again = m.viewOf(parseAddress(new URL(m.addressOfView(view), location.href).hash));
              const names = Object.keys({ ...view, ...again });
              return names.filter(name => view[name] !== again[name]).join() || 'the same';
            }
            """;
        Assert.Equal("the same", await CallAsync("messages/view.js", call));
        Assert.Equal("#messages/chat", await CallAsync("messages/view.js", "m => m.addressOfView(m.viewOfTopic('chat'))"));
    }

    [BrowserFact]
    public async Task A_topic_that_somebody_types_stays_whatever_the_page_shows_next()
    {
        const string writing = """
            m => {
              let shown = 'a';
              const panel = m.publishPanel(() => shown, () => {});
              const topic = panel.element.querySelector('[name=topic]');
              const said = [];
              const show = name => {
                shown = name;
                panel.follow();
                said.push(topic.value);
              };
              panel.open();
              show('b');
              topic.value = 'typed';
              show('c');
              show('typed');
              show('d');
              return said.join();
            }
            """;
        Assert.Equal("b,typed,typed,d", await CallAsync("messages/publish.js", writing));

        const string finding = """
            m => {
              const app = { topics: [], live: {} };
              const panel = m.browserPanel(app, { tools: [], sendAgain: () => {} });
              const topic = panel.element.querySelector('[name=topic]');
              topic.value = 'typed';
              app.topics = [{ topic: 'largest', messageCount: 1, partitions: 1 }];
              panel.update();
              const typed = `${topic.value} ${location.hash}`;
              topic.value = '';
              panel.update();
              return `${typed}, ${location.hash}`;
            }
            """;
        Assert.Equal("typed , #messages/largest", await CallAsync("messages/browser.js", finding));
    }

    [BrowserFact]
    public async Task A_shell_gets_the_words_that_were_quoted_for_it()
    {
        string[] words = ["plain-word.txt", "-n", "", "it's", Nasty];
        string quoted = await CallAsync("core/shell.js", $"m => {JsonSerializer.Serialize(words)}.map(m.sh).join(' ')");
        Assert.DoesNotContain(quoted, each => char.IsControl(each) && each != '\n');

        var start = new ProcessStartInfo("bash", ["-c", $"printf '%s|' {quoted}"]) { RedirectStandardOutput = true };
        start.Environment["LC_ALL"] = "C.UTF-8";
        using Process shell = Process.Start(start)!;
        string said = await shell.StandardOutput.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.Equal(string.Concat(words.Select(word => $"{word}|")), said);
    }

    [BrowserFact]
    public async Task PowerShell_gets_quotes_of_all_kinds_and_no_control_characters()
    {
        Assert.Equal("'it''s ‘‘so’’ $x'", await CallAsync("core/shell.js", "m => m.powerShell('it\\'s ‘so’ $x')"));
        Assert.Equal("'web'|web", await CallAsync("core/shell.js", "m => `${m.powerShellText('web')}|${m.powerShell('web')}`"));
        Assert.Equal("('a' + [char]27 + '[2J')", await CallAsync("core/shell.js", "m => m.powerShellText('a\\u001b[2J')"));
    }

    [BrowserFact]
    public async Task A_spreadsheet_runs_nothing_of_a_payload()
    {
        Dictionary<string, string> cells = new()
        {
            ["=1+1"] = "'=1+1",
            ["@SUM(A1)"] = "'@SUM(A1)",
            ["-1+cmd|' /C calc'!A0"] = "'-1+cmd|' /C calc'!A0",
            ["\t=1"] = "\t'=1",
            ["x;=1+1"] = "x;'=1+1",
            ["x\n \"=1"] = "x\n \"\"'=1",
            ["-12.50"] = "-12.50",
            ["{\"a\":-1}"] = "{\"\"a\"\":-1}",
        };
        string lines = await CallAsync(
            "messages/csv.js",
            $"m => {JsonSerializer.Serialize(cells.Keys)}.map(payload => m.csvLine({{ topic: 't', partition: 0, offset: 1, payload }})).join('')");
        Assert.Equal(string.Concat(cells.Values.Select(cell => $"\"t\",\"0\",\"1\",\"\",\"\",\"\",\"\",\"\",\"\",\"\",\"{cell}\"\r\n")), lines);
    }

    [BrowserFact]
    public async Task The_cmdlet_for_a_null_payload_passes_DBNull() => Assert.Equal(
        "Send-WiberMessage things ([DBNull]::Value) -Key gone",
        await CallAsync(
            "messages/commands.js", "m => m.publishCommands('things', { payloadIsNull: true, key: 'gone' }, '{}', {}).powerShell"));

    [BrowserFact]
    public async Task No_cmdlet_is_offered_for_a_header_that_the_module_would_convert_to_text() => Assert.Equal(
        "undefined",
        await CallAsync(
            "messages/commands.js",
            "m => String(m.publishCommands('t', { payload: '', headerList: [{ name: 'a', value: null }] }, '{}', {}).powerShell)"));
}
