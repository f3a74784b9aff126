using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Transactions;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>Answers where groups go on, and sets it: OffsetCommit, OffsetFetch and OffsetDelete. For groups of both kinds.</summary>
internal sealed class GroupOffsetsHandler(MessageBroker broker, GroupCoordinator coordinator, LogProposer proposer)
{
    /// <summary>Before this version an answer to OffsetFetch has errors only with its partitions.</summary>
    private const short GroupErrorVersion = 2;

    /// <summary>From this version on OffsetFetch asks for several groups.</summary>
    private const short ManyGroupsVersion = 8;

    /// <summary>
    /// With 8 KiB of encoded metadata for each offset, a command stays well below the maximum size of a log entry.
    /// </summary>
    private const int OffsetsPerCommand = 500;

    /// <summary>An offset in the copy that the broker returns of a group's offsets.</summary>
    private const int CopiedOffsetBytes = 32;

    private readonly MemberFence _fence = new(broker, coordinator);

    public ValueTask<OffsetCommitResponse> CommitAsync(OffsetCommitRequest request, KafkaCall call) =>
        CommitAsync(request, call, stage: null);

    /// <summary>Validates offsets and commits them, or passes them to <paramref name="stage"/> if a transaction carries them.</summary>
    public async ValueTask<OffsetCommitResponse> CommitAsync(
        OffsetCommitRequest request, KafkaCall call, Func<CommitClassicOffsets, Task<KafkaError>>? stage)
    {
        CommitPermit Check() => _fence.CheckCommit(request, call.Version, isTransactional: stage is not null);

        // The log verifies a commit, so only a rejection costs a confirmation.
        bool IsProposed() => coordinator.IsActive
            && Check().Error == KafkaError.None
            && request.Topics.All(topic => broker.FindConfig(topic.Name) is not null);

        KafkaError error = call.Admit(request.GroupId);
        error = error != KafkaError.None || IsProposed() ? error : await coordinator.EnterAsync(call.Ended);
        CommitPermit permit = error == KafkaError.None ? Check() : new CommitPermit(error);
        error = permit.Error;
        var errors = new Dictionary<TopicPartition, KafkaError>();
        if (error == KafkaError.None)
        {
            PartitionOffset[] offsets =
                [.. request.Topics.Where(topic => MayRead(call, topic.Name)).SelectMany(topic => FindOffsets(topic, errors))];
            foreach (PartitionOffset[] part in offsets.Select(each => broker.AddStart(request.GroupId, each)).Chunk(OffsetsPerCommand))
            {
                error = error != KafkaError.None ? error : await SubmitAsync(permit, Check, each =>
                {
                    var commit = new CommitClassicOffsets(request.GroupId, each.Member, each.Generation, part);
                    return stage?.Invoke(commit) ?? ProposeAsync(commit, call, errors);
                });
            }
        }

        return Answer(request, (topic, partition) => error != KafkaError.None ? error
            : !MayRead(call, topic.Name) ? KafkaError.TopicAuthorizationFailed
            : FindError(topic.Name, partition.PartitionIndex, errors));
    }

    public async ValueTask<OffsetFetchResponse> FetchAsync(OffsetFetchRequest request, KafkaCall call)
    {
        KafkaError error = await coordinator.EnterAsync(call.Ended);
        if (error != KafkaError.None && call.Login is { IsLibrdkafka: true })
        {
            // After a coordinator error, librdkafka never starts the assigned partitions. It does retry if the connection closes.
            throw new KafkaException(error, "this node is not the coordinator, so librdkafka must fetch its offsets from the leader");
        }

        UnstableOffsets? unstable = request.RequireStable ? new UnstableOffsets(broker, request) : null;
        OffsetFetchResponse response = Fetch(request, call, error);
        unstable?.Mark(response);
        return response;
    }

    private OffsetFetchResponse Fetch(OffsetFetchRequest request, KafkaCall call, KafkaError error)
    {
        if (call.Version >= ManyGroupsVersion)
        {
            IEnumerable<KafkaError> errors = request.Groups.Select(
                group => AdmitFetch(call, group.GroupId, error == KafkaError.None ? _fence.CheckFetch(group) : error));
            return new OffsetFetchResponse
            {
                Groups =
                [
                    .. request.Groups.Zip(errors, (group, groupError) => new OffsetFetchResponse.OffsetFetchResponseGroup
                    {
                        GroupId = group.GroupId,
                        ErrorCode = (short)groupError,
                        Topics = groupError != KafkaError.None ? [] :
                        [
                            .. Fetch(call, group.GroupId, group.Topics?.Select(topic => (topic.Name, topic.PartitionIndexes)))
                                .Select(topic => new OffsetFetchResponse.OffsetFetchResponseTopics
                                {
                                    Name = topic.Key,
                                    Partitions =
                                    [
                                        .. topic.Select(each => new OffsetFetchResponse.OffsetFetchResponsePartitions
                                        {
                                            PartitionIndex = each.Partition,
                                            CommittedOffset = each.Committed?.Offset ?? -1,
                                            CommittedLeaderEpoch = each.Committed?.LeaderEpoch ?? -1,
                                            Metadata = each.Committed?.Text ?? "",
                                            ErrorCode = (short)AdmitTopic(call, topic.Key),
                                        }),
                                    ],
                                }),
                        ],
                    }),
                ],
            };
        }

        error = AdmitFetch(call, request.GroupId, error);
        KafkaError partitionError = call.Version < GroupErrorVersion ? error : KafkaError.None;
        return new OffsetFetchResponse
        {
            ErrorCode = (short)error,
            Topics =
            [
                .. Fetch(call, request.GroupId, request.Topics?.Select(topic => (topic.Name, topic.PartitionIndexes)))
                    .Select(topic => new OffsetFetchResponse.OffsetFetchResponseTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(each => new OffsetFetchResponse.OffsetFetchResponsePartition
                            {
                                PartitionIndex = each.Partition,
                                CommittedOffset =
                                    error == KafkaError.None && each.Committed is { } committed ? committed.Offset : -1,
                                CommittedLeaderEpoch = error == KafkaError.None ? each.Committed?.LeaderEpoch ?? -1 : -1,
                                Metadata = error == KafkaError.None && each.Committed is { } kept ? kept.Text : "",
                                ErrorCode = (short)(error == KafkaError.None ? AdmitTopic(call, topic.Key) : partitionError),
                            }),
                        ],
                    }),
            ],
        };
    }

    public async ValueTask<OffsetDeleteResponse> DeleteAsync(OffsetDeleteRequest request, KafkaCall call)
    {
        KafkaError denied = call.Admit(request.GroupId);
        KafkaError error = denied == KafkaError.None ? await coordinator.EnterAsync(call.Ended) : denied;
        var errors = new Dictionary<TopicPartition, KafkaError>();
        TopicPartition[] partitions =
        [
            .. from topic in request.Topics
               let found = broker.FindTopic(topic.Name)
               where found is not null && MayRead(call, topic.Name)
               from partition in topic.Partitions
               select new TopicPartition(found.Number, partition.PartitionIndex),
        ];
        error = error != KafkaError.None ? error
            : broker.Groups.FindClassic(request.GroupId) is not { } logged ? KafkaError.GroupIdNotFound
            : logged.State is { Members.Count: > 0, ProtocolType: not ConsumerProtocol.Type } ? KafkaError.NonEmptyGroup
            : error;
        foreach (TopicPartition[] part in error == KafkaError.None ? partitions.Chunk(GroupLimits.PartitionsPerCommand) : [])
        {
            error = error == KafkaError.None ? await ProposeAsync(new ForgetOffsets(request.GroupId, part), call, errors) : error;
        }

        return new OffsetDeleteResponse
        {
            ErrorCode = (short)error,
            Topics = error != KafkaError.None ? [] :
            [
                .. request.Topics.Select(topic => new OffsetDeleteResponse.OffsetDeleteResponseTopic
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        .. topic.Partitions.Select(partition => new OffsetDeleteResponse.OffsetDeleteResponsePartition
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = (short)(MayRead(call, topic.Name)
                                ? FindError(topic.Name, partition.PartitionIndex, errors)
                                : KafkaError.TopicAuthorizationFailed),
                        }),
                    ],
                }),
            ],
        };
    }

    private static bool MayRead(KafkaCall call, string topic) => call.May(ClientAction.ReadTopic, topic);

    private static KafkaError AdmitFetch(KafkaCall call, string group, KafkaError otherwise) =>
        call.May(ClientAction.DescribeGroup, group) ? otherwise : KafkaError.GroupAuthorizationFailed;

    private static KafkaError AdmitTopic(KafkaCall call, string topic) =>
        call.May(ClientAction.DescribeTopic, topic) ? KafkaError.None : KafkaError.TopicAuthorizationFailed;

    private static OffsetCommitResponse Answer(
        OffsetCommitRequest request,
        Func<OffsetCommitRequest.OffsetCommitRequestTopic, OffsetCommitRequest.OffsetCommitRequestPartition, KafkaError> find) => new()
    {
        Topics =
        [
            .. request.Topics.Select(topic => new OffsetCommitResponse.OffsetCommitResponseTopic
            {
                Name = topic.Name,
                Partitions =
                [
                    .. topic.Partitions.Select(partition => new OffsetCommitResponse.OffsetCommitResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex, ErrorCode = (short)find(topic, partition),
                    }),
                ],
            }),
        ],
    };

    /// <summary>
    /// Submits offsets, and repeats that if the end of a rebalance reached the log first but the commit is still valid.
    /// </summary>
    private static async Task<KafkaError> SubmitAsync(
        CommitPermit permit, Func<CommitPermit> check, Func<CommitPermit, Task<KafkaError>> submit)
    {
        while (permit.Error == KafkaError.None)
        {
            KafkaError error = await submit(permit);
            CommitPermit next = error is KafkaError.IllegalGeneration or KafkaError.UnknownMemberId or KafkaError.StaleMemberEpoch ? check() : permit;
            if (next == permit)
            {
                return error;
            }

            permit = next;
        }

        return permit.Error;
    }

    /// <summary>Has the log take a command.</summary>
    /// <returns>What was wrong with all of it; of single partitions <paramref name="errors"/> says it.</returns>
    private async Task<KafkaError> ProposeAsync(GroupCommand command, KafkaCall call, Dictionary<TopicPartition, KafkaError> errors)
    {
        try
        {
            GroupOutcome outcome = (await proposer.ProposeAsync(command, call.Access.Caller)).Group!;
            foreach (RefusedPartition refused in outcome.Refused)
            {
                errors[refused.Partition] = KafkaGroupErrors.Of(refused.Status, KafkaError.GroupSubscribedToTopic);
            }

            return outcome.Refused.Count > 0 ? KafkaError.None : KafkaGroupErrors.Of(outcome.Status, KafkaError.UnknownMemberId);
        }
        catch (ProblemException exception)
        {
            return KafkaGroupErrors.Of(exception.Problem);
        }
    }

    /// <summary>Returns the offsets to store, and adds the rejected ones to <paramref name="errors"/>.</summary>
    private List<PartitionOffset> FindOffsets(
        OffsetCommitRequest.OffsetCommitRequestTopic topic, Dictionary<TopicPartition, KafkaError> errors)
    {
        var offsets = new List<PartitionOffset>();
        int? number = broker.FindTopic(topic.Name)?.Number;
        foreach (OffsetCommitRequest.OffsetCommitRequestPartition each in number is null ? [] : topic.Partitions)
        {
            var partition = new TopicPartition(number!.Value, each.PartitionIndex);
            PartitionOffset? offset =
                new KafkaCommit(each.CommittedOffset, each.CommittedLeaderEpoch, each.CommittedMetadata ?? "").Encode(partition);
            if ((offset is null ? KafkaError.OffsetMetadataTooLarge : FindRestoreError(topic.Name, each)) is { } error)
            {
                errors[partition] = error;
            }
            else
            {
                offsets.Add(offset!.Value);
            }
        }

        return offsets;
    }

    /// <summary>
    /// Rejects an offset that was read before a restore, and is past the backup. This fences consumers that assign their partitions
    /// themselves. Some clients send epoch 0 for an unknown epoch.
    /// </summary>
    private KafkaError? FindRestoreError(string topic, OffsetCommitRequest.OffsetCommitRequestPartition partition)
    {
        try
        {
            return partition.CommittedLeaderEpoch > 0
                && broker.History.IsParentEpoch(partition.CommittedLeaderEpoch)
                && partition.CommittedOffset > broker.FindRestoredEnd(topic, partition.PartitionIndex)
                ? KafkaError.FencedLeaderEpoch
                : null;
        }
        catch (ArchiveCorruptException)
        {
            return KafkaError.KafkaStorageError;
        }
    }

    private KafkaError FindError(string topic, int partition, Dictionary<TopicPartition, KafkaError> errors) =>
        broker.FindTopic(topic) is { } found
            ? errors.GetValueOrDefault(new TopicPartition(found.Number, partition))
            : KafkaError.UnknownTopicOrPartition;

    /// <summary>Where a group goes on in the partitions given, or in all where it ever committed, by topic.</summary>
    private ILookup<string, (int Partition, KafkaCommit? Committed)> Fetch(
        KafkaCall call, string group, IEnumerable<(string Name, IReadOnlyList<int> Partitions)>? wanted)
    {
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets =
            (call.May(ClientAction.DescribeGroup, group) ? broker.Groups.FindOffsets(group) : null)
            ?? new Dictionary<TopicPartition, CommittedOffset>();
        call.Memory.ReserveResponse(items: 0, (long)offsets.Count * CopiedOffsetBytes);
        if (wanted is not null)
        {
            return (from topic in wanted
                    let number = call.May(ClientAction.DescribeTopic, topic.Name) ? broker.FindTopic(topic.Name)?.Number : null
                    from partition in topic.Partitions
                    select (Topic: topic.Name, Partition: partition, Committed: Reserve(call, Find(offsets, number, partition))))
                .ToLookup(each => each.Topic, each => (each.Partition, each.Committed));
        }

        return (from pair in offsets
                let topic = broker.FindTopicName(pair.Key.Topic)
                where topic is not null && call.May(ClientAction.DescribeTopic, topic)
                orderby pair.Key
                select (Topic: topic, pair.Key.Partition, Committed: Reserve(call, pair.Value)))
            .ToLookup(each => each.Topic, each => (each.Partition, each.Committed));
    }

    /// <summary>Omits the epoch of a lost history, for which a consumer would detect a truncation and start over.</summary>
    private KafkaCommit? Reserve(KafkaCall call, CommittedOffset? committed)
    {
        call.Memory.ReserveResponse(items: 1, committed?.MetadataBytes ?? 0);
        KafkaCommit? commit = committed?.Kafka;
        return commit is { } found && broker.History.IsLostEpoch(found.LeaderEpoch) ? found with { LeaderEpoch = -1 } : commit;
    }

    private static CommittedOffset? Find(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, int? topic, int partition) =>
        topic is { } number && offsets.TryGetValue(new TopicPartition(number, partition), out CommittedOffset committed)
            ? committed
            : null;
}
