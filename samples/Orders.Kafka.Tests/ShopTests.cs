using Wiber.Client.Faults;
using Xunit;

namespace Wiber.Samples.Orders.Tests;

public sealed class ShopTests(ShopFixture fixture) : IClassFixture<ShopFixture>
{
    [Fact]
    public Task A_lost_acknowledgement_invoices_each_order_once() => RunAsync(new(FaultKind.LoseAck) { Topic = "orders", At = 7 });

    [Fact]
    public Task A_redelivery_invoices_each_order_once() => RunAsync(new(FaultKind.Redeliver) { Group = "billing", At = 7 });

    [Fact]
    public Task A_crash_invoices_each_order_once() =>
        RunAsync(new(FaultKind.Hold) { Group = "billing", At = 7, Run = fixture.Shop.RestartBillingAsync });

    [Theory]
    [MemberData(nameof(ShopFixture.Seeds), MemberType = typeof(ShopFixture))]
    public Task Random_faults_invoice_each_order_once(int seed) => RunAsync(new(FaultKind.Random) { Seed = seed });

    private async Task RunAsync(Fault fault)
    {
        await fixture.ResetAsync();
        await fixture.Cluster.AddFaultAsync(fault);
        await fixture.Shop.SendOrdersAsync(20);
        await fixture.Cluster.AssertDeliveryAsync(
            new DeliveryCheck("orders") { Group = "billing", Results = fixture.Shop.ReadInvoices, Once = true, InOrder = true });
    }
}
