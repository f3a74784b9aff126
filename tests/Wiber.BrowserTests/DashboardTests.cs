using Microsoft.Playwright;
using Wiber.Testing;

namespace Wiber.BrowserTests;

/// <summary>Tests of the dashboard that they share: each has pages of its own, and topics of its own names.</summary>
[Collection(Dashboards.Name)]
public abstract class DashboardTests(DashboardFixture fixture) : IAsyncLifetime
{
    private protected TestCluster Cluster => fixture.Cluster;

    private protected string? Token => fixture.Token;

    private protected DashboardBrowser Browser { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        if (Chromium.FilePath is not null)
        {
            Browser = await fixture.OpenSharedAsync();
        }
    }

    public async ValueTask DisposeAsync() => await (Browser?.DisposeAsync() ?? default);

    /// <summary>What a function makes of a module of the page, without the page.</summary>
    private protected async Task<string> CallAsync(string module, string call)
    {
        IPage page = await fixture.OpenEmptyAsync();
        return await page.EvaluateAsync<string>($"async () => ({call})(await import('/assets/js/{module}'))");
    }
}
