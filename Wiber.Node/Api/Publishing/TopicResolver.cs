using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Publishing;

/// <summary>Finds the topic of a write, and creates a missing one if the setting <c>auto_create</c> allows that.</summary>
internal sealed class TopicResolver(MessageBroker broker, WriteContext context, LiveSettings settings, LogProposer proposer, ReadGate gate)
{
    /// <summary>Returns the topic if it can be written without a wait, or else null.</summary>
    public TopicMetadata? TryFind(string name) => context.IsApplyingEarlierTerms ? null : broker.FindDestination(name);

    /// <summary>Returns the topic, and creates it if necessary.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="caller">The client that needs it.</param>
    /// <param name="partitions">The partition count of a new topic, or null for the configured one.</param>
    /// <param name="validate">Throws if the topic that is about to be created would reject the write, which then creates nothing.</param>
    /// <exception cref="ProblemException">It does not exist, and cannot be created.</exception>
    public async ValueTask<TopicMetadata> FindAsync(string name, Caller caller, int? partitions = null, Action<TopicMetadata>? validate = null)
    {
        await WaitForTermAsync(caller);
        if (broker.FindDestination(name) is { } known)
        {
            return known;
        }

        if (!settings.Topics.AutoCreate)
        {
            return (await ConfirmAsync(name, AbortOf(caller)))!;
        }

        TopicConfig config = CreateConfig(name, partitions);
        try
        {
            validate?.Invoke(new TopicMetadata(Number: 0, name, config, new PartitionMetadata[config.Partitions]));
        }
        catch (ProblemException)
        {
            if (await ConfirmAsync(name, AbortOf(caller)) is { } existing)
            {
                return existing;
            }

            throw;
        }

        return await CreateAsync(new CreateTopic(name, config), caller);
    }

    /// <summary>Returns the settings that a topic has, or would be created with.</summary>
    /// <exception cref="ProblemException">It does not exist, and would not be created.</exception>
    public async ValueTask<TopicConfig> FindConfigAsync(string name, CancellationToken aborted) =>
        (broker.FindDestination(name) ?? await ConfirmAsync(name, aborted))?.Config ?? CreateConfig(name, partitions: null);

    /// <summary>Finds the topic of a conditional message. It is never created, because it would not be compacted.</summary>
    /// <exception cref="ProblemException">The topic does not support conditions.</exception>
    public async ValueTask<TopicMetadata> FindCompactedAsync(string name, CancellationToken aborted)
    {
        if (TryFind(name) is { Config.Compaction: not null } known && broker.CountUnindexed(name) == 0)
        {
            return known;
        }

        await gate.ConfirmAsync(aborted);
        TopicMetadata topic = broker.FindTopic(name) ?? throw new ProblemException(Problem.UnknownTopic(name) with
        {
            Detail = $"topic \"{name}\" does not exist, and an expected offset requires a compacted topic; create it with: "
                + $"wiber topics create {name} --compact",
        });
        if (topic.Config.Compaction is null)
        {
            throw new ProblemException(PublishProblems.NotCompacted(name));
        }

        CompactionSettings.RequireIndexed(broker, name);
        return topic;
    }

    /// <summary>Creates the topic of delayed messages if it is missing, whatever <c>auto_create</c> is.</summary>
    public async ValueTask CreateWaitingTopicAsync(Caller caller)
    {
        if (broker.FindConfig(PlannedDelivery.WaitingTopic) is null)
        {
            await CreateAsync(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default), caller);
        }
    }

    /// <summary>Waits until a new leader has applied the entries of its predecessors.</summary>
    /// <exception cref="ProblemException">The leadership was not confirmed.</exception>
    public Task WaitForTermAsync(in Caller caller) => context.IsApplyingEarlierTerms ? gate.ConfirmAsync(AbortOf(caller)) : Task.CompletedTask;

    private static CancellationToken AbortOf(in Caller caller) => caller.Request?.HttpContext.RequestAborted ?? CancellationToken.None;

    /// <summary>The outcome describes the topic even if another request has created it.</summary>
    private async Task<TopicMetadata> CreateAsync(CreateTopic command, Caller caller)
    {
        ApplyOutcome outcome = await proposer.ProposeAsync(command, caller);
        return PublishProblems.Of(outcome) is { } problem ? throw new ProblemException(problem) : outcome.TopicDescription!;
    }

    /// <summary>Looks for a topic again after a read barrier, because a deposed leader does not know the newest topics.</summary>
    private async Task<TopicMetadata?> ConfirmAsync(string name, CancellationToken aborted)
    {
        await gate.ConfirmAsync(aborted);
        TopicMetadata? found = broker.FindTopic(name);
        if (found is null && !settings.Topics.AutoCreate)
        {
            throw new ProblemException(Problem.UnknownTopic(name) with
            {
                Detail = $"topic \"{name}\" does not exist, and automatic topic creation is disabled; create it with: wiber topics create {name}",
            });
        }

        return found;
    }

    private TopicConfig CreateConfig(string name, int? partitions) => TopicDefaults.Of(name, partitions ?? settings.Topics.Partitions);
}
