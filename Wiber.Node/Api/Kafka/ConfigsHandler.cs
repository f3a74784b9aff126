using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using static Wiber.Node.Api.Kafka.Protocol.DescribeConfigsResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>Shows and changes settings of topics, and shows those of nodes, under the names that they have in Kafka.</summary>
internal sealed class ConfigsHandler(
    ClusterConfig clusterConfig, LiveSettings liveSettings, MessageBroker broker, ReplicaLoop loop, KafkaCluster cluster,
    TopicChanges topics)
{
    private const sbyte OfTopic = 2;
    private const sbyte OfNode = 4;
    private const sbyte SetForTopic = 1;
    private const sbyte SetInFile = 4;
    private const sbyte ByDefault = 5;

    private readonly TopicConfigEdit _edit = new(loop);

    public async ValueTask<DescribeConfigsResponse> DescribeAsync(DescribeConfigsRequest request, KafkaCall call)
    {
        bool isCurrent = request.Resources.All(each => each.ResourceType != OfTopic) || await cluster.TryCatchUpAsync(call.Ended);
        return new() { Results = [.. request.Resources.Select(each => Describe(each, request, isCurrent, call))] };
    }

    public async ValueTask<IncrementalAlterConfigsResponse> ChangeAsync(IncrementalAlterConfigsRequest request, KafkaCall call)
    {
        var responses = new List<IncrementalAlterConfigsResponse.AlterConfigsResourceResponse>();
        foreach (IncrementalAlterConfigsRequest.AlterConfigsResource resource in request.Resources)
        {
            (KafkaError error, string? text) = await ChangeAsync(
                resource.ResourceType,
                resource.ResourceName,
                [.. resource.Configs.Select(each =>
                    new ConfigChange(each.Name, each.Value, (ConfigOperation)each.ConfigOperation))],
                request.ValidateOnly,
                call);
            responses.Add(new()
            {
                ErrorCode = (short)error,
                ErrorMessage = text,
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            });
        }

        return new IncrementalAlterConfigsResponse { Responses = responses };
    }

    /// <summary>Omitted settings return to their defaults, except the cleanup policy, delete.finished and key.hash.</summary>
    public async ValueTask<AlterConfigsResponse> ReplaceAsync(AlterConfigsRequest request, KafkaCall call)
    {
        var responses = new List<AlterConfigsResponse.AlterConfigsResourceResponse>();
        foreach (AlterConfigsRequest.AlterConfigsResource resource in request.Resources)
        {
            IEnumerable<string> omitted = TopicSetting.All.Select(each => each.Name)
                .Except([TopicSetting.CleanupPolicy, TopicSetting.KeyHash, TopicSetting.DeleteFinished])
                .Except(resource.Configs.Select(each => each.Name));
            (KafkaError error, string? text) = await ChangeAsync(
                resource.ResourceType,
                resource.ResourceName,
                [
                    .. omitted.Select(name => new ConfigChange(name, null)),
                    .. resource.Configs.Select(each => new ConfigChange(each.Name, each.Value)),
                ],
                request.ValidateOnly,
                call);
            responses.Add(new()
            {
                ErrorCode = (short)error,
                ErrorMessage = text,
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            });
        }

        return new AlterConfigsResponse { Responses = responses };
    }

    private async ValueTask<(KafkaError Error, string? Text)> ChangeAsync(
        sbyte type, string name, ConfigChange[] changes, bool isDryRun, KafkaCall call)
    {
        try
        {
            if (type != OfTopic)
            {
                return (KafkaError.InvalidRequest, "only topic configs can be altered; broker settings are in cluster.toml");
            }

            call.Require(name);
            call.RequireFirstChange(name);
            await topics.AlterAsync(call.Access.Caller, name, config => _edit.Apply(config, changes), isDryRun, call.Ended);
            return (KafkaError.None, null);
        }
        catch (KafkaException exception)
        {
            return (exception.Error, call.ErrorMessage(exception.Message));
        }
        catch (ProblemException exception)
        {
            return (KafkaProblems.OfTopic(exception.Problem), call.ErrorMessage(exception.Message));
        }
    }

    private DescribeConfigsResult Describe(
        DescribeConfigsRequest.DescribeConfigsResource resource, DescribeConfigsRequest request, bool isCurrent, KafkaCall call)
    {
        var result = new DescribeConfigsResult
        {
            ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorMessage = null,
        };
        TopicConfig? topic = resource.ResourceType == OfTopic ? broker.FindConfig(resource.ResourceName) : null;
        IEnumerable<DescribeConfigsResourceResult> settings = [];
        if (resource.ResourceType == OfTopic && !call.May(ClientAction.DescribeSettings, resource.ResourceName))
        {
            result.ErrorCode = (short)KafkaError.TopicAuthorizationFailed;
        }
        else if (topic is not null)
        {
            settings = OfATopic(topic);
        }
        else if (resource.ResourceType == OfNode && IsNode(resource.ResourceName))
        {
            settings = OfANode();
        }
        else if (resource.ResourceType == OfTopic && !isCurrent)
        {
            result.ErrorCode = (short)KafkaError.LeaderNotAvailable;
            result.ErrorMessage = call.ErrorMessage("this node cannot confirm that it is up to date; retry later");
        }
        else
        {
            result.ErrorCode = (short)(resource.ResourceType == OfTopic ? KafkaError.UnknownTopicOrPartition : KafkaError.InvalidRequest);
            result.ErrorMessage = call.ErrorMessage($"resource \"{resource.ResourceName}\" does not exist, or is not a topic or a broker");
        }

        result.Configs =
            [.. settings.Where(each => resource.ConfigurationKeys is not { Count: > 0 } keys || keys.Contains(each.Name))];
        foreach (DescribeConfigsResourceResult setting in request.IncludeSynonyms ? result.Configs : [])
        {
            setting.Synonyms = [new() { Name = setting.Name, Value = setting.Value, Source = setting.ConfigSource }];
        }

        call.Memory.ReserveResponse(result.Configs.Count);
        return result;
    }

    /// <summary>An empty name stands for the settings that all nodes share.</summary>
    private bool IsNode(string name) =>
        name.Length == 0 || cluster.Nodes.Any(each => each.NodeId.ToString(CultureInfo.InvariantCulture) == name);

    private IEnumerable<DescribeConfigsResourceResult> OfATopic(TopicConfig config) =>
        from setting in TopicSetting.All
        let found = _edit.Read(setting, config)
        select Make(setting.Name, found.Value, setting.Type, found.IsSet ? SetForTopic : ByDefault, isReadOnly: false);

    private IEnumerable<DescribeConfigsResourceResult> OfANode()
    {
        string members = loop.Status.Membership.Members.Count.ToString(CultureInfo.InvariantCulture);
        TopicOptions made = liveSettings.Topics;
        LimitOptions limits = clusterConfig.Limits;
        (string Name, string Value, SettingType Type)[] all =
        [
            ("auto.create.topics.enable", made.AutoCreate ? "true" : "false", SettingType.Boolean),
            ("default.replication.factor", members, SettingType.Int),
            ("group.max.session.timeout.ms", limits.KafkaSessionTimeoutMsMax.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("group.min.session.timeout.ms", limits.KafkaSessionTimeoutMsMin.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("log.cleanup.policy", "delete", SettingType.List),
            ("log.retention.bytes", "-1", SettingType.Long),
            ("log.retention.ms", "-1", SettingType.Long),
            ("message.max.bytes", MessageBatchLimits.PayloadBytesMax.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            (TopicSetting.MinInSync, _edit.Majority.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("num.partitions", made.Partitions.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("offsets.topic.replication.factor", members, SettingType.Int),
            ("transaction.max.timeout.ms", limits.KafkaTransactionTimeoutMsMax.ToString(CultureInfo.InvariantCulture), SettingType.Int),
        ];
        return all.Select(each => Make(each.Name, each.Value, each.Type, SetInFile, isReadOnly: true));
    }

    private static DescribeConfigsResourceResult Make(string name, string value, SettingType type, sbyte source, bool isReadOnly) => new()
    {
        Name = name, Value = value, ConfigType = (sbyte)type, ConfigSource = source, ReadOnly = isReadOnly,
    };
}
