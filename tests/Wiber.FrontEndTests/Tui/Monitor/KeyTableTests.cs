using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// Goal: the key table is right, and all that shows keys shows this one. Method: the table is looked at as data.
/// </summary>
public sealed class KeyTableTests
{
    [Fact]
    public void No_key_means_two_things_in_one_place()
    {
        foreach (KeyScope scope in Enum.GetValues<KeyScope>().Where(scope => int.PopCount((int)scope) == 1))
        {
            IEnumerable<KeyStroke> keys = KeyTable.All
                .Where(binding => (binding.Scope & scope) != 0)
                .SelectMany(binding => binding.Keys);
            Assert.All(keys.GroupBy(key => key), same => Assert.True(same.Count() == 1, $"{same.Key} in {scope}"));
        }
    }

    [Fact]
    public void Every_command_has_a_key()
    {
        Assert.Empty(Enum.GetValues<MonitorCommand>().Except(KeyTable.All.Select(binding => binding.Command)));
    }

    [Fact]
    public void The_keys_of_a_remedy_start_its_node_from_the_page_of_problems()
    {
        SampleCluster cluster = SampleCluster.Running(asksFirst: false).Down("n2").Press('!');

        foreach (string key in new MonitorAdvice().Start("n2").Split('`').Where((_, index) => index % 2 == 1))
        {
            cluster.Press(KeyTable.All.SelectMany(binding => binding.Keys).First(each => each.ToString() == key));
        }

        Assert.Equal("wiber start n2", cluster.State.LastCommand?.Shell);
    }

    [Fact]
    public void The_help_has_every_row()
    {
        string help = string.Join('\n', new HelpPage(IsReadOnly: false).Lines(80));
        Assert.All(KeyTable.All, binding => Assert.Contains(binding.Help, help, StringComparison.Ordinal));
    }
}
