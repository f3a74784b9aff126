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
    private volatile int _deletions;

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
                await AssertKnownAsync();
                await ChangeAsync(() => admin.DeleteGroupAsync(Queue), isDeclared: false, killsLeader: !killsWhileDeclared);
                await ChangeAsync(() => admin.CreateQueueAsync(Queue, runExisting: false), isDeclared: true, killsWhileDeclared);
            }
        }
        finally
        {
            _isOver = true;
            await callers;
        }

        await AssertKnownAsync();

        // A start that overlaps a change can have either outcome.
        Assert.All(_starts.Where(start => start.Phase is not null), start => Assert.Equal(start.Phase!.IsDeclared, start.Job is not null));
        Assert.All(
            _starts.Select(start => start.Error).OfType<WiberApiException>(),
            error => Assert.Matches(error.MayBeStored ? "outcome_unknown|queue_deleted" : WiberErrorCodes.UnknownGroup, error.Code));

        // No job is stored twice, or after a definite rejection.
        HashSet<string> allowed = [.. _starts.Where(start => start.Error?.MayBeStored != false).Select(start => start.Payload)];
        long count = (await admin.PublishAsync(Queue, "end")).Offset!.Value;
        await foreach (Message stored in admin.ReceiveAsync(Queue, FetchStart.Earliest).Take((int)count))
        {
            Assert.True(allowed.Remove(stored.GetText()!), $"job {stored.GetText()} should not be stored");
        }

        // The queue knows every job that was accepted since the last deletion. Earlier jobs went with their queue.
        async Task AssertKnownAsync()
        {
            Start[] accepted = [.. _starts.Where(start => start.Job is not null && start.Deletions == _deletions)];
            IEnumerable<QueueJob> known = await admin.CancelJobsAsync(Queue, accepted.Select(start => start.Job!.ToRange()));
            Assert.Equal(accepted.Select(start => (start.Payload, "cancelled")), known.Select(job => (job.Preview!, job.State)));
        }

        async Task ChangeAsync(Func<Task> change, bool isDeclared, bool killsLeader)
        {
            string leader = await cluster.WaitForLeaderAsync();
            _phase = null;
            await change();
            _deletions += isDeclared ? 0 : 1;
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
            (string payload, Phase? before, int deletions) = ($"{caller}-{i}", _phase, _deletions);
            (JobHandle? job, WiberApiException? error) = (null, null);
            try
            {
                job = await client.StartJobAsync(Queue, payload);
            }
            catch (WiberApiException rejection)
            {
                error = rejection;
            }

            _starts.Enqueue(new Start(payload, before == _phase ? before : null, deletions, job, error));
            await Task.Delay(5);
        }
    }

    /// <summary>The time between two changes of the queue.</summary>
    private sealed class Phase(bool isDeclared)
    {
        public bool IsDeclared => isDeclared;
    }

    private sealed record Start(string Payload, Phase? Phase, int Deletions, JobHandle? Job, WiberApiException? Error);
}
