using System.Globalization;
using Wiber.Client.Faults;
using Xunit;

[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace Wiber.Samples.Orders.Tests;

/// <summary>Checks that <see cref="ShopTests"/> catches each bug, in each of ORDERS_RUNS runs.</summary>
public sealed class BugTests
{
    [Theory]
    [InlineData(Bug.NewId, @"Repeated: \d", "the producer sent it again")]
    [InlineData(Bug.NotIdempotent, @"Repeated: \d", "was delivered again")]
    [InlineData(Bug.CommitFirst, @"Lost: \d", "although billing committed it")]
    public async Task The_suite_catches_the_bug(Bug bug, string summary, string cause)
    {
        var fixture = new ShopFixture { Bug = bug };
        await fixture.InitializeAsync();
        try
        {
            var suite = new ShopTests(fixture);
            Func<Task> test = bug switch
            {
                Bug.NewId => suite.A_lost_acknowledgement_invoices_each_order_once,
                Bug.NotIdempotent => suite.A_redelivery_invoices_each_order_once,
                _ => suite.A_crash_invoices_each_order_once,
            };
            for (int run = int.Parse(Environment.GetEnvironmentVariable("ORDERS_RUNS") ?? "1", CultureInfo.InvariantCulture); run > 0; run--)
            {
                DeliveryAssertionException failure = await Assert.ThrowsAsync<DeliveryAssertionException>(test);

                Assert.Matches(summary, failure.Message);
                Assert.Contains(cause, await File.ReadAllTextAsync(failure.Timeline));
            }
        }
        finally
        {
            await fixture.DisposeAsync();
        }
    }
}
