using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api.Groups;

/// <summary>Describes what queues lose with a topic, for prompts, warnings and the node's log.</summary>
internal static class TopicLoss
{
    /// <summary>One clause for each of the queues that a topic belongs to.</summary>
    /// <param name="queues">The queues, each with the topic of its jobs.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="isDeleted">Whether the topic is deleted, instead of only its messages.</param>
    public static string[] Describe(IEnumerable<(string Queue, string Topic)> queues, string topic, bool isDeleted = true)
    {
        string remedy = isDeleted ? "; if auto_create is off, recreate the topic with wiber queue set or Set-WiberQueue" : "";
        return
        [
            .. from each in queues
               where topic.StartsWith(each.Topic, StringComparison.Ordinal)
               let loss = topic[each.Topic.Length..] switch
               {
                   "" when isDeleted => "ends with its topic: it loses its policy and its jobs, and its workers stop",
                   "" => "loses messages: their unfinished jobs expire, and their dead jobs keep only their letters",
                   DeadLetter.TopicSuffix => "loses dead letters, but keeps its dead jobs" + remedy,
                   ".fallback" + DeadLetter.TopicSuffix => "loses dead letters, but keeps its dead jobs",
                   JobOutput.TopicSuffix => "loses the records and output of its jobs" + remedy,
                   _ => null,
               }
               where loss is not null
               orderby each.Queue
               select $"queue \"{TerminalText.Escape(each.Queue)}\" {loss}",
        ];
    }
}
