using System.Text.Json;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Failover;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: a text is sent as it was typed, whatever it begins with, and options stay options. Method: the console within the test and
/// a node that records what it is sent.
/// </summary>
public sealed class TextArgumentTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("wiber-texts-").FullName;
    private FakeApiNode? _node;

    private string ConfigPath => Path.Combine(_directory, "cluster.toml");

    public async ValueTask InitializeAsync()
    {
        NodeConfig[] nodes = FreePorts.PickNodes(1);
        new ClusterConfig("texts", ConfigPath, "data", new RaftOptions(), nodes).Save();
        _node = await FakeApiNode.StartAsync((context, _) => FakeApiNode.StoredAsync(context), nodes[0].ClientUri.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await _node!.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData("@ana are you there")]
    [InlineData("@ana")]
    [InlineData("/h")]
    [InlineData("/?")]
    [InlineData("-hello")]
    [InlineData("-5")]
    [InlineData("-")]
    [InlineData("- milk\n- bread")]
    [InlineData("-- \nana")]
    [InlineData("--- a/file")]
    [InlineData("--json: what is it?")]
    [InlineData("--sender: who is it?")]
    [InlineData("--unheard of")]
    [InlineData("[suggest]")]
    [InlineData("[]")]
    [InlineData("")]
    [InlineData("two\nlines\n")]
    [InlineData("send")]
    public async Task A_text_is_sent_as_it_was_typed(string text)
    {
        Assert.Equal(text, Field(await SendAsync("chat", text), "payload"));
        Assert.Equal((text, "bo"), Fields(await SendAsync("chat", text, "--sender", "bo"), "payload", "sender"));
    }

    [Theory]
    [InlineData("@ana")]
    [InlineData("/?")]
    [InlineData("-hello")]
    [InlineData("--json")]
    [InlineData("[suggest]")]
    [InlineData("send")]
    public async Task The_value_of_an_option_is_a_text_too(string value)
    {
        string message = await SendAsync("chat", "hi", "--sender", value, "--key", value, "--header", $"h={value}");

        Assert.Equal((value, value), Fields(message, "sender", "key"));
        Assert.Equal(value, Field(Field(message, "headers"), "h"));
    }

    [Theory]
    [InlineData("-h")]
    [InlineData("--json")]
    [InlineData("--")]
    [InlineData("-sana")]
    [InlineData("--dry-run")]
    public async Task Behind_two_dashes_the_names_of_options_are_texts(string text)
    {
        Assert.Equal(text, Field(await SendAsync("chat", "--", text), "payload"));
    }

    [Theory]
    [InlineData("-sana maria")]
    [InlineData("-s=ana maria")]
    [InlineData("-s:ana maria")]
    [InlineData("--sender=ana maria")]
    [InlineData("--sender:ana maria")]
    public async Task An_option_may_have_its_value_attached(string option)
    {
        Assert.Equal(("hi", "ana maria"), Fields(await SendAsync("chat", "hi", option), "payload", "sender"));
    }

    [Theory]
    [InlineData("/?")]
    [InlineData("-help")]
    [InlineData("send /?")]
    [InlineData("send -help")]
    [InlineData("send chat hi -h")]
    [InlineData("receive chat /h")]
    public async Task Where_no_text_can_stand_help_is_given_as_ever(string arguments)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(arguments.Split(' '));

        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error));
        Assert.Contains("Usage:", run.Output);
    }

    private static string Field(string json, string name)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        return document.RootElement.GetProperty(name).ToString();
    }

    private static (string First, string Second) Fields(string json, string first, string second) =>
        (Field(json, first), Field(json, second));

    /// <summary>Runs <c>wiber send</c>, and gives the message that the node got.</summary>
    private async Task<string> SendAsync(params string[] arguments)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(["send", "--config", ConfigPath, .. arguments]);
        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error));
        return _node!.Requests.Last().Body;
    }
}
