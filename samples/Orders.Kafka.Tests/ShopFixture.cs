using System.Globalization;
using Wiber.Client.Testing;
using Xunit;

namespace Wiber.Samples.Orders.Tests;

/// <summary>One cluster and one shop for all tests of a class. ORDERS_BUG switches on a bug, and ORDERS_SEEDS sets the number of seeds.</summary>
public sealed class ShopFixture : IAsyncLifetime
{
    private readonly string _invoices = Path.GetTempFileName();

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, int.Parse(Environment.GetEnvironmentVariable("ORDERS_SEEDS") ?? "3", CultureInfo.InvariantCulture))];

    public Bug Bug { get; init; } = Enum.Parse<Bug>(Environment.GetEnvironmentVariable("ORDERS_BUG") ?? nameof(Bug.None));

    public WiberTestCluster Cluster { get; private set; } = null!;

    public Shop Shop { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Cluster = await WiberTestCluster.StartAsync(new() { Kafka = true });
        await Cluster.Client.CreateTopicAsync(new() { Topic = "orders" });

        // This creates the group, so that a fault can name it before the billing process has joined.
        await Cluster.Client.ResetGroupAsync("billing", new() { Topic = "orders", To = "earliest" });
        Shop = new Shop(Cluster.KafkaAddresses!, _invoices, Bug);
        await Shop.RestartBillingAsync();
    }

    public async Task ResetAsync()
    {
        await Cluster.RecoverAsync();
        File.Delete(_invoices);
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        Shop.Dispose();
        File.Delete(_invoices);
    }
}
