using System.Net.Http.Json;
using Microsoft.AspNetCore.Mvc.Testing;
using Wiber.Client.Hosting;
using Wiber.Client.Testing;
using Xunit;

namespace Wiber.Samples.Invoices.Tests;

public sealed class InvoiceTests
{
    [Fact]
    public async Task A_later_request_reads_the_result_of_an_invoice()
    {
        await using WiberTestCluster cluster = await WiberTestCluster.StartAsync(new() { Nodes = 1 });
        await using WebApplicationFactory<Program> app = new WebApplicationFactory<Program>()
            .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:wiber", cluster.Addresses));
        using HttpClient client = app.CreateClient();
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        using HttpResponseMessage started = await client.PostAsync("/invoices/7", content: null, timeout.Token);
        string id = await started.EnsureSuccessStatusCode().Content.ReadAsStringAsync(timeout.Token);
        JobResult<string>? job;
        while ((job = await client.GetFromJsonAsync<JobResult<string>>($"/jobs/{id}", timeout.Token))
            is { State: "waiting" or "running" })
        {
            await Task.Delay(50, timeout.Token);
        }

        Assert.Equal(new JobResult<string>("done", "invoice-7.pdf", Error: null), job);
    }
}
