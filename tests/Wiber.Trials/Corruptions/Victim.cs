using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>A node whose files a case can corrupt.</summary>
internal sealed class Victim(TestCluster cluster, string id)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    private static readonly string[] ReportWords =
        ["CORRUPT", "REPAIR ->", "corrupt", "missing", "rebuild", "restored the state store", "STOPS", "ENDS"];

    private readonly Corruptor _corruptor = new(cluster.Address(id).DataDirectory);
    private int _earlierLines;

    public string Id => id;

    public string Folder => cluster.Address(id).DataDirectory;

    public NodeProcess Process => cluster.Node(id);

    /// <summary>The state of the process when its file is corrupted.</summary>
    public Moment Moment { get; private set; }

    /// <summary>The corruption of the current case.</summary>
    public Corruption? Corruption { get; private set; }

    /// <summary>The log since the start of the current case.</summary>
    public IEnumerable<string> Log => cluster.LogLines(id, " ").Skip(_earlierLines);

    public int ReportCount => Log.Count(IsReport);

    public static bool IsReport(string line) => ReportWords.Any(word => line.Contains(word, StringComparison.Ordinal));

    public static Moment DrawMoment(Random random) => random.GetItems(Enum.GetValues<Moment>(), 1)[0];

    public void BeginCase(Moment moment)
    {
        (Moment, Corruption) = (moment, null);
        _earlierLines += Log.Count();
        _corruptor.BeginCase();
    }

    public Task ReachMomentAsync() =>
        Moment == Moment.Stopped ? Process.StopAsync() : Moment == Moment.Killed ? Process.KillAsync() : Task.CompletedTask;

    public void Corrupt(Random random, string? preferredKind = null) => Corruption = _corruptor.Corrupt(random, preferredKind);

    /// <summary>Gives the scrub the time for one pass over the file, unless startup has verified it or the node has deleted it.</summary>
    public async Task WaitForReportAsync()
    {
        int seconds = Corruption!.Kind switch
        {
            Corruptor.Spare or Corruptor.CommitMark => 0,
            _ when Moment == Moment.Running => 20,
            "vote" or "members" or Corruptor.ActiveSegment or Corruptor.LastWrite or Corruptor.Wal => 0,
            _ => 5,
        };
        var clock = Stopwatch.StartNew();
        while (ReportCount == 0 && clock.Elapsed.TotalSeconds < seconds
            && (Corruption.Damage == Damage.Deletion || File.Exists(Corruption.Path)))
        {
            await Task.Delay(PollInterval);
        }
    }
}

internal enum Moment
{
    Running,
    Stopped,
    Killed,
}
