using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wiber.Client.Hosting;

// Sends the values to the queues in its arguments, and handles csharp.object and csharp.text until its input ends.
var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
builder.Configuration["ConnectionStrings:wiber"] = args[0];
builder.AddWiber();
builder.Services.AddWiberWorkerWithResult<Values, Values>("csharp.object", (values, _, _) => Task.FromResult(values));
builder.Services.AddWiberWorkerWithResult<string, string>("csharp.text", (text, _, _) => Task.FromResult(text));
using IHost host = builder.Build();
await host.StartAsync();

var sent = new Values(
    "Zoë", 9_007_199_254_740_993, true, new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc), TimeSpan.FromMinutes(90),
    "2020-01-02T03:04:05Z", new() { ["a"] = 1 });
JobStarter jobs = host.Services.GetRequiredService<JobStarter>();
foreach (string handler in args[1..])
{
    await jobs.StartAsync($"{handler}.object", sent, id: "csharp");
    await jobs.StartAsync($"{handler}.text", sent.Text, id: "csharp");
}

await Console.In.ReadToEndAsync();
await host.StopAsync();

internal sealed record Values(
    string Name, long Big, bool Flag, DateTime When, TimeSpan Span, string Text, Dictionary<string, int> Map);
