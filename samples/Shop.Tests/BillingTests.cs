using Microsoft.AspNetCore.Mvc.Testing;
using Wiber.Client.Testing;
using Xunit;

namespace Wiber.Samples.Shop.Tests;

/// <summary>One cluster for all tests of a class.</summary>
public sealed class ClusterFixture : IAsyncLifetime
{
    public WiberTestCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Cluster = await WiberTestCluster.StartAsync();

    public async ValueTask DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary>Tests the shop against a real cluster that fails while orders are being processed.</summary>
public sealed class BillingTests(ClusterFixture fixture) : IClassFixture<ClusterFixture>, IAsyncLifetime
{
    private const int OrderCount = 200;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    private readonly WiberTestCluster _cluster = fixture.Cluster;
    private readonly string _charged = Path.GetTempFileName();

    /// <summary>Restarts any nodes that the previous test left stopped.</summary>
    public ValueTask InitializeAsync() => new(_cluster.RecoverAsync());

    public ValueTask DisposeAsync()
    {
        File.Delete(_charged);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Every_order_is_charged_once_also_when_the_leader_dies()
    {
        await using WebApplicationFactory<Program> shop = new WebApplicationFactory<Program>().WithWebHostBuilder(host => host
            .UseSetting("ConnectionStrings:wiber", _cluster.Addresses)
            .UseSetting("Billing:File", _charged));
        using HttpClient client = shop.CreateClient();
        Task killed = _cluster.AfterMessagesAsync("orders", OrderCount / 2, _cluster.KillLeaderAsync);

        for (int order = 0; order < OrderCount; order++)
        {
            using HttpResponseMessage response = await client.PostAsJsonAsync("/orders", new { id = $"{order}", amount = 10 });
            response.EnsureSuccessStatusCode();
        }

        await killed;
        Assert.Equal(
            Enumerable.Range(0, OrderCount).Select(order => $"{order}").Order(), (await ReadChargedAsync(OrderCount)).Order());
    }

    private async Task<string[]> ReadChargedAsync(int count)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (true)
        {
            string[] charged = await File.ReadAllLinesAsync(_charged, timeout.Token);
            if (charged.Length >= count)
            {
                return charged;
            }

            await Task.Delay(50, timeout.Token);
        }
    }
}
