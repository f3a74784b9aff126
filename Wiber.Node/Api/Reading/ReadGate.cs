using System.Globalization;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Reading;

/// <summary>Holds a read back until this node may answer it with the consistency that was asked for.</summary>
internal sealed class ReadGate(ReplicaLoop loop, Leadership leadership, Applier applier, MessageBroker broker, CancellationToken stopping)
{
    /// <summary>What this node has applied; it may be a moment behind.</summary>
    public const string Local = "local";

    /// <summary>What the leader has applied.</summary>
    public const string Leader = "leader";

    /// <summary>
    /// Everything acknowledged before the read began; confirmed with a majority, answered by any node (thesis §6.4).
    /// </summary>
    public const string Linearizable = "linearizable";

    /// <summary>The replica fails its reads shortly before it publishes the leader change.</summary>
    private const int StatusDelayMsMax = 50;

    private ulong _confirmedTerm;

    /// <summary>Whether <see cref="ConfirmTermAsync"/> has nothing to wait for.</summary>
    public bool IsTermConfirmed => Volatile.Read(ref _confirmedTerm) == loop.Status.Term.Value;

    /// <summary>Admits a read that takes the <c>consistency</c> parameter, and that any node serves.</summary>
    /// <exception cref="ProblemException">The read was not confirmed in time.</exception>
    public Task PassReadAsync(HttpContext context, (string Topic, int? Partition)? messages = null) =>
        PassReadAsync(context, Query.Choice(context.Request, "consistency", Linearizable, Local), messages);

    /// <summary>Admits a read whose caller could have chosen a local one. See <see cref="RouteHeaders.ReadIndex"/> for its later pages.</summary>
    /// <exception cref="ProblemException">Another node leads, or the read was not confirmed in time.</exception>
    public async Task PassReadAsync(HttpContext context, string consistency, (string Topic, int? Partition)? messages = null)
    {
        bool isConfirmed = consistency == Linearizable && Query.Header(context.Request, RouteHeaders.ReadIndex) <= applier.AppliedIndex.Value;
        try
        {
            await PassAsync(context, isConfirmed ? Local : consistency);
        }
        catch (ProblemException error) when (consistency == Linearizable && error.Problem.Code == WiberErrorCodes.NoLeader)
        {
            throw new ProblemException(error.Problem with { Detail = error.Problem.Detail + Remedies.ReadLocally + Remedies.LocalParameter });
        }

        if (consistency == Linearizable && !isConfirmed)
        {
            if (messages is { } read && !context.Request.Headers.ContainsKey(RouteHeaders.ReadStable))
            {
                // Wiber.Client retries, and must receive the error before its attempt times out.
                int timeoutMs = ForwardRule.IsWiberClient(context.Request) ? ApiLimits.PositionTimeoutMs : ApiLimits.ReadTimeoutMs;
                await WaitForTransactionsAsync(
                    read, Caller.Of(context.Request), timeoutMs, Remedies.ReadLocally + Remedies.LocalParameter, context.RequestAborted);
            }

            // The index covers the ends of those transactions, so later pages need not wait.
            context.Response.Headers[RouteHeaders.ReadIndex] = broker.AppliedIndex.Value.ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Waits for the transactions that hide acknowledged messages now. Call it after the read is confirmed.</summary>
    /// <exception cref="ProblemException">One of them is still open.</exception>
    public async Task WaitForTransactionsAsync(
        (string Topic, int? Partition) read, Caller caller, int timeoutMs, string remedy, CancellationToken aborted)
    {
        long deadline = Environment.TickCount64 + timeoutMs;
        foreach ((TopicPartition partition, long end) in broker.FindAcknowledgedEnds(read.Topic, read.Partition))
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
            timeout.CancelAfter((int)Math.Max(1, deadline - Environment.TickCount64));
            try
            {
                await broker.WaitForMessagesAsync(read.Topic, partition.Topic, partition.Partition, end - 1, timeout.Token);
            }
            catch (Exception error) when (error is OperationCanceledException or TooManyWaitersException && !aborted.IsCancellationRequested)
            {
                TransactionDescription? open = broker.Transactions.DescribeOpen()
                    .FirstOrDefault(each => each.Partitions.Any(written => written.Partition == partition && written.FirstOffset < end));
                if (open is not null)
                {
                    string producer = caller.May(ClientAction.DescribeTransaction, open.Id) ? $"\"{open.Id}\"" : "another client";
                    throw new ProblemException(Problem.NotReady(
                        $"the open transaction of {producer} hides acknowledged messages in {read.Topic}[{partition.Partition}]; "
                        + $"retry after it has ended (wiber transactions lists and aborts it){remedy}"));
                }
            }
        }
    }

    /// <exception cref="ProblemException">Another node leads, nobody does, or it could not be confirmed in time.</exception>
    public async Task PassAsync(HttpContext context, string consistency)
    {
        RequireState();
        if (consistency == Leader)
        {
            leadership.Require(context.Request);
        }
        else if (consistency == Linearizable)
        {
            // Wiber.Client retries, and another node may have a leader.
            await ConfirmAcrossElectionAsync(waitsForLeader: !ForwardRule.IsWiberClient(context.Request), context.RequestAborted);
        }
    }

    /// <summary>A node that waits for a snapshot knows of no topic, and must not say that there is none.</summary>
    /// <exception cref="ProblemException">It waits for one, or its state has diverged.</exception>
    public void RequireState()
    {
        if (loop.Status.ReplicaHealth == HealthVerdict.Diverged)
        {
            throw new ProblemException(Problem.NotReady($"{HealthVerdict.Diverged.Describe()}; read from another node"));
        }

        if (loop.Status.AwaitsSnapshot)
        {
            throw new ProblemException(Problem.NotReady(
                "this node is installing a snapshot from the leader; retry later, or read from another node"));
        }
    }

    /// <summary>
    /// Call this if a topic, partition or group is missing, and look it up again afterward. It may be in a committed entry that
    /// this node has not applied.
    /// </summary>
    /// <exception cref="ProblemException">The node is catching up.</exception>
    public Task ConfirmAbsenceAsync(CancellationToken aborted) =>
        loop.Status is { KnowsCommitIndex: true } status && applier.AppliedIndex >= status.KnownCommitIndex
            ? Task.CompletedTask
            : CatchUpAsync(aborted);

    /// <summary>Call this before listing topics or groups. Without a leader, a node lists what it has, unless it has no state at all.</summary>
    /// <exception cref="ProblemException">The node is catching up.</exception>
    public Task RequireCompleteListAsync(CancellationToken aborted)
    {
        RequireState();
        ReplicaStatus status = loop.Status;
        LogIndex applied = applier.AppliedIndex;
        return applied == LogIndex.Zero || (status.Leader is not null && applied < status.CatchUpIndex)
            ? CatchUpAsync(aborted)
            : Task.CompletedTask;
    }

    /// <summary>
    /// Waits until this node has applied everything that was acknowledged before. A node that began to lead a moment ago may not
    /// have, and must not say that something does not exist before it has looked again.
    /// </summary>
    /// <exception cref="ProblemException">The leader did not confirm the read, or replication stopped advancing.</exception>
    public Task ConfirmAsync(CancellationToken aborted) => ConfirmAsync(ApiLimits.ReadTimeoutMs, ApiLimits.WaitMsMax, aborted);

    /// <summary>Waits until a leader has applied the entries of earlier terms. Only the first calls of a term cost a round trip.</summary>
    /// <exception cref="ProblemException">The leadership was not confirmed.</exception>
    public async ValueTask ConfirmTermAsync(CancellationToken aborted)
    {
        ulong term = loop.Status.Term.Value;
        if (Volatile.Read(ref _confirmedTerm) != term)
        {
            await ConfirmAsync(aborted);
            Volatile.Write(ref _confirmedTerm, term);
        }
    }

    /// <summary>
    /// Call this on the leader before deciding whether a queue exists. A new leader may not have applied its declaration or deletion
    /// yet, and a deposed one misses later declarations.
    /// </summary>
    public async ValueTask ConfirmQueueAsync(string queue, CancellationToken aborted)
    {
        await ConfirmTermAsync(aborted);
        if (broker.Jobs.FindPolicy(queue) is null)
        {
            await ConfirmAsync(aborted);
        }
    }

    /// <summary>As <see cref="ConfirmAsync(CancellationToken)"/> does; false if it could not be confirmed soon.</summary>
    public async Task<bool> TryConfirmAsync(CancellationToken aborted)
    {
        try
        {
            await ConfirmAsync(ApiLimits.PositionTimeoutMs, ApiLimits.PositionTimeoutMs, aborted);
            return true;
        }
        catch (ProblemException)
        {
            return false;
        }
    }

    /// <summary>
    /// A leader change fails the reads in flight. Their clients would try the next node, which may be the silent former leader, so
    /// this node retries with the new leader first.
    /// </summary>
    /// <exception cref="ProblemException">No leader confirmed the read.</exception>
    public async Task ConfirmAcrossElectionAsync(bool waitsForLeader, CancellationToken aborted)
    {
        if (waitsForLeader)
        {
            await leadership.WaitAsync(ApiLimits.ReadTimeoutMs, aborted);
        }

        CancellationToken changed = loop.LeaderChanged;
        bool hadLeader = loop.Status.Leader is not null;
        try
        {
            await ConfirmAsync(aborted);
        }
        catch (ProblemException) when (hadLeader)
        {
            await Task.Delay(StatusDelayMsMax, changed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!changed.IsCancellationRequested)
            {
                throw;
            }

            await leadership.WaitAsync(ApiLimits.PositionTimeoutMs, aborted);
            await ConfirmAsync(aborted);
        }
    }

    private async Task CatchUpAsync(CancellationToken aborted)
    {
        await leadership.WaitAsync(ApiLimits.PositionTimeoutMs, aborted);
        if (!await TryConfirmAsync(aborted))
        {
            throw new ProblemException(
                Problem.NotReady($"{HealthVerdict.CatchingUp.Describe()}; retry later, or read from another node"));
        }
    }

    /// <summary>The total is limited, because the leader can serve the reader sooner than a follower that is minutes behind.</summary>
    private async Task ConfirmAsync(int timeoutMs, int totalMsMax, CancellationToken aborted)
    {
        var read = new PendingRead();
        if (!loop.TryBring(new ReplicaEvent.ReadRequested(read)))
        {
            throw new ProblemException(Problem.Overloaded() with { Detail = "the node is overloaded; retry shortly" });
        }

        ReplicationMark mark = ReplicationMark.Of(loop.Status, applier.AppliedIndex);
        for (int totalMs = timeoutMs; ; totalMs += timeoutMs)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
            timeout.CancelAfter(timeoutMs);
            using CancellationTokenRegistration handover = loop.LeaderChanged.Register(() => CancelIfBlocked(timeout));
            CancelIfBlocked(timeout);
            try
            {
                LogIndex index = await read.Task.WaitAsync(timeout.Token) ?? throw new ProblemException(NotConfirmed());
                await applier.Signal.WaitAsync(index, timeout.Token);
                return;
            }
            catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
            {
                (ReplicationMark before, mark) = (mark, ReplicationMark.Of(loop.Status, applier.AppliedIndex));
                if (totalMs >= totalMsMax || stopping.IsCancellationRequested || !mark.HasAdvancedSince(before))
                {
                    throw new ProblemException(NotConfirmed());
                }
            }
        }
    }

    private void CancelIfBlocked(CancellationTokenSource timeout)
    {
        if (loop.Status.IsBlockedByDisk)
        {
            // The reader must not continue inside the callback whose registration it disposes.
            timeout.CancelAfter(0);
        }
    }

    private static Problem NotConfirmed() =>
        Problem.NoLeader() with { Detail = "no leader with a majority confirmed that this node is up to date; retry" };
}
