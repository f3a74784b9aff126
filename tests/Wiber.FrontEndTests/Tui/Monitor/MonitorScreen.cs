using Terminal.Gui.App;
using Terminal.Gui.Drawing;
using Terminal.Gui.Drivers;
using Terminal.Gui.Input;
using Terminal.Gui.Testing;
using Terminal.Gui.Time;
using Wiber.Tui.Monitor.Screen;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// The monitor's window on a terminal that is only memory, over a made-up cluster. Terminal.Gui keeps schemes and glyphs for the
/// whole process: tests with it are of one collection and run one after the other.
/// </summary>
internal sealed class MonitorScreen : IDisposable
{
    public const string Collection = "Terminal.Gui";

    private readonly IApplication _app;
    private readonly MonitorWindow _window;
    private readonly SessionToken _session;

    /// <summary>Also where tests are run on a terminal, that one is left alone.</summary>
    static MonitorScreen() => Environment.SetEnvironmentVariable("DisableRealDriverIO", "1");

    public MonitorScreen(
        int width = 80, int height = 24, bool usesColor = true, bool isAscii = false, SampleCluster? cluster = null)
    {
        Cluster = cluster ?? SampleCluster.Running();
        _app = Application.Create(new VirtualTimeProvider());
        var look = new Look(usesColor, isAscii);
        _app.Init(DriverRegistry.Names.ANSI);
        _app.Driver!.SetScreenSize(width, height);
        _window = new MonitorWindow(look, happened =>
        {
            Cluster.Happen(happened);
            _window!.Show(Cluster.State);
        });
        _app.Keyboard.KeyDown += (_, key) => _window.Press(key);
        _window.Show(Cluster.State);
        _window.AddMenus();
        _session = _app.Begin(_window)!;
        Draw();
    }

    public SampleCluster Cluster { get; private set; }

    /// <summary>The screen as it was drawn last, without blanks at the ends of rows.</summary>
    public string Text => string.Concat(
        _app.Driver!.ToString()!.ReplaceLineEndings("\n").TrimEnd('\n').Split('\n').Select(row => row.TrimEnd() + "\n"));

    public Cell[,] Cells => _app.Driver!.Contents!;

    /// <summary>Shows the cluster as it is by now.</summary>
    public MonitorScreen Draw()
    {
        Cluster.Take(_window.Room);
        _window.Show(Cluster.State);
        _app.LayoutAndDraw();
        return this;
    }

    /// <summary>Shows another cluster that has gone through a scene.</summary>
    public MonitorScreen Play(Action<SampleCluster> scene)
    {
        Cluster = SampleCluster.Running();
        Cluster.Take(_window.Room);
        scene(Cluster);
        return Draw();
    }

    /// <summary>Presses keys as a terminal sends them; each character of a text is one.</summary>
    public MonitorScreen Type(string text)
    {
        foreach (char character in text)
        {
            Press(new Key(character));
        }

        return this;
    }

    public MonitorScreen Press(params Key[] keys)
    {
        foreach (Key key in keys)
        {
            _app.InjectKey(key);
        }

        return Draw();
    }

    /// <summary>Delivers text as a bracketed paste.</summary>
    public MonitorScreen Paste(string text)
    {
        _app.RaisePasteEvent(text);
        return Draw();
    }

    /// <summary>Clicks on the first place where a text is.</summary>
    public MonitorScreen Click(string text)
    {
        string[] rows = Text.Split('\n');
        int row = Array.FindIndex(rows, each => each.Contains(text, StringComparison.Ordinal));
        Assert.True(row >= 0, $"nothing to click on says '{text}':\n{Text}");
        _app.InjectSequence(InputInjectionExtensions.LeftButtonClick(new(rows[row].IndexOf(text, StringComparison.Ordinal), row)));
        return Draw();
    }

    public void Dispose()
    {
        _app.End(_session);
        _window.Dispose();
        _app.Dispose();
    }
}
