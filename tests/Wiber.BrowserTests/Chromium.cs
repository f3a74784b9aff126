using Microsoft.Playwright;

namespace Wiber.BrowserTests;

/// <summary>The browser of this machine: the one CHROMIUM names, else Debian's.</summary>
/// <remarks>The headless shell is preferred, because the full browser builds a whole window for every context.</remarks>
internal static class Chromium
{
    private const string PathVariable = "CHROMIUM";

    /// <summary>Nothing but the pages of the tests is asked for, and no sandbox is there for root.</summary>
    private static readonly string[] Arguments =
    [
        "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
        "--disable-component-update", "--disable-sync",
    ];

    public static string? FilePath { get; } =
        new[] { Environment.GetEnvironmentVariable(PathVariable), "/usr/bin/chromium-headless-shell", "/usr/bin/chromium" }
            .FirstOrDefault(path => !string.IsNullOrEmpty(path) && File.Exists(path));

    public static Task<IBrowser> LaunchAsync(IPlaywright playwright) => playwright.Chromium.LaunchAsync(
        new BrowserTypeLaunchOptions { ExecutablePath = FilePath, Args = Arguments, Headless = true });
}

/// <summary>A browser that runs, for pages of any number of dashboards.</summary>
internal sealed class RunningBrowser : IAsyncDisposable
{
    private readonly IPlaywright _playwright;
    private readonly IBrowser _browser;

    private RunningBrowser(IPlaywright playwright, IBrowser browser)
    {
        _playwright = playwright;
        _browser = browser;
    }

    public static async Task<RunningBrowser> StartAsync()
    {
        IPlaywright playwright = await Playwright.CreateAsync();
        return new RunningBrowser(playwright, await Chromium.LaunchAsync(playwright));
    }

    /// <summary>The pages of the dashboard at an address.</summary>
    public DashboardBrowser Open(Uri address, string? token = null) => new(_browser, address, token);

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        _playwright.Dispose();
    }
}
