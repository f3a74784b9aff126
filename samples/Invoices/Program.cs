using System.Text.Json.Serialization;
using Wiber.Client.Hosting;
using Wiber.Samples.Invoices;

var builder = WebApplication.CreateSlimBuilder(args);
builder.AddWiber().UseJson(JobJson.Default).AddQueue("billing", new() { Attempts = 5, TimeLimit = TimeSpan.FromMinutes(10) })
    .AddSchedule("cleanup", "0 2 * * *", "billing", new Cleanup(OlderThanDays: 30), new() { TimeZone = "Europe/Berlin" });
builder.Services.AddScoped<Billing>()
    .AddWiberWorkerWithResult<Invoice, string>("billing", (job, context, _) => context.Get<Billing>().SendAsync(job))
    .AddWiberWorker<CloseMonth, CloseMonthHandler>("billing", new() { Parallel = 10 })
    .AddWiberWorker<Summary, SummaryHandler>("billing")
    .AddWiberWorker<Reminder>("billing", (job, _, stop) => Console.Out.WriteLineAsync($"{job}", stop))
    .AddWiberWorker<Cleanup>("billing", (job, _, stop) => Console.Out.WriteLineAsync($"{job}", stop));

var app = builder.Build();
app.MapPost("/invoices/{n}", async (int n, IJobStarter jobs) => (await jobs.StartAsync("billing", new Invoice(n))).Published.Id);
app.MapPost("/invoices/{n}/payment", (int n, Billing billing) => billing.PayAsync(n));
app.MapPost("/months/{month}", async (string month, int[] invoice, IJobStarter jobs) =>
    (await jobs.StartAsync("billing", new CloseMonth(month, invoice), id: month)).Published.Id);
app.MapPost("/months/{month}/retry", async (string month, IJobStarter jobs) =>
    $"retried {await jobs.RetryAsync("billing", month, wholeRun: true)} jobs");
app.MapGet("/states/{*id}", async (string id, IJobStarter jobs) => (await jobs.GetJobAsync("billing", id))?.State ?? "unknown");
app.MapGet("/results/{*id}", async (string id, IJobStarter jobs) =>
    Results.Json(await jobs.GetResultAsync<string>("billing", id), JobJson.Default.JobResultString!));
app.Run();

internal sealed record Cleanup(int OlderThanDays);

[JsonSerializable(typeof(CloseMonth)), JsonSerializable(typeof(Invoice)), JsonSerializable(typeof(Summary))]
[JsonSerializable(typeof(Reminder)), JsonSerializable(typeof(Cleanup)), JsonSerializable(typeof(JobResult<string>))]
internal sealed partial class JobJson : JsonSerializerContext;
