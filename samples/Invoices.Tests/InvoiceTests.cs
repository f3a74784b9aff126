using Microsoft.AspNetCore.Mvc.Testing;
using Wiber.Client.Hosting;
using Wiber.Client.Testing;
using Xunit;

namespace Wiber.Samples.Invoices.Tests;

public sealed class InvoiceTests
{
    [Fact]
    public async Task A_month_sends_its_invoices_and_a_payment_cancels_a_reminder()
    {
        await using WiberTestCluster cluster = await WiberTestCluster.StartAsync(new() { Nodes = 1 });
        await using WebApplicationFactory<Program> app = new WebApplicationFactory<Program>()
            .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:wiber", cluster.Addresses));
        using HttpClient client = app.CreateClient();
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        using HttpResponseMessage started =
            await client.PostAsync("/months/2027-01?invoice=7&invoice=8", content: null, timeout.Token);
        started.EnsureSuccessStatusCode();
        while (await client.GetStringAsync("/states/2027-01/summary", timeout.Token) != "done")
        {
            await Task.Delay(50, timeout.Token);
        }

        using HttpResponseMessage paid = await client.PostAsync("/invoices/7/payment", content: null, timeout.Token);

        Assert.Equal(
            new JobResult<string>("done", "invoice-7.pdf", Error: null),
            await client.GetFromJsonAsync<JobResult<string>>("/results/2027-01/7", timeout.Token));
        Assert.Equal("cancelled", await client.GetStringAsync("/states/reminder-7", timeout.Token));
        Assert.Equal("postponed", await client.GetStringAsync("/states/reminder-8", timeout.Token));
    }
}
