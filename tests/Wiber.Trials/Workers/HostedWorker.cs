using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wiber.Client.Hosting;
using Wiber.Testing.Jobs;

namespace Wiber.Trials.Workers;

/// <summary>The C# worker of the workers trial: a Generic Host with one consumer, in a process of its own.</summary>
internal static class HostedWorker
{
    public const string Command = "hosted-worker";

    private static readonly Lock Writing = new();

    public static async Task<int> RunAsync(string folder, string worker, string mode, string parallel)
    {
        // The default builder would watch the current directory for configuration changes.
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddSimpleConsole();
        builder.Configuration["ConnectionStrings:wiber"] = Environment.GetEnvironmentVariable("WIBER_CONFIG");
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(10));
        builder.AddWiber().UseJson(new JsonSerializerOptions());
        var options = new WiberConsumerOptions
        {
            Parallel = int.Parse(parallel, CultureInfo.InvariantCulture),
            Attempts = JobPlan.AttemptLimit,
            FirstPause = TimeSpan.FromMilliseconds(JobPlan.BackoffMs),
        };
        Task HandleAsync(Job job, MessageContext context, CancellationToken stop) => RunJobAsync(folder, worker, job, context, stop);

        _ = mode == WorkersOptions.QueueMode
            ? builder.Services.AddWiberWorker<Job>(JobPlan.Group, HandleAsync, options)
            : builder.Services.AddWiberConsumer<Job>(JobPlan.Topic, JobPlan.Group, HandleAsync, options);
        await builder.Build().RunAsync();
        return 0;
    }

    private static async Task RunJobAsync(string folder, string worker, Job job, MessageContext context, CancellationToken cancellationToken)
    {
        string record = $"{worker} {job.Number} {JobHistory.Now}";
        string marker = Path.Combine(folder, $"{job.Number}.postponed");
        if (job.PostponeMs > 0 && !File.Exists(marker))
        {
            File.WriteAllText(marker, record);
            context.Message.Postpone(TimeSpan.FromMilliseconds(job.PostponeMs));
            return;
        }

        Write(record);
        await Task.Delay(job.Ms, cancellationToken);
        string? failure = Enumerable.Range(0, job.Failures)
            .Select(i => Path.Combine(folder, $"{job.Number}.{i}.failure"))
            .FirstOrDefault(file => !File.Exists(file));
        if (failure is not null)
        {
            File.Create(failure).Dispose();
            Write($"{record} {JobHistory.Now} failed");
            throw new InvalidOperationException($"job {job.Number} failed");
        }

        Write($"{record} {JobHistory.Now} ok");

        void Write(string line)
        {
            lock (Writing)
            {
                File.AppendAllText(Path.Combine(folder, $"{worker}.records"), $"{line}\n");
            }
        }
    }
}
