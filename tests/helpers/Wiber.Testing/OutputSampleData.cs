using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;

namespace Wiber.Testing;

/// <summary>The part of <see cref="SampleData"/> that has a job with output, and a dead job.</summary>
public static class OutputSampleData
{
    private const string Name = "reports";

    public static IReadOnlyList<string> Topics => [Name, Name + DeadLetter.TopicSuffix, $"{Name}.job-output"];

    /// <summary>Stores the data.</summary>
    public static async Task FillAsync(WiberClient client)
    {
        // The sample must outlive the default retention of output.
        await client.CreateTopicAsync(new NewTopic { Topic = $"{Name}.job-output", RetentionMs = 3_650 * TimeSpan.MillisecondsPerDay });
        await client.PublishAsync(Name, [OutgoingMessage.Text("good"), OutgoingMessage.Text("bad")]);
        await client.EnsureQueueAsync(Name);
        await using GroupConsumer worker =
            await GroupConsumer.JoinAsync(client, Name, new() { Topics = [Name], Queue = true, Retry = new() { Attempts = 1 } });
        _ = worker.HandleAsync((job, stop) =>
            job.Offset == 0 ? job.StoreOutputAsync("12 rows", stop) : throw new MessageFailedException("no such customer"));
        await WaitAsync(client);
    }

    /// <summary>Returns the output of the first job, and the error of the second.</summary>
    public static async Task<(string? Output, string? Error)> ReadAsync(WiberClient client)
    {
        IReadOnlyList<QueueJob> jobs = await WaitAsync(client);
        return ((await client.GetJobOutputAsync(jobs[0]))?.GetText(), jobs[1].LastError);
    }

    private static Task<IReadOnlyList<QueueJob>> WaitAsync(WiberClient client) =>
        client.WaitForJobsAsync(Name, [new JobRange { Topic = Name, Partition = 0, Offset = 0, Count = 2 }]);
}
