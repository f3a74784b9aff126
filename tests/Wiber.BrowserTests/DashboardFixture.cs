using System.Net;
using Microsoft.Playwright;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Gateway.Hosting;
using Wiber.Testing;

namespace Wiber.BrowserTests;

/// <summary>What the tests share: a browser, and a cluster with a gateway, started for the first test that needs them.</summary>
public sealed class DashboardFixture : IAsyncLifetime
{
    /// <summary>With WIBER_BROWSER_TLS, the shared gateway has TLS and tokens. It then listens on all addresses, as TLS requires.</summary>
    private readonly TestSecurity? _security = Environment.GetEnvironmentVariable("WIBER_BROWSER_TLS") is null ? null : TestSecurity.OfNetwork();

    private RunningBrowser? _browser;
    private GatewayHost? _gateway;
    private IPage? _scriptPage;

    internal TestCluster Cluster { get; private set; } = null!;

    /// <summary>The admin token of the shared cluster, or null if it has no tokens.</summary>
    internal string? Token => _security?.AdminToken;

    public async ValueTask InitializeAsync()
    {
        if (Chromium.FilePath is not null)
        {
            Assertions.SetDefaultExpectTimeout(DashboardBrowser.PatienceMs);
            _browser = await RunningBrowser.StartAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? default);
        await (_gateway?.DisposeAsync() ?? default);
        await (Cluster?.DisposeAsync() ?? default);
    }

    /// <summary>The pages of a dashboard.</summary>
    internal DashboardBrowser Open(Uri address) => _browser!.Open(address);

    /// <summary>The pages of the dashboard that tests share, for one of them.</summary>
    internal async Task<DashboardBrowser> OpenSharedAsync()
    {
        Cluster ??= await TestCluster.StartAsync(security: _security, profile: TestProfile.Local);
        _gateway ??= await GatewayHost.StartAsync(new GatewayOptions
        {
            Cluster = Cluster.Config,
            Port = FreePorts.Pick(1)[0],
            Address = _security is null ? IPAddress.Loopback : IPAddress.Any,
            Client = new WiberClientOptions { Token = _security?.AdminToken },
        });
        return _browser!.Open(_gateway.Address, _security?.AdminToken);
    }

    /// <summary>
    /// An empty document of the shared dashboard's origin, in which its modules can be called. The page is reused, because a new
    /// one starts a renderer process; the document and its globals are new each time.
    /// </summary>
    internal async Task<IPage> OpenEmptyAsync()
    {
        _scriptPage ??= await (await OpenSharedAsync()).NewPageAsync();
        await _scriptPage.GotoAsync(new Uri(_gateway!.Address, "/healthz").AbsoluteUri);
        return _scriptPage;
    }
}

/// <summary>All tests that have pages in the shared browser.</summary>
[CollectionDefinition(Name)]
public sealed class Dashboards : ICollectionFixture<DashboardFixture>
{
    public const string Name = "dashboards";
}
