using System.Diagnostics;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the commands that the page gives do what its buttons do. Method: those for the console, run by a shell as they stand; what came
/// of them is asked of the cluster.
/// </summary>
public sealed class CommandTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    [BrowserFact]
    public async Task Commands_for_topics_groups_and_nodes_are_understood()
    {
        const string settings =
            "{ partitions: 2, retentionMs: 604800000, retentionBytes: 10485760, retentionMessages: 1000, messageBytesMax: 524288, acks: 'leader' }";
        await RunAsync(await CallAsync("topics/commands.js", $"m => m.makeCommands('commanded', {settings}).console"));
        TopicDescription made = await Cluster.Client.GetTopicAsync("commanded");
        Assert.Equal(
            (2, 604_800_000L, 10_485_760L, 1_000L, 524_288, "leader"),
            (made.Partitions.Count, made.RetentionMs, made.RetentionBytes, made.RetentionMessages, made.MessageBytesMax, made.Acks));

        await RunAsync(await CallAsync("topics/commands.js", "m => m.changeCommands('commanded', { retentionMs: 0, retentionBytes: 0, retentionMessages: 5 }).console"));
        TopicDescription changed = await Cluster.Client.GetTopicAsync("commanded");
        Assert.Equal((0L, 0L, 5L), (changed.RetentionMs, changed.RetentionBytes, changed.RetentionMessages));

        foreach (int partition in (int[])[0, 1])
        {
            await Cluster.Client.PublishAsync("commanded", [OutgoingMessage.Text("one"), OutgoingMessage.Text("two")], partition: partition);
        }

        await RunAsync(await CallAsync("groups/commands.js", "m => m.resetCommands('commanded', { topic: 'commanded', offset: 1 }).console"));
        GroupDescription group = await Cluster.Client.GetGroupAsync("commanded");
        Assert.Equal([1L, 1L], group.Partitions.Select(each => each.Offset));

        await Cluster.Client.CreateQueueAsync("commanded-jobs");
        await RunAsync(await CallAsync(
            "groups/commands.js", "m => Object.values(m.groupCommands('commanded-jobs', 'queue', true)).map(each => each.console).join(' && ') + ' --yes'"));
        Assert.DoesNotContain(await Cluster.Client.GetGroupsAsync(), each => each.Group == "commanded-jobs");
    }

    /// <summary>Runs a command line of the console that was built beside these tests.</summary>
    private async Task RunAsync(string command)
    {
        string folder = Environment.GetEnvironmentVariable("WIBER_CONSOLE") is { Length: > 0 } console
            ? Path.GetDirectoryName(console)!
            : AppContext.BaseDirectory.Replace("tests/Wiber.BrowserTests", "Wiber.Tui", StringComparison.Ordinal);
        var start = new ProcessStartInfo("bash", ["-c", command]) { RedirectStandardError = true };
        start.Environment["PATH"] = $"{folder}:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment[ClusterConfig.PathVariable] = Cluster.Config.FilePath;
        start.Environment["WIBER_TOKEN"] = Token;
        using Process shell = Process.Start(start)!;
        string errors = await shell.StandardError.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.True(shell.ExitCode == 0, $"{command}: {errors}");
    }
}
