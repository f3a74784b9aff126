using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Node.Broker.Model;

/// <summary>The names of the topics that belong to a queue.</summary>
/// <param name="Jobs">The topic that the queue reads.</param>
internal readonly record struct QueueTopics(string Jobs)
{
    public string Dead => Jobs + DeadLetter.TopicSuffix;

    /// <summary>Receives the dead letters that the dead-letter topic rejects. It is created when it is first needed.</summary>
    public string Fallback => Jobs + ".fallback" + DeadLetter.TopicSuffix;

    public string Records => Jobs + JobOutput.TopicSuffix;
}
