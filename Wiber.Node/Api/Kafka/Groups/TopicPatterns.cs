using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Resolves the regular expressions of KIP-848 subscriptions, and caches the matches until the topics or the rights change.
/// </summary>
internal sealed class TopicPatterns(MessageBroker broker)
{
    private readonly ConditionalWeakTable<KafkaProfile, Resolution> _cache = [];

    /// <summary>The named topics and the matching ones that the caller may read, in ordinal order.</summary>
    /// <exception cref="KafkaException">The expression is invalid, or matches too many topics.</exception>
    public IReadOnlyList<string> Resolve(KafkaProfile profile, Caller caller)
    {
        if (profile.Pattern.Length == 0)
        {
            return profile.TopicNames;
        }

        (int, int) version = broker.TopicNamesVersion;
        if (!_cache.TryGetValue(profile, out Resolution? cached) || cached.Version != version
            || !ReferenceEquals(cached.Grant, caller.Grant))
        {
            cached = new Resolution(version, caller.Grant, Match(profile, caller));
            _cache.AddOrUpdate(profile, cached);
        }

        return cached.Topics.Length <= KafkaProfile.TopicsMax
            ? cached.Topics
            : throw new KafkaException(
                KafkaError.InvalidRequest,
                $"the subscription has {cached.Topics.Length} topics; the limit is {KafkaProfile.TopicsMax}");
    }

    private string[] Match(KafkaProfile profile, Caller caller)
    {
        if (profile.Pattern.Contains("[[:", StringComparison.Ordinal))
        {
            throw new KafkaException(
                KafkaError.InvalidRegularExpression, "classes such as [[:digit:]] are not supported; use ranges such as [0-9]");
        }

        // Like Kafka's RE2, this engine takes linear time. The static method shares one automaton among the members of a group.
        string whole = $"^(?:{profile.Pattern})$";
        bool IsMatch(string topic) => Regex.IsMatch(topic, whole, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);

        try
        {
            // The wrapper could balance parentheses, and there may be no topic to match.
            _ = new Regex(profile.Pattern);
            _ = IsMatch("");
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            throw new KafkaException(
                KafkaError.InvalidRegularExpression,
                $"the regular expression \"{profile.Pattern}\" is invalid, or requires backtracking");
        }

        return
        [
            .. broker.ListTopicNames()
                .Where(topic => !Authorization.IsShared(topic) && caller.May(ClientAction.ReadTopic, topic) && IsMatch(topic))
                .Union(profile.TopicNames)
                .Order(StringComparer.Ordinal),
        ];
    }

    private sealed record Resolution((int, int) Version, object? Grant, string[] Topics);
}
