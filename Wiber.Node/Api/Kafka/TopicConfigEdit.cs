using System.Globalization;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Model;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>An operation of IncrementalAlterConfigs, with its number in the protocol.</summary>
internal enum ConfigOperation : sbyte
{
    Set = 0,
    Delete = 1,
    Append = 2,
    Subtract = 3,
}

/// <summary>A change of one topic config. Setting null restores the default.</summary>
internal readonly record struct ConfigChange(string Name, string? Value, ConfigOperation Operation = ConfigOperation.Set);

/// <summary>Applies Kafka's topic configs to a <see cref="TopicConfig"/>, and reads them from it.</summary>
internal sealed class TopicConfigEdit(ReplicaLoop loop)
{
    /// <summary>The value of <c>min.insync.replicas</c> unless a lower one is set.</summary>
    public int Majority => (loop.Status.Membership.Members.Count / 2) + 1;

    /// <exception cref="KafkaException">A change is invalid.</exception>
    public TopicConfig Apply(TopicConfig config, IReadOnlyList<ConfigChange> changes)
    {
        if (changes.DistinctBy(change => change.Name).Count() < changes.Count)
        {
            throw new KafkaException(KafkaError.InvalidRequest, "the request specifies a config more than once");
        }

        // The compaction settings of a topic take effect when compaction is enabled, even if they were specified earlier.
        TopicSettings settings =
            TopicSetting.All.Where(each => each.Change is not null && config.Kafka.Find(each.Name) is not null)
            .Aggregate(new TopicSettings(), (known, each) => each.Change!(known, Read(each, config).Value));
        KafkaConfigs specified = config.Kafka;
        foreach (ConfigChange change in changes)
        {
            TopicSetting setting = TopicSetting.Find(change.Name);
            string? value = Resolve(setting, change, config) is { } text ? setting.Normalize(text) : null;
            RequireSupported(setting, value);
            settings = setting.Change?.Invoke(settings, value ?? setting.Default) ?? settings;
            specified = specified.With(setting.Name, value);
        }

        if (!specified.IsValid)
        {
            throw TopicSetting.Invalid(
                $"the configs of a topic are limited to {KafkaConfigs.CharsMax} ASCII characters in total");
        }

        try
        {
            return TopicConfigReader.Merge(config, settings) with { Kafka = specified };
        }
        catch (ProblemException exception)
        {
            throw TopicSetting.Invalid(exception.Message);
        }
    }

    /// <summary>Returns the value of a config, and whether it was set for the topic.</summary>
    public (string Value, bool IsSet) Read(TopicSetting setting, TopicConfig config)
    {
        // The specified text counts unless Wiber's own API has changed the setting since.
        if (config.Kafka.Find(setting.Name) is { } specified
            && (setting.Change is null
            || TopicConfigReader.Merge(config, setting.Change(new TopicSettings(), specified)) == config))
        {
            return (specified, true);
        }

        string otherwise =
            setting.Name == TopicSetting.MinInSync ? Majority.ToString(CultureInfo.InvariantCulture) : setting.Default;
        string value = setting.Read?.Invoke(config) ?? otherwise;
        return (value, value != otherwise);
    }

    private string? Resolve(TopicSetting setting, ConfigChange change, TopicConfig config)
    {
        if (change.Operation is ConfigOperation.Set or ConfigOperation.Delete)
        {
            return change.Operation == ConfigOperation.Set ? change.Value : null;
        }

        if (change.Operation is not (ConfigOperation.Append or ConfigOperation.Subtract) || setting.Type != SettingType.List)
        {
            throw TopicSetting.Invalid(
                $"the config {setting.Name} is not a list, and supports only the operations SET and DELETE");
        }

        string[] current = TopicSetting.Split(Read(setting, config).Value);
        string[] items = TopicSetting.Split(change.Value ?? "");
        return string.Join(',', change.Operation == ConfigOperation.Append ? current.Union(items) : current.Except(items));
    }

    private void RequireSupported(TopicSetting setting, string? value)
    {
        if (setting.Name == TopicSetting.MinInSync && value is not null
            && int.Parse(value, CultureInfo.InvariantCulture) > Majority)
        {
            throw TopicSetting.Invalid(
                $"{setting.Name} must be between 1 and {Majority}, not {value}: "
                + "Wiber commits a message when a majority of the nodes has it on disk");
        }
    }
}
