using System.Diagnostics;

namespace Wiber.ClusterTests;

/// <summary>A terminal in a tmux server of its own.</summary>
internal sealed class Tmux : IAsyncDisposable
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);

    private readonly string _socket = Path.Combine(Path.GetTempPath(), $"wiber-tmux-{Guid.NewGuid():N}");

    public Task OpenAsync(int columns, int rows, params string[] command) =>
        RunAsync(["-f", "/dev/null", "new-session", "-d", "-x", $"{columns}", "-y", $"{rows}", "-s", "m", .. command]);

    public Task<string> ReadScreenAsync() => RunAsync("capture-pane", "-p", "-t", "m");

    public Task<string> TypeAsync(params string[] keys) => RunAsync(["send-keys", "-t", "m", .. keys]);

    /// <summary>Waits until the screen contains a text, and meets a condition if one is given.</summary>
    public async Task ShowsAsync(string text, Func<string, bool>? isRight = null)
    {
        long start = Stopwatch.GetTimestamp();
        string screen;
        do
        {
            screen = await ReadScreenAsync();
            if (screen.Contains(text, StringComparison.Ordinal) && isRight?.Invoke(screen) is not false)
            {
                return;
            }

            await Task.Delay(50);
        }
        while (Stopwatch.GetElapsedTime(start) < StepTimeout);

        Assert.Fail($"the screen does not show '{text}':\n{screen}");
    }

    public async Task<string> RunAsync(params string[] arguments)
    {
        ProgramRun run = await ProgramRun.OfAsync("tmux", ["-S", _socket, .. arguments], null, StepTimeout);
        return run.ExitCode == 0 ? run.Output : throw new InvalidOperationException(run.Errors);
    }

    public async ValueTask DisposeAsync()
    {
        // This fails if the server has already exited with its program.
        await ProgramRun.OfAsync("tmux", ["-S", _socket, "kill-server"], null, StepTimeout);
        File.Delete(_socket);
    }
}
