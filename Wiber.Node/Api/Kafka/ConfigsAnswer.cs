using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Compaction;
using Wiber.Node.Broker.Topics;
using Result = Wiber.Node.Api.Kafka.Protocol.DescribeConfigsResponse.DescribeConfigsResult;
using Setting = Wiber.Node.Api.Kafka.Protocol.DescribeConfigsResponse.DescribeConfigsResourceResult;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Api.Kafka;

/// <summary>Shows and changes settings of topics, and shows those of nodes, under the names that they have in Kafka.</summary>
internal sealed class ConfigsAnswer(NodeContext node, KafkaCluster cluster, TopicChanges topics)
{
    private const sbyte OfTopic = 2;
    private const sbyte OfNode = 4;
    private const sbyte SetForTopic = 1;
    private const sbyte SetInFile = 4;
    private const sbyte ByDefault = 5;
    private const sbyte OperationSet = 0;
    private const sbyte OperationDelete = 1;
    private const string MinInSync = "min.insync.replicas";

    public ValueTask<DescribeConfigsResponse> DescribeAsync(DescribeConfigsRequest request, KafkaCall call) =>
        new(new DescribeConfigsResponse { Results = [.. request.Resources.Select(resource => Describe(resource, call))] });

    public async ValueTask<IncrementalAlterConfigsResponse> ChangeAsync(IncrementalAlterConfigsRequest request, KafkaCall call)
    {
        var responses = new List<IncrementalAlterConfigsResponse.AlterConfigsResourceResponse>();
        foreach (IncrementalAlterConfigsRequest.AlterConfigsResource resource in request.Resources)
        {
            (KafkaError error, string? text) = await ChangeAsync(
                resource.ResourceType,
                resource.ResourceName,
                new TopicSettings(),
                resource.Configs.Select(each => (each.Name, each.ConfigOperation switch
                {
                    OperationSet => each.Value,
                    OperationDelete => null,
                    _ => throw new KafkaException(
                        KafkaError.InvalidConfig,
                        $"the config {each.Name} supports only the SET and DELETE operations, not APPEND or SUBTRACT"),
                })),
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

    /// <summary>Replaces all settings: those that are not named return to their defaults, except the cleanup policy.</summary>
    public async ValueTask<AlterConfigsResponse> ReplaceAsync(AlterConfigsRequest request, KafkaCall call)
    {
        var responses = new List<AlterConfigsResponse.AlterConfigsResourceResponse>();
        TopicConfig otherwise = TopicConfig.Default;
        foreach (AlterConfigsRequest.AlterConfigsResource resource in request.Resources)
        {
            var settings = new TopicSettings
            {
                RetentionMs = otherwise.RetentionMs,
                RetentionBytes = otherwise.RetentionBytes,
                RetentionMessages = otherwise.RetentionMessages,
                MessageBytesMax = otherwise.MessageBytesMax,
                TombstoneRetentionMs = CompactionConfig.Default.TombstoneRetentionMs,
                CompactionLagMs = CompactionConfig.Default.LagMs,
            };
            (KafkaError error, string? text) = await ChangeAsync(
                resource.ResourceType,
                resource.ResourceName,
                settings,
                resource.Configs.Select(each => (each.Name, each.Value)),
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

    /// <summary>Takes over the settings that a client gives for a topic.</summary>
    /// <exception cref="KafkaException">One of them cannot be.</exception>
    public TopicSettings Read(TopicSettings settings, IEnumerable<(string Name, string? Value)> given)
    {
        foreach ((string name, string? value) in given)
        {
            if (name != MinInSync)
            {
                settings = TopicSetting.Merge(settings, name, value);
            }
            else if (value is not null && (!int.TryParse(value, CultureInfo.InvariantCulture, out int number) || number < 1 || number > Majority))
            {
                throw new KafkaException(
                    KafkaError.InvalidConfig,
                    $"{MinInSync} must be between 1 and {Majority}, not {value}: "
                    + "Wiber commits a message when a majority of the nodes has it on disk");
            }
        }

        // Also for a request that only validates.
        _ = CompactionSettings.Merge(TopicConfig.Default, settings);
        return settings;
    }

    private int Majority => (node.Loop.Status.Membership.Members.Count / 2) + 1;

    private async ValueTask<(KafkaError Error, string? Text)> ChangeAsync(
        sbyte type, string name, TopicSettings settings, IEnumerable<(string Name, string? Value)> given, bool isTrial, KafkaCall call)
    {
        try
        {
            if (type != OfTopic)
            {
                return (KafkaError.InvalidRequest, "only topic configs can be altered; broker settings are in cluster.toml");
            }

            call.Require(name);
            call.RequireFirstChange(name);
            settings = Read(settings, given);
            if (!isTrial)
            {
                await topics.AlterAsync(call.Access.Caller, name, settings, call.Ended);
            }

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

    private Result Describe(DescribeConfigsRequest.DescribeConfigsResource resource, KafkaCall call)
    {
        var result = new Result { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName };
        TopicDescription? topic = resource.ResourceType == OfTopic ? node.Broker.FindTopic(resource.ResourceName) : null;
        IEnumerable<Setting> settings = [];
        if (resource.ResourceType == OfTopic && !call.May(ClientAction.DescribeSettings, resource.ResourceName))
        {
            result.ErrorCode = (short)KafkaError.TopicAuthorizationFailed;
        }
        else if (topic is not null)
        {
            settings = OfATopic(topic.Config);
        }
        else if (resource.ResourceType == OfNode && IsNode(resource.ResourceName))
        {
            settings = OfANode();
        }
        else
        {
            result.ErrorCode = (short)(resource.ResourceType == OfTopic ? KafkaError.UnknownTopicOrPartition : KafkaError.InvalidRequest);
            result.ErrorMessage = call.ErrorMessage($"resource \"{resource.ResourceName}\" does not exist, or is not a topic or a broker");
        }

        result.Configs = [.. settings.Where(each => resource.ConfigurationKeys?.Contains(each.Name) ?? true)];
        call.Memory.ReserveResponse(result.Configs.Count);
        return result;
    }

    /// <summary>An empty name stands for the settings that all nodes share.</summary>
    private bool IsNode(string name) =>
        name.Length == 0 || cluster.Nodes.Any(each => each.NodeId.ToString(CultureInfo.InvariantCulture) == name);

    private IEnumerable<Setting> OfATopic(TopicConfig config) =>
        TopicSetting.All
            .Select(each => Make(
                each.Name,
                each.Read(config),
                each.Type,
                each.Read(config) == each.Read(TopicConfig.Default) ? ByDefault : SetForTopic,
                isReadOnly: each.IsReadOnly))
            .Append(Make(MinInSync, Majority.ToString(CultureInfo.InvariantCulture), SettingType.Int, ByDefault, isReadOnly: true));

    private IEnumerable<Setting> OfANode()
    {
        string members = node.Loop.Status.Membership.Members.Count.ToString(CultureInfo.InvariantCulture);
        TopicOptions made = node.Settings.Topics;
        (string Name, string Value, SettingType Type)[] all =
        [
            ("auto.create.topics.enable", made.AutoCreate ? "true" : "false", SettingType.Boolean),
            ("default.replication.factor", members, SettingType.Int),
            ("log.cleanup.policy", "delete", SettingType.List),
            ("log.retention.bytes", "-1", SettingType.Long),
            ("log.retention.ms", "-1", SettingType.Long),
            ("message.max.bytes", MessageBatchLimits.PayloadBytesMax.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            (MinInSync, Majority.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("num.partitions", made.Partitions.ToString(CultureInfo.InvariantCulture), SettingType.Int),
            ("offsets.topic.replication.factor", members, SettingType.Int),
        ];
        return all.Select(each => Make(each.Name, each.Value, each.Type, SetInFile, isReadOnly: true));
    }

    private static Setting Make(string name, string value, SettingType type, sbyte source, bool isReadOnly) => new()
    {
        Name = name, Value = value, ConfigType = (sbyte)type, ConfigSource = source, ReadOnly = isReadOnly,
    };
}
