using Terminal.Gui.Views;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The menus: the key table by its sections.</summary>
internal sealed class MainMenu
{
    private readonly List<(MenuItem Item, MonitorCommand Command)> _items = [];

    public MainMenu(Action<MonitorCommand> choose)
    {
        MenuItem Create(MonitorKey binding)
        {
            var item = new MenuItem(binding.Name, binding.Keys[0].ToString(), () => choose(binding.Command));
            _items.Add((item, binding.Command));
            return item;
        }

        Bar = new MenuBar([.. Sections.Select(section => new MenuBarItem($"_{section.Key}", [.. section.Select(Create)]))])
        {
            Width = Width,
        };
    }

    /// <summary>The columns that the headings take.</summary>
    public static int Width { get; } = Sections.Sum(section => section.Key.Length + 2);

    public MenuBar Bar { get; }

    private static IEnumerable<IGrouping<string, MonitorKey>> Sections =>
        KeyTable.All.Where(binding => binding.Name is not null).GroupBy(binding => binding.Section);

    /// <summary>Disables the commands that cannot run now.</summary>
    public void Show(MonitorState state)
    {
        foreach ((MenuItem item, MonitorCommand command) in _items)
        {
            item.Enabled = state.FindRejection(command) is null;
        }
    }
}
