using System.CommandLine;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Tui;

/// <summary>An unset shell variable never selects a default cluster, or all nodes, topics or messages.</summary>
public sealed class EmptyValueTests
{
    private readonly RootCommand _root = WiberCommandLine.Create(
        new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });

    [Fact]
    public void Every_selector_of_every_command_rejects_an_empty_value() => Check(_root, []);

    [Theory]
    [InlineData("--config", "", "status")]
    [InlineData("topics", "-c", "")]
    public async Task An_empty_configuration_is_a_usage_error(params string[] args)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(args);
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.StartsWith("wiber: --config is empty", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("send", "chat", "", "--key", "")]
    [InlineData("history", "chat", "--key", "")]
    [InlineData("run", "jobs", "--group", "g", "--", "echo", "")]
    public void Data_may_be_empty(params string[] args) => Assert.Empty(EmptyValues.Find(_root.Parse(args).CommandResult));

    private void Check(Command command, string[] path)
    {
        void Rejects(string name, string[] args) => Assert.True(
            EmptyValues.MayBeEmpty(command.Name, name) || EmptyValues.Find(_root.Parse(args).CommandResult).Any(),
            $"{string.Join(' ', path)} accepts an empty {name}");

        foreach (Option option in command.Options.Where(each => each.Arity.MinimumNumberOfValues > 0))
        {
            Rejects(option.Name, [.. path, option.Name, ""]);
        }

        for (int i = 0; i < command.Arguments.Count; i++)
        {
            Rejects(command.Arguments[i].Name, [.. path, .. Enumerable.Repeat("1", i), ""]);
        }

        foreach (Command inner in command.Subcommands)
        {
            Check(inner, [.. path, inner.Name]);
        }
    }
}
