using Wiber.Protocol.Messages;

namespace Wiber.Protocol.Api;

/// <summary>
/// The parts of errors and warnings that name commands. A node cannot know its caller's language, so it names those of the CLI
/// and the module, and the client replaces them for a .NET application.
/// </summary>
internal static class Remedies
{
    public const string SetPolicy = "give it one with wiber queue set or Set-WiberQueue";
    public const string ReplacePolicy = "change it with wiber queue set or Set-WiberQueue, or replace it with --force or -Force";
    public const string ChangeTimeLimit = "change it with Set-WiberQueue -TimeLimit or wiber queue set --time-limit";
    public const string ChooseExisting = "run them with --run-existing or -RunExisting, or skip them with --run-existing false or -RunExisting:$false";
    public const string ReplaceSchedule = "replace it with --force or -Force";
    public const string ReadLocally = ", or accept a possibly stale result with ";
    public const string LocalParameter = "consistency=local";

    /// <summary>Names the declaration of a queue. A name that would need quotes has a placeholder.</summary>
    public static string Declare(string queue, string topic)
    {
        string name = TopicName.TryValidate(queue, out _) ? queue : "QUEUE";
        return topic == queue
            ? $"declare it with wiber queue create {name} or New-WiberQueue {name}"
            : $"declare it with wiber queue create {name} --topic {topic} or New-WiberQueue {name} -Topic {topic}";
    }
}
