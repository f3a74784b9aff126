using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.Trials.KilledSamples;

/// <summary>Records a <see cref="KilledSample"/> with the node program of any release.</summary>
/// <remarks>
/// A node writes its state store every second and flushes it at every trim, so a kill alone leaves a short tail without trims. Each node is
/// therefore killed twice. The sample has its files of the first kill, and its log of the second: the folder of a node that
/// continued to append, but did not apply.
/// <code>
/// round   0       1       2       3
/// n1      state   state   state   tail, and one uncommitted entry
/// n2      state   state   tail    tail
/// n3      state   tail    tail
/// </code>
/// </remarks>
internal static class KilledSampleTrial
{
    /// <summary>Longer than the interval at which a node writes its state store.</summary>
    private static readonly TimeSpan CheckpointWait = TimeSpan.FromSeconds(1.5);

    public static async Task<int> RunAsync(string program, int clusterVersion, string sampleFolder)
    {
        var sample = new KilledSample(clusterVersion);
        using var cluster = new ReleaseCluster(program);
        string files = Path.Combine(cluster.Folder, "sample");
        var workload = new SampleWorkload(cluster, sample);
        await cluster.StartAsync(clusterVersion);
        await workload.PrepareAsync();

        await workload.RunRoundAsync(0);
        await workload.ArchiveAsync();
        await SaveStateAsync("n3");
        await workload.RunRoundAsync(1);
        await SaveStateAsync("n2");
        await workload.RunRoundAsync(2);
        await SaveStateAsync("n1");
        cluster.Kill("n3");
        await workload.RunRoundAsync(3);
        await workload.RequestReclaimAsync();
        cluster.Kill("n2");
        await workload.AppendUncommittedAsync();
        cluster.Kill("n1");

        foreach (string id in ReleaseCluster.NodeIds)
        {
            string folder = Path.Combine(files, id);
            SampleFiles.CopyLog(cluster.FolderOf(id), folder);
            sample.Tails[id] = SampleFiles.ReadTail(folder, SampleFiles.ReadAppliedIndex(folder));
        }

        // An offline backup changes the folder, so it is taken from a copy.
        string backup = Path.Combine(files, KilledSample.Backup);
        Directory.Delete(cluster.FolderOf("n2"), recursive: true);
        SampleFiles.CopyData(Path.Combine(files, "n2"), cluster.FolderOf("n2"));
        cluster.BackUp("n2", backup);
        BackupManifest manifest = await new BackupFile(backup).ReadManifestAsync();
        sample.Tails[KilledSample.Backup] = SampleFiles.ReadTail(Path.Combine(files, "n2"), (long)manifest.StateIndex, (long)manifest.LastIndex);

        sample.Save(files, sampleFolder);
        foreach ((string name, UnappliedTail tail) in sample.Tails)
        {
            Console.WriteLine($"{name}: applied {tail.AppliedIndex} of {tail.LastIndex}; {string.Join(' ', tail.Entries)}");
        }

        return 0;

        async Task SaveStateAsync(string id)
        {
            await Task.Delay(CheckpointWait);
            cluster.Kill(id);
            SampleFiles.CopyData(cluster.FolderOf(id), Path.Combine(files, id));
            await cluster.RestartAsync(id);
        }
    }
}
