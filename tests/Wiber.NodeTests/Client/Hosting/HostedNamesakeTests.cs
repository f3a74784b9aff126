using Microsoft.Extensions.DependencyInjection;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Jobs that only resemble each other.</summary>
public sealed class HostedNamesakeTests(SingleNode node) : HostedJobBench(node)
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_parent_that_gains_or_loses_a_type_of_child_starts_each_child_once(bool isRollback, bool areFollowUps)
    {
        async Task<string> Start<T>(string parent, T job) => (areFollowUps
            ? await Jobs.StartAfterAsync(Queue, parent, job)
            : (await Jobs.StartChildrenAsync(Queue, parent, [job]))[0]).Published.Id!;
        await StartAsync(wiber => wiber.AddQueue(Queue, new() { Attempts = 4, FirstPause = TimeSpan.FromMilliseconds(1) }).Services
            .AddWiberWorker<Version1.Line>(Queue, RecordAsync).AddWiberWorker<Gift>(Queue, RecordAsync)
            .AddWiberWorker<Version2.Bill>(Queue, RecordAsync)
            .AddWiberWorker<int>(Queue, async (_, context, _) =>
            {
                string parent = context.Message.JobName!;
                await Start(parent, new Version1.Line(7));
                if (context.Message.Attempt == 3)
                {
                    // A later version has dropped the former name.
                    await Client.StartInRunAsync(
                        Queue,
                        new(parent, areFollowUps),
                        [new(new JobType([typeof(Version2.Bill).FullName!]).AddTo("""{"number":7}"""), _ => true)],
                        default);
                    return;
                }

                if (isRollback == (context.Message.Attempt == 1))
                {
                    await Start(parent, new Gift(7));
                    await Start(parent, new Version2.Bill(7));
                }
                else
                {
                    await Start(parent, new Version1.Invoice(7));
                }

                throw new InvalidOperationException("interrupted");
            }));

        JobHandle run = await Jobs.StartAsync(Queue, 0, id: "p");

        Assert.Equal("4 done", (await run.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1))).ToString());
        Assert.Equal(["Bill", "Gift", "Line"], Handled.Select(job => job.GetType().Name).Order());
    }

    [Fact]
    public async Task A_child_with_the_id_and_payload_of_another_type_is_a_conflict()
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");
        Task Start<T>(T job, string id) => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [job], id: _ => id);
        await Start(new Version1.Invoice(7), "c");
        await Start(new Version1.Command(7), "d");
        await Start(new Version1.Sync(7), "e");

        await Assert.ThrowsAsync<WiberApiException>(() => Start(new Version2.Sync(7), "e"));
        await Assert.ThrowsAsync<WiberApiException>(() => Start(new Gift(7), "c"));
        await Assert.ThrowsAsync<WiberApiException>(() => Start(new Version2.Command(7), "d"));
    }

    [Fact]
    public async Task A_child_with_an_id_that_release_0_8_stored_is_not_started_again()
    {
        await StartAsync(wiber => Declare(wiber));
        await Jobs.StartAsync(Queue, 0, id: "p");
        OutgoingMessage stored = OutgoingMessage.Text("""{"id":7}""") with
        {
            Id = "c",
            HeaderList =
            [
                new("wiber-job-type", "Command"),
                new("wiber-job-type-names", "Version1.Command"),
                new("wiber-job-origin", $"{typeof(Version1.Command)}, App"),
            ],
        };
        await Client.StartChildrenAsync(Queue, $"{Queue}/p", [stored]);
        Task<IReadOnlyList<JobHandle>> Start<T>(T job) => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [job], id: _ => "c");

        Assert.True((await Start(new Version1.Command(7)))[0].Published.Duplicate);
        await Assert.ThrowsAsync<WiberApiException>(() => Start(new Version2.Command(7)));
    }

    [Fact]
    public async Task A_child_with_the_position_and_payload_of_another_key_is_a_conflict()
    {
        await StartAsync(wiber => wiber
            .AddQueue(Queue, new() { Attempts = 2, FirstPause = TimeSpan.FromMilliseconds(1) }).Services
            .AddWiberWorker<Gift>(Queue, RecordAsync)
            .AddWiberWorker<int>(Queue, async (_, context, stop) =>
            {
                await Jobs.StartChildrenAsync(
                    Queue, context.Message.JobName!, [new Gift(7)], key: _ => $"{context.Message.Attempt}", cancellationToken: stop);
                throw new InvalidOperationException("interrupted");
            }));

        QueueJob parent = await WaitAsync(await Jobs.StartAsync(Queue, 0, id: "p"));

        Assert.Contains("1 job is not started", parent.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_type_of_this_program_does_not_run_in_its_namesake_from_another_namespace()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<Version1.Sync>(Queue, RecordAsync));
        QueueJob started = await WaitAsync(await Jobs.StartAsync(Queue, new Version2.Sync(7)));

        Assert.Equal(("dead", 0), (started.State, Handled.Count));
        Assert.Contains("Version2.Sync", started.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_namespace_can_have_a_type_of_one_name()
    {
        await StartAsync(wiber => Declare(wiber)
            .AddWiberWorker<Version1.Command>(Queue, RecordAsync).AddWiberWorker<Version2.Command>(Queue, RecordAsync)
            .AddWiberWorker<Version1.Sync>(Queue, RecordAsync).AddWiberWorker<Version2.Sync>(Queue, RecordAsync));

        await WaitAsync(await Jobs.StartAsync(Queue, new Version2.Command(7)));
        await WaitAsync(await Jobs.StartAsync(Queue, new Version2.Sync(7)));

        Assert.Equal([new Version2.Command(7), new Version2.Sync(7)], Handled);
    }

    [Fact]
    public async Task The_keys_of_a_dictionary_are_not_listed_as_omitted()
    {
        var options = new System.Text.Json.JsonSerializerOptions
        {
            DefaultIgnoreCondition = System.Text.Json.Serialization.JsonIgnoreCondition.WhenWritingDefault,
        };
        await StartAsync(wiber => Declare(wiber.UseJson(options)));
        await Jobs.StartAsync(Queue, 0, id: "p");
        Task Start<T>(T job) => Jobs.StartChildrenAsync(Queue, $"{Queue}/p", [job], id: _ => "c");
        string[] keys = [.. Enumerable.Range(0, 300).Select(i => $"customer-number-{i}")];
        await Start(new Version1.Letter(null, [], keys.ToDictionary(key => key, _ => new Version1.Line(0))));

        await Start(new Version2.Letter(null, [], keys.ToDictionary(key => key, _ => new Version2.Line(0, "tea")), "shop"));

        await Assert.ThrowsAsync<WiberApiException>(
            () => Start(new Version2.Letter(null, [], keys.ToDictionary(key => key, _ => new Version2.Line(1, null)), null)));
    }

    [Fact]
    public async Task A_cancelled_job_is_not_logged_as_a_failure()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<int>(Queue, (job, _, stop) =>
        {
            Handled.Enqueue(job);
            return Task.Delay(Timeout.Infinite, stop);
        }));
        await Jobs.StartAsync(Queue, 0, id: "p");
        await WaitUntilAsync(() => Task.FromResult(!Handled.IsEmpty));

        await Jobs.CancelAsync(Queue, "p");

        await WaitForLogAsync("the job was cancelled");
        Assert.False(HasLogged("failed, attempt"));
    }

    private sealed record Gift(int Number);
}
