using System.CommandLine;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Tui;

/// <summary>Every option for a time takes the same durations.</summary>
public sealed class DurationOptionTests
{
    private readonly RootCommand _root =
        WiberCommandLine.Create(new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });

    [Fact]
    public void An_option_for_a_duration_takes_several_units() =>
        Assert.Equal(5_400_000, _root.Parse("send t --delay 1h30m").GetValue<long?>("--delay"));

    [Theory]
    [InlineData("1h30m", 5_400)]
    [InlineData("1.5", 1.5)]
    public void An_option_for_seconds_also_takes_a_duration(string text, double seconds) =>
        Assert.Equal(seconds, _root.Parse($"restart --rolling --node-timeout {text}").GetValue<double>("--node-timeout"));

    [Theory]
    [InlineData("5M")]
    [InlineData("2d")]
    public void An_option_for_seconds_rejects_an_ambiguous_or_excessive_duration(string text) =>
        Assert.NotEmpty(_root.Parse($"restart --rolling --node-timeout {text}").Errors);
}
