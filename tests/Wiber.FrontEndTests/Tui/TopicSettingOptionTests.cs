using System.CommandLine;
using Wiber.Client.Api;
using Wiber.Tui.Verbs;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A switch of a topic is enabled, disabled, or left unchanged.</summary>
public sealed class TopicSettingOptionTests
{
    [Theory]
    [InlineData("t", null, null)]
    [InlineData("--compact t --delete-finished false", "compact", false)]
    [InlineData("--delete-finished t --compact false", "delete", true)]
    public void A_switch_takes_an_optional_value(string line, string? policy, bool? deleteFinished)
    {
        var command = new Command("alter") { new Argument<string>("topic") };
        var options = new TopicSettingOptions();
        options.AddTo(command);

        ParseResult parsed = command.Parse(line);

        Assert.Empty(parsed.Errors);
        Assert.Equal(new TopicSettings { CleanupPolicy = policy, DeleteFinished = deleteFinished }, options.Read(parsed));
    }
}
