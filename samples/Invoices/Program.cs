using System.Text.Json.Serialization;
using Wiber.Client.Hosting;

var builder = WebApplication.CreateSlimBuilder(args);
builder.AddWiber().UseJson(JobJson.Default).AddQueue("billing", new() { Attempts = 5 })
    .AddSchedule("cleanup", "0 2 * * *", "billing", new Cleanup(OlderThanDays: 30));
builder.Services.AddScoped<Billing>().AddWiberWorker<Cleanup>("billing", (job, _, _) => Console.Out.WriteLineAsync($"{job}"))
    .AddWiberWorkerWithResult<Invoice, string>("billing", (job, context, _) => context.Get<Billing>().SendAsync(job));

var app = builder.Build();
app.MapPost("/invoices/{n}", async (int n, JobStarter jobs) => (await jobs.StartAsync("billing", new Invoice(n))).Published.Id);
app.MapGet("/jobs/{id}", async (string id, JobStarter jobs) =>
    Results.Json(await jobs.GetResultAsync<string>("billing", id), JobJson.Default.JobResultString!));
app.Run();

internal sealed record Invoice(int Number);
internal sealed record Cleanup(int OlderThanDays);
internal sealed class Billing { public Task<string> SendAsync(Invoice job) => Task.FromResult($"invoice-{job.Number}.pdf"); }

[JsonSerializable(typeof(Invoice)), JsonSerializable(typeof(Cleanup)), JsonSerializable(typeof(JobResult<string>))]
internal sealed partial class JobJson : JsonSerializerContext;
