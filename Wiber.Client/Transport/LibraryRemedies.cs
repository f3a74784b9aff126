using System.Text.RegularExpressions;
using static Wiber.Protocol.Api.Remedies;

namespace Wiber.Client.Transport;

/// <summary>Replaces the commands in a node's <see cref="Remedies"/> with the members of this library.</summary>
internal static partial class LibraryRemedies
{
    private static readonly (string Shell, string Library)[] Replacements =
    [
        (SetPolicy, "give it one with AlterQueueAsync, or with AddQueue in a host"),
        (ReplacePolicy, "change it with AlterQueueAsync, or declare it with AddQueue in a host"),
        (ChangeTimeLimit, "change the queue's QueuePolicy.TimeLimitMs"),
        (ChooseExisting, "call CreateQueueAsync with runExisting, which specifies whether they run"),
        (ReplaceSchedule, "replace it with ScheduleOptions.Replace, or declare it with AddSchedule in a host"),
    ];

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
