using System.Text;
using Terminal.Gui.App;
using Terminal.Gui.Drivers;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Screen;
using Wiber.Tui.Monitor.Sources;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor;

/// <summary>
/// A run of the monitor: the sources, the screen, and their end in good order. What the terminal was comes back however it ends,
/// save by SIGKILL: signals that end a process come as cancellation, and exceptions pass through here.
/// </summary>
internal sealed class MonitorSession(ClusterConfig config, MonitorOptions options)
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>What is polled is asked again soon; it need not wait long for an answer.</summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long the screen may take to end when a signal ends the process.</summary>
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time = TimeProvider.System;
    private readonly EventQueue _queue = new();

    /// <summary>Runs until the user quits.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        WiberClientOptions local = options.Client with { MetadataConsistency = ReadConsistency.Local };
        using var client = new WiberClient(config, local);
        using var polling = new WiberClient(config, local.WithIdleTimeout(PollTimeout) with { AttemptTimeout = PollTimeout / 2 });
        var roster = new NodeRoster(config, polling, _queue, _time, GuardAsync);
        var effects = new EffectRunner(roster, client, _queue);

        // They look at the nodes while the screen is made.
        Task sources = Task.WhenAll(Sources(polling, roster).Select(source => GuardAsync(source, ending.Token)));
        string? picture;
        try
        {
            picture = RunScreen(effects, roster, cancellationToken);
        }
        finally
        {
            await ending.CancelAsync();
            _queue.Complete(null);
            await effects.DisposeAsync();
            await sources;
        }

        cancellationToken.ThrowIfCancellationRequested();

        // A source that failed ended the screen, and is told.
        if (_queue.Reader.Completion.IsFaulted)
        {
            await _queue.Reader.Completion;
        }

        if (options.PicturePath is { } path && picture is not null)
        {
            await File.WriteAllTextAsync(path, picture, cancellationToken);
        }
    }

    /// <summary>Everything that concerns the terminal happens here, on one thread; answers the last screen if it is wanted.</summary>
    private string? RunScreen(EffectRunner effects, NodeRoster roster, CancellationToken cancellationToken)
    {
        Driver.SizeDetection = SizeDetectionMode.Polling;
        var look = new Look(options.UsesColor, options.IsAscii);

        // The library waits for its reader of keys, which never ends where the terminal was closed: its window was closed.
        using var end = new Timer(_ => Environment.Exit(ExitCode.Interrupted));
        using IApplication app = Application.Create();
        app.Init();

        // An exception that nobody catches, on whatever thread, ends the process without passing through here.
        void GiveBack(object sender, UnhandledExceptionEventArgs arguments) => app.Dispose();
        AppDomain.CurrentDomain.UnhandledException += GiveBack;
        try
        {
            MonitorLoop loop = null!;
            using var window = new MonitorWindow(look, happened => loop.Take(happened));
            loop = new MonitorLoop(_queue, effect => Run(effect, app, look, loop, effects), window.Show, _time) { State = Begin() };
            app.Keyboard.KeyDown += (_, key) => window.Press(key);
            app.Iteration += (_, _) =>
            {
                // The library remembers for ever that the cursor was to be placed, and would do it 25 times a second.
                app.Driver!.SetCursorNeedsUpdate(false);
                loop.State = loop.State.Room == window.Room ? loop.State : loop.State with { Room = window.Room };
                loop.TakeWaiting();
                roster.ShowsTimers = loop.State is { ShowsRaft: true, Shown: null };
                if (loop.State.IsOver || cancellationToken.IsCancellationRequested || _queue.Reader.Completion.IsCompleted)
                {
                    app.RequestStop();
                }
            };
            window.Show(loop.State);
            app.AddTimeout(TimeSpan.Zero, () =>
            {
                window.AddMenus();
                return false;
            });
            app.Run(window);
            string? picture = options.PicturePath is null ? null : ScreenPicture.Of(app.Driver!.Contents!);

            // Lines that are not empty may be left in the history of a tmux that was resized meanwhile.
            app.Driver!.WriteRaw("\e[0m\e[2J");
            return picture;
        }
        finally
        {
            AppDomain.CurrentDomain.UnhandledException -= GiveBack;
            if (cancellationToken.IsCancellationRequested || !StandardDescriptor.IsTerminal(StandardDescriptor.Input))
            {
                end.Change(EndTimeout, System.Threading.Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>What concerns the terminal is done here, in its turn; the rest elsewhere.</summary>
    private static void Run(Effect effect, IApplication app, Look look, MonitorLoop loop, EffectRunner effects)
    {
        IDriver driver = app.Driver!;
        switch (effect)
        {
            case Effect.Redraw:
                app.ClearScreenNextIteration = true;
                break;
            case Effect.UseMouse mouse:
                driver.WriteRaw(mouse.IsOn ? EscSeqUtils.CSI_EnableMouseEvents : EscSeqUtils.CSI_DisableMouseEvents);
                break;
            case Effect.Copy copy:
                // OSC 52; a terminal that does not let programs set the clipboard ignores it, and the event line shows the text.
                driver.WriteRaw($"\e]52;c;{Convert.ToBase64String(Encoding.UTF8.GetBytes(copy.Text))}\a");
                break;
            case Effect.ChangeTheme:
                loop.Take(new MonitorEvent.Told($"theme: {look.ChangeTheme()}", Tone.Plain));
                app.ClearScreenNextIteration = true;
                break;
            case Effect.SuspendMonitor:
                driver.Suspend();
                app.ClearScreenNextIteration = true;
                effects.Run(new Effect.PollNow());
                break;
            default:
                effects.Run(effect);
                break;
        }
    }

    private MonitorState Begin() => new()
    {
        Cluster = new ClusterFacts(config.Name, options.ConfigPath, options.AsksFirst, options.IsReadOnly),
        Nodes = [.. config.Nodes.Select(node => new NodeState { Id = node.Id, Url = node.ClientUri })],
        Now = _time.GetUtcNow(),
        Zone = _time.LocalTimeZone,
    };

    private IEnumerable<Func<CancellationToken, Task>> Sources(WiberClient client, NodeRoster roster)
    {
        yield return TickAsync;
        yield return new MessageCounter(client, _queue).RunAsync;
        yield return new ProblemSource(roster, options.Client, _queue).RunAsync;
        yield return roster.RunAsync;
    }

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TickInterval, _time);
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            // Whoever ignores SIGHUP hears of it in no other way.
            if (!StandardDescriptor.IsTerminal(StandardDescriptor.Input))
            {
                throw new IOException("the terminal was closed");
            }

            await _queue.PostAsync(new MonitorEvent.Ticked(), cancellationToken);
        }
    }

    /// <summary>A source that fails in a way nobody expected ends the monitor, and is told.</summary>
    private async Task GuardAsync(Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Run(() => run(cancellationToken), cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The monitor ends.
        }
        catch (Exception error)
        {
            _queue.Complete(error);
        }
    }
}
