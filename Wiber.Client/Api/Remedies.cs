using System.Text.RegularExpressions;
using Wiber.Client.Messages;

namespace Wiber.Client.Api;

/// <summary>
/// The parts of errors and warnings that name commands. A node cannot know its caller's language, so it names those of the CLI
/// and the module, and the client replaces them for a .NET application.
/// </summary>
internal static partial class Remedies
{
    public const string SetPolicy = "give it one with wiber queue set or Set-WiberQueue";
    public const string ReplacePolicy = "change it with wiber queue set or Set-WiberQueue, or replace it with --force or -Force";
    public const string ChangeTimeLimit = "change it with Set-WiberQueue -TimeLimit or wiber queue set --time-limit";
    public const string ChooseExisting = "run them with --run-existing or -RunExisting, or skip them with --run-existing false or -RunExisting:$false";
    public const string ReplaceSchedule = "replace it with --force or -Force";
    public const string ReadLocally = ", or accept a possibly stale result with ";
    public const string LocalParameter = "consistency=local";

    private static readonly (string Shell, string Library)[] Replacements =
    [
        (SetPolicy, "give it one with AlterQueueAsync, or with AddQueue in a host"),
        (ReplacePolicy, "change it with AlterQueueAsync, or declare it with AddQueue in a host"),
        (ChangeTimeLimit, "change the queue's QueuePolicy.TimeLimitMs"),
        (ChooseExisting, "call CreateQueueAsync with runExisting, which specifies whether they run"),
        (ReplaceSchedule, "replace it with ScheduleOptions.Replace, or declare it with AddSchedule in a host"),
    ];

    /// <summary>Names the declaration of a queue. A name that would need quotes has a placeholder.</summary>
    public static string Declare(string queue, string topic)
    {
        string name = TopicName.TryValidate(queue, out _) ? queue : "QUEUE";
        return topic == queue
            ? $"declare it with wiber queue create {name} or New-WiberQueue {name}"
            : $"declare it with wiber queue create {name} --topic {topic} or New-WiberQueue {name} -Topic {topic}";
    }

    /// <summary>Returns a text with the remedies of the front end that a client belongs to.</summary>
    public static string For(WiberClientOptions client, string text) => client.UsesShellRemedies
        ? text
        : TopicCommand().Replace(
            Replacements.Aggregate(
                ResumeCommand().Replace(DeclareCommand().Replace(text, DeclareInLibrary), "until you call ResumeGroupAsync"),
                (result, each) => result.Replace(each.Shell, each.Library, StringComparison.Ordinal)),
            command => $" with {(command.Groups[1].Value == "create" ? "Create" : "Alter")}TopicAsync"
                + (command.Groups[2].Success ? " and TopicSettings.CleanupPolicy" : ""));

    /// <summary>Names the caller's option for a local read, or none if its command has no such option.</summary>
    public static string ForRead(WiberClientOptions client, string text) => text.Replace(
        ReadLocally + LocalParameter, client.LocalReadOption is { } option ? ReadLocally + option : "", StringComparison.Ordinal);

    private static string DeclareInLibrary(Match command) => "declare it with CreateQueueAsync, or with AddQueue in a host"
        + (command.Groups[1].Success ? $", and set QueuePolicy.Topic to \"{command.Groups[1].Value}\"" : "");

    [GeneratedRegex(@"declare it with wiber queue create .+? or New-WiberQueue [\w.-]+(?: -Topic ([\w.-]+))?")]
    private static partial Regex DeclareCommand();

    [GeneratedRegex(@" with: wiber topics (create|alter) \S+( --compact)?")]
    private static partial Regex TopicCommand();

    [GeneratedRegex(@"until you run wiber \w+ resume \S+ \(\S+ in PowerShell\)")]
    private static partial Regex ResumeCommand();
}
