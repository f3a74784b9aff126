using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Watching;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Proposes log entries for clients, each after <see cref="AdmissionControl"/> has admitted it. No other class of the API proposes to
/// the replica; a test enforces that.
/// </summary>
/// <param name="loop">Appends the entries.</param>
/// <param name="leadership">Finds the leader if this node is not.</param>
/// <param name="admission">Admits the entries.</param>
/// <param name="faults">Reports whether injected faults must see the entries.</param>
/// <param name="publishes">Applies them to messages.</param>
/// <param name="commits">Applies them to commits.</param>
internal sealed class LogProposer(
    ReplicaLoop loop, Leadership leadership, AdmissionControl admission, FaultPoints faults, PublishInterceptor publishes,
    CommitInterceptor commits)
{
    private readonly ConcurrentDictionary<ClaimResource, byte> _claimsInFlight = new();
    private readonly DeletionFence _fence = new();

    /// <summary>Appends all batches or none, and waits for their results.</summary>
    public Task<AppendResult> ProposeAsync(IReadOnlyList<PendingBatch> batches) =>
        faults.IsArmed ? InterceptAsync(batches) : AppendAsync(Charge(batches));

    /// <summary>Proposes batches that are appended and completed one by one.</summary>
    public void ProposeEach(IReadOnlyList<PendingBatch> batches)
    {
        if (!faults.IsArmed)
        {
            loop.ProposeEach(Charge(batches));
            return;
        }

        foreach (PendingBatch batch in batches)
        {
            _ = InterceptAsync([batch]);
        }
    }

    /// <summary>Proposes batches that are appended next to each other or not at all, and completed one by one.</summary>
    public void ProposeTogether(IReadOnlyList<PendingBatch> batches)
    {
        if (faults.IsArmed)
        {
            _ = InterceptAsync(batches);
            return;
        }

        foreach (PendingBatch batch in loop.TryPropose(Charge(batches)) ? [] : batches)
        {
            batch.End(new ProposalResult(ProposalStatus.Overloaded));
        }
    }

    /// <summary>Checks whether a command would be admitted.</summary>
    /// <exception cref="ProblemException">It would be rejected.</exception>
    public void Validate(BrokerCommand command, Caller caller)
    {
        admission.RequireCommand(caller, command);
        admission.Quotas.Release(admission.Quotas.Reserve(caller, command));
    }

    /// <inheritdoc cref="ProposeAsync(BrokerCommand, Caller)"/>
    public Task<ApplyOutcome> ProposeAsync(BrokerCommand command, HttpRequest request) => ProposeAsync(command, Caller.Of(request));

    /// <summary>Appends a command and waits until it is applied.</summary>
    /// <exception cref="ProblemException">It was rejected or not applied, or the outcome is unknown.</exception>
    public Task<ApplyOutcome> ProposeAsync(BrokerCommand command, Caller caller) =>
        _fence.RunAsync(command, () => AdmitAndAppendAsync(command, caller));

    /// <summary>Appends the deletions of a write's clean-up together. The write was admitted, so its caller needs no right to them.</summary>
    public Task<AppendResult> ProposeCleanUpAsync(DeleteMessage[] deletions) => AppendAsync(Array.ConvertAll(deletions, Encode));

    /// <summary>Repeats a command until it is complete, so that other entries are applied between its parts.</summary>
    /// <inheritdoc cref="ProposeAsync(BrokerCommand, Caller)"/>
    public async Task<GroupOutcome> CompleteAsync(GroupCommand command, HttpRequest request)
    {
        GroupOutcome outcome;
        do
        {
            outcome = (await ProposeAsync(command, request)).Group!;
        }
        while (outcome.Status == GroupStatus.Incomplete);

        return outcome;
    }

    /// <summary>Proposes a change of the cluster's members and waits for its result.</summary>
    /// <exception cref="ProblemException">It was rejected.</exception>
    public async Task<MembershipResult> ChangeMembershipAsync(MembershipChange change, Caller caller, CancellationToken aborted)
    {
        admission.RequireChange(caller, change);
        return await loop.ChangeMembershipAsync(change, aborted);
    }

    private static PendingProposal Encode(BrokerCommand command) => new(Proposal.Of(EntryKind.Command, command.Encode()));

    private static async ValueTask<ProposalResult[]> WaitAsync(IReadOnlyList<PendingProposal> group)
    {
        var results = new ProposalResult[group.Count];
        for (int i = 0; i < results.Length; i++)
        {
            results[i] = await group[i].Task;
        }

        return results;
    }

    private async Task<ApplyOutcome> AdmitAndAppendAsync(BrokerCommand command, Caller caller)
    {
        BrokerCommand[] parts = [command, .. (command as DeclareQueue)?.Topics ?? []];
        Array.ForEach(parts, part => admission.RequireCommand(caller, part));
        var claims = new List<ClaimResource>();
        try
        {
            foreach (ClaimResource claim in parts.Select(part => admission.Quotas.Reserve(caller, part)).OfType<ClaimResource>())
            {
                claims.Add(claim);
            }

            PendingProposal[] entries = [Encode(command), .. claims.Select(Encode)];
            AppendResult result = await (faults.IsArmed ? InterceptAsync(command, entries) : AppendAsync(entries));
            return PublishProblems.RequireApplied(leadership, result, caller.Request)[0];
        }
        finally
        {
            claims.ForEach(admission.Quotas.Release);
        }
    }

    private Task<AppendResult> InterceptAsync(BrokerCommand command, PendingProposal[] entries) =>
        commits.ApplyAsync(command, this, () => AppendAsync(entries), result => result.Outcomes.ElementAtOrDefault(0));

    /// <summary>Also completes the batches, whose callers may not wait for this task.</summary>
    private async Task<AppendResult> InterceptAsync(IReadOnlyList<PendingBatch> batches)
    {
        ProposalResult[] results = [.. batches.Select(_ => new ProposalResult(ProposalStatus.OutcomeUnknown))];
        try
        {
            results = await publishes.AppendAsync(batches, this, async copies =>
            {
                Charge(batches);
                return loop.TryPropose(copies) ? await WaitAsync(copies) : Array.ConvertAll(copies, _ => new ProposalResult(ProposalStatus.Overloaded));
            });
            return AppendResult.Of(results);
        }
        finally
        {
            foreach ((PendingBatch batch, ProposalResult result) in batches.Zip(results))
            {
                batch.End(result);
            }
        }
    }

    private IReadOnlyList<PendingBatch> Charge(IReadOnlyList<PendingBatch> batches)
    {
        for (int i = 0; i < batches.Count; i++)
        {
            (PublishMeter? meter, RateKey producer, ClaimResource? claim) = batches[i].Charge;
            meter?.Charge(producer, batches[i].Proposal.BodyBytes);
            if (claim is not null && _claimsInFlight.TryAdd(claim, 0))
            {
                _ = ClaimAsync(claim);
            }
        }

        return batches;
    }

    /// <summary>If the claim fails, the next batch for the topic repeats it.</summary>
    private async Task ClaimAsync(ClaimResource claim)
    {
        try
        {
            await AppendAsync([Encode(claim)]);
        }
        finally
        {
            _claimsInFlight.TryRemove(claim, out _);
        }
    }

    private async Task<AppendResult> AppendAsync(IReadOnlyList<PendingProposal> group)
    {
        using Activity? span = NodeActivities.StartReplication(group);
        AppendResult result = loop.TryPropose(group)
            ? AppendResult.Of(await WaitAsync(group))
            : new AppendResult(ProposalStatus.Overloaded, []);
        NodeActivities.NoteOutcome(span, result.Status);
        return result;
    }
}
