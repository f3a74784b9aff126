using System.Text.RegularExpressions;

namespace Wiber.Client.Api;

/// <summary>
/// The parts of errors and warnings that name commands. A node cannot know its caller's language, so it names those of the CLI
/// and the module, and the client replaces them for a .NET application.
/// </summary>
internal static partial class Remedies
{
    public const string DeclareQueue = "declare it with wiber queue create or New-WiberQueue";
    public const string SetPolicy = "give it one with wiber queue set or Set-WiberQueue";
    public const string ReplacePolicy = "change it with wiber queue set or Set-WiberQueue, or replace it with --force or -Force";
    public const string ChangeTimeLimit = "change it with Set-WiberQueue -TimeLimit or wiber queue set --time-limit";
    public const string DeleteMistyped = "if the name is wrong, delete it with wiber queue delete or Remove-WiberQueue";
    public const string JoinDeclared = "name only the queue, as in wiber queue run QUEUE or Register-WiberHandler QUEUE";
    public const string ChooseExisting = "run them with --run-existing or -RunExisting, or skip them with --run-existing false or -RunExisting:$false";
    public const string ReplaceSchedule = "replace it with --force or -Force";
    public const string ReadLocally = ", or accept a possibly stale result with ";
    public const string LocalParameter = "consistency=local";

    private static readonly (string Shell, string Library)[] Replacements =
    [
        (DeclareQueue, "declare it with CreateQueueAsync, or with AddQueue in a host"),
        (SetPolicy, "give it one with AlterQueueAsync, or with AddQueue in a host"),
        (ReplacePolicy, "change it with AlterQueueAsync, or declare it with AddQueue in a host"),
        (ChangeTimeLimit, "change the queue's QueuePolicy.TimeLimitMs"),
        (DeleteMistyped, "if the name is wrong, delete it with DeleteGroupAsync"),
        (JoinDeclared, "join it with JoinQueueAsync, or with AddWiberWorker in a host"),
        (ChooseExisting, "call CreateQueueAsync with runExisting, which specifies whether they run"),
        (ReplaceSchedule, "replace it with ScheduleOptions.Replace, or declare it with AddSchedule in a host"),
    ];

    /// <summary>Returns a text with the remedies of the front end that a client belongs to.</summary>
    public static string For(WiberClientOptions client, string text) => client.UsesShellRemedies
        ? text
        : TopicCommand().Replace(
            Replacements.Aggregate(
                ResumeCommand().Replace(text, "until you call ResumeGroupAsync"),
                (result, each) => result.Replace(each.Shell, each.Library, StringComparison.Ordinal)),
            command => $" with {(command.Groups[1].Value == "create" ? "Create" : "Alter")}TopicAsync"
                + (command.Groups[2].Success ? " and TopicSettings.CleanupPolicy" : ""));

    /// <summary>Names the caller's option for a local read, or none if its command has no such option.</summary>
    public static string ForRead(WiberClientOptions client, string text) => text.Replace(
        ReadLocally + LocalParameter, client.LocalReadOption is { } option ? ReadLocally + option : "", StringComparison.Ordinal);

    [GeneratedRegex(@" with: wiber topics (create|alter) \S+( --compact)?")]
    private static partial Regex TopicCommand();

    [GeneratedRegex(@"until you run wiber \w+ resume \S+ \(\S+ in PowerShell\)")]
    private static partial Regex ResumeCommand();
}
