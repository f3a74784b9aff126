using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Wiber.Node.Broker;

namespace Wiber.UnitTests.Broker;

/// <summary>A node proposes nothing below <see cref="ClusterVersion.Baseline"/>, so requests and background jobs need no such checks.</summary>
public sealed partial class OldVersionTests
{
    private static readonly string[] Allowed =
    [
        // The table of features, the range of versions, and the version of a restored cluster before its history begins.
        "Broker/ClusterFeature.cs", "Broker/Commands/RaiseVersion.cs", "Broker/StateMachine/MessageBroker.cs",

        // Applying entries, and the formats of the state store.
        "Broker/Groups/", "Broker/Jobs/", "Broker/Model/ClusterHistory.cs", "Broker/Schedules/ScheduledRun.cs", "Broker/StateStore/",
        "Broker/Topics/", "Broker/StateMachine/AppliedState.cs", "Broker/StateMachine/BatchApplier", "Broker/StateMachine/CommandApplier.cs",
        "Broker/StateMachine/CompactionApplier.cs", "Broker/StateMachine/TopicApplier.cs", "Broker/StateMachine/TransactionApplier.cs",
        "Broker/StateMachine/TrimApplier.cs",

        // Data from before the archive, histories or replicated tokens, in a folder, a backup or a salvage.
        "Broker/StateMachine/MessageBroker.Archiving.cs", "Broker/StateMachine/MessageBroker.History.cs", "Background/Salvaging/Salvage.cs",
        "Host/RestoredTokens.cs",
    ];

    [Fact]
    public void Only_the_code_that_applies_and_migrates_names_an_old_version()
    {
        string[] users = [.. ListUses().Where(use => FindVersion(use.Type, use.Name) < ClusterVersion.Baseline).Select(use => use.File).Distinct()];

        Assert.Empty(users.Where(file => !Allowed.Any(prefix => file.StartsWith(prefix, StringComparison.Ordinal))).ToArray());
        Assert.All(Allowed, prefix => Assert.Contains(users, file => file.StartsWith(prefix, StringComparison.Ordinal)));
    }

    [Fact]
    public void Every_feature_is_checked() => Assert.Empty(typeof(ClusterFeature).GetProperties()
        .Where(property => property.PropertyType == typeof(ClusterFeature))
        .Select(property => property.Name)
        .Except(ListUses().Where(use => use.Type == nameof(ClusterFeature)).Select(use => use.Name)));

    private static int FindVersion(string type, string name) => type == nameof(ClusterFeature)
        ? ((ClusterFeature)typeof(ClusterFeature).GetProperty(name)!.GetValue(null)!).Since
        : (int)typeof(ClusterVersion).GetField(name)!.GetRawConstantValue()!;

    /// <summary>Reads the sources, because a constant leaves no reference in the assembly.</summary>
    private static IEnumerable<(string File, string Type, string Name)> ListUses([CallerFilePath] string source = "")
    {
        string root = Path.GetFullPath("../../../Wiber.Node", Path.GetDirectoryName(source)!);
        return
            from path in Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            from line in File.ReadLines(path)
            where !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
            from use in UsePattern().Matches(line)
            select (Path.GetRelativePath(root, path).Replace('\\', '/'), use.Groups[1].Value, use.Groups[2].Value);
    }

    [GeneratedRegex(@"\b(ClusterFeature|ClusterVersion)\.(\w+)")]
    private static partial Regex UsePattern();
}
