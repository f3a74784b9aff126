using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>The leader checks the queue of every start, even if it has only just been elected.</summary>
public sealed class JobStartTests
{
    private const string Queue = "mail";
    private const int Callers = 8;
    private const int StartsPerPhase = 100;

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<Start> _starts = new();

    /// <summary>Null while the queue is being deleted or declared.</summary>
    private volatile Phase? _phase = new(isDeclared: true);
    private volatile bool _isOver;

    [Fact]
    public async Task Starts_are_rejected_or_known_while_their_queue_is_deleted_and_declared_again_and_the_leader_is_killed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using WiberClient admin = cluster.CreateClient(Deadline);
        using WiberClient client = cluster.CreateClient(Deadline);
        await admin.CreateQueueAsync(Queue);
        Task callers = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(() => CallAsync(client, caller))));
        try
        {
            await WaitForStartsAsync();
            foreach (bool killsWhileDeclared in new[] { false, true })
            {
                await ChangeAsync(() => admin.DeleteGroupAsync(Queue), isDeclared: false, killsLeader: !killsWhileDeclared);
                await ChangeAsync(() => admin.CreateQueueAsync(Queue, runExisting: true), isDeclared: true, killsWhileDeclared);
            }
        }
        finally
        {
            _isOver = true;
            await callers;
        }

        // A start that overlaps a change can have either outcome.
        Assert.All(_starts.Where(start => start.Phase is not null), start => Assert.Equal(start.Phase!.IsDeclared, start.Job is not null));

        // The leader can die before it responds, and the retry then finds no queue.
        Assert.All(
            _starts.Select(start => start.Error).OfType<WiberApiException>(),
            error => Assert.Equal(error.MayBeStored ? WiberErrorCodes.OutcomeUnknown : WiberErrorCodes.UnknownGroup, error.Code));

        Start[] accepted = [.. _starts.Where(start => start.Job is not null)];
        IReadOnlyList<QueueJob> known = await admin.CancelJobsAsync(Queue, accepted.Select(start => start.Job!.ToRange()));
        Assert.Equal(accepted.Select(start => (start.Payload, "cancelled")), known.Select(job => (job.Preview!, job.State)));

        // Only a start with an unknown outcome that overlapped a change can have left a job.
        JobPage left = await admin.GetJobsAsync(Queue, limit: 1_000);
        HashSet<string> unconfirmed = [.. _starts.Where(start => start is { Error.MayBeStored: true, Phase: null }).Select(start => start.Payload)];
        Assert.All(left.Jobs, job => Assert.True(unconfirmed.Remove(job.Preview!), $"job {job.Preview} should not be stored"));

        async Task ChangeAsync(Func<Task> change, bool isDeclared, bool killsLeader)
        {
            string leader = await cluster.WaitForLeaderAsync();
            _phase = null;
            await change();
            _phase = new Phase(isDeclared);
            if (killsLeader)
            {
                await cluster.Node(leader).KillAsync();
            }

            await WaitForStartsAsync();
            if (killsLeader)
            {
                await cluster.Node(leader).StartAsync();
                await cluster.WaitForCatchUpAsync();
            }
        }
    }

    private Task WaitForStartsAsync()
    {
        int count = _starts.Count + StartsPerPhase;
        return TestCluster.WaitUntilAsync(() => Task.FromResult(_starts.Count >= count), "further starts");
    }

    private async Task CallAsync(WiberClient client, int caller)
    {
        for (int i = 0; !_isOver; i++)
        {
            (string payload, Phase? before) = ($"{caller}-{i}", _phase);
            (JobHandle? job, WiberApiException? error) = (null, null);
            try
            {
                job = await client.StartJobAsync(Queue, payload);
            }
            catch (WiberApiException rejection)
            {
                error = rejection;
            }

            _starts.Enqueue(new Start(payload, before == _phase ? before : null, job, error));
            await Task.Delay(5);
        }
    }

    /// <summary>The time between two changes of the queue.</summary>
    private sealed class Phase(bool isDeclared)
    {
        public bool IsDeclared => isDeclared;
    }

    private sealed record Start(string Payload, Phase? Phase, JobHandle? Job, WiberApiException? Error);
}
