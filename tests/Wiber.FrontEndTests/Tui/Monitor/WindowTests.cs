using Terminal.Gui.Drawing;
using Terminal.Gui.Input;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: keys and clicks reach what they are for, whatever else the screen has. Method: they are given to a terminal in memory as a
/// real one gives them, and the state, the effects and the screen are looked at.
/// </summary>
[Collection(MonitorScreen.Collection)]
public sealed class WindowTests
{
    [Fact]
    public void A_node_is_killed_by_keys_after_it_was_said_what_is_left()
    {
        using var screen = new MonitorScreen();
        screen.Type("2K");
        Assert.Contains("Kill n2?", screen.Text, StringComparison.Ordinal);
        Assert.Contains("2 of 3 voters will remain up.", screen.Text, StringComparison.Ordinal);
        Assert.Contains("wiber kill n2   Stop-WiberNode n2 -Force", screen.Text, StringComparison.Ordinal);

        // Enter answers nothing.
        screen.Press(Key.Enter);
        Assert.IsType<QuestionPage>(screen.Cluster.State.Top);
        screen.Cluster.Read();
        screen.Type("y");
        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n2"), screen.Cluster.Effects);
    }

    [Fact]
    public void That_no_majority_is_left_is_said_in_bold()
    {
        using var screen = new MonitorScreen(usesColor: false);
        screen.Cluster.Down("n3");
        screen.Draw().Type("K");

        int row = Array.FindIndex(screen.Text.Split('\n'), each => each.Contains("No majority will remain", StringComparison.Ordinal));
        Assert.True(screen.Cells[row, 1].Attribute!.Value.Style.HasFlag(TextStyle.Bold), screen.Text);
    }

    [Fact]
    public void Clicks_choose_a_node_answer_a_question_and_press_a_key()
    {
        using var screen = new MonitorScreen(140, 24);
        screen.Click("3 n3");
        Assert.Equal("n3", screen.Cluster.State.Focused.Id);

        screen.Click("K kill").Click("No (n)");
        Assert.Null(screen.Cluster.State.Top);
        screen.Click("K kill").Cluster.Read();
        screen.Click("Yes (y)");
        Assert.Contains(new Effect.SteerNode(MonitorCommand.KillNode, "n3"), screen.Cluster.Effects);

        screen.Click("2 n2 ──");
        Assert.Equal("n2", screen.Cluster.State.Focused.Id);
    }

    [Fact]
    public void The_menus_have_every_command_that_has_a_name()
    {
        using var screen = new MonitorScreen();
        foreach (IGrouping<string, Wiber.Tui.Monitor.Keys.MonitorKey> section in KeyTable.Search("").GroupBy(binding => binding.Section))
        {
            screen.Click($" {section.Key} ");
            Assert.All(section, binding => Assert.Contains($" {binding.Name} ", screen.Text, StringComparison.Ordinal));
            screen.Press(Key.Esc);
        }

        screen.Click(" Cluster ").Click("Topics");
        Assert.IsType<TopicsPage>(screen.Cluster.State.Top);
    }

    [Fact]
    public void A_command_is_found_by_name_and_run()
    {
        using var screen = new MonitorScreen();
        screen.Type("2:kill");
        Assert.Contains("Stop-WiberNode n2 -Force", screen.Text, StringComparison.Ordinal);

        screen.Press(Key.Enter);
        Assert.Equal(MonitorCommand.KillNode, Assert.IsType<QuestionPage>(screen.Cluster.State.Top).Command);
    }

    [Fact]
    public void A_message_of_two_lines_with_headers_is_written_while_the_logs_go_on()
    {
        using var screen = new MonitorScreen();
        screen.Type("p").Type("chat").Press(Key.Tab).Type("K? q").Press(Key.Enter.WithAlt).Type("two").Press(Key.M.WithCtrl.WithAlt)
            .Press(Key.Tab).Type("k1").Press(Key.Tab).Type("ana").Press(Key.Tab).Type("a=1, b = 2");
        screen.Cluster.Log("n1", "meanwhile");
        Assert.Contains("meanwhile", screen.Draw().Text, StringComparison.Ordinal);

        screen.Press(Key.Enter);

        var publish = Assert.IsType<Effect.Publish>(screen.Cluster.Effects[^1]);
        Assert.Equal(("chat", "k1", "ana"), (publish.Topic, publish.Message.Key, publish.Message.Sender));
        Assert.Equal("K? q\ntwo\n"u8.ToArray(), publish.Message.Payload.ToArray());
        Assert.Equal(new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" }, publish.Message.Headers);
    }

    [Fact]
    public void A_filter_is_written_and_dropped()
    {
        using var screen = new MonitorScreen();
        screen.Type("f").Type("RPC").Press(Key.Enter);
        Assert.Equal("RPC", screen.Cluster.State.LogFilter);

        screen.Type("f").Press(Key.U.WithCtrl, Key.Enter);
        Assert.Null(screen.Cluster.State.LogFilter);
        screen.Type("f").Type("x").Press(Key.Esc);
        Assert.Null(screen.Cluster.State.LogFilter);
    }

    [Fact]
    public void Without_colours_there_is_none()
    {
        using var screen = new MonitorScreen(usesColor: false);
        screen.Cluster.Down("n2").Down("n3");
        foreach (string keys in new[] { "", "K", "n:", "p" })
        {
            screen.Type(keys).Click(" Node ");
            Assert.All(screen.Cells.Cast<Cell>(), cell => Assert.True(
                cell.Attribute is null or { Foreground.A: 0, Background.A: 0 }, $"{cell.Grapheme} has {cell.Attribute}"));
            screen.Press(Key.Esc, Key.Esc);
        }
    }

    [Theory]
    [InlineData(80, 24)]
    [InlineData(120, 40)]
    public void A_form_leaves_the_logs_eight_rows(int width, int height)
    {
        using var screen = new MonitorScreen(width, height);
        Assert.InRange(screen.Draw().Cluster.State.Room.Height, 8, height);
        screen.Type("p");
        Assert.InRange(screen.Draw().Cluster.State.Room.Height, 8, height);
    }
}
