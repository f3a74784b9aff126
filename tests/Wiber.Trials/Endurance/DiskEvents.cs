using Wiber.Protocol.Processes;
using Wiber.Testing;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>The events in which a node's disk is full, hangs, or returns wrong data.</summary>
internal sealed class DiskEvents(Hosts hosts, EnduranceCluster cluster, ClientFleet clients, Recorder recorder, FaultLog faults)
{
    /// <summary>A node's reserve, rounded down.</summary>
    private const long ReserveBytes = 12 << 20;

    private const long PartOfReserveBytes = ReserveBytes / 3;

    public async Task LoseAsync(Member member)
    {
        await member.WipeAsync();
        await faults.RejoinAsync(member);
    }

    /// <summary>Flips a bit in the first block of the largest archive file, which the node must replace.</summary>
    public async Task CorruptArchiveAsync(Member member)
    {
        await cluster.AdminAsync("reclaim");
        await member.Process.KillAsync();
        string file = new DirectoryInfo(Path.Combine(member.DataDirectory, "archive")).GetFiles("*.archive")
            .MaxBy(each => each.Length)!.FullName;
        ResetRepairCount(member);
        FlipBit(file, 10);
        await faults.RepairAsync(member, () => File.Exists(file) ? $"{member.Id} has not replaced the corrupt file {file}" : null);
    }

    /// <summary>The node stops gracefully, so that its write-ahead log has no newer version of the corrupt page.</summary>
    public async Task CorruptStateAsync(Member member)
    {
        string file = Path.Combine(member.DataDirectory, "broker.db"), aside = $"{file}.unusable";
        await member.Process.StopAsync();
        ResetRepairCount(member);
        FlipBit(file, 2_000);
        await faults.RepairAsync(member, () => File.Exists(aside) ? null : $"{member.Id} has not set {file} aside");
        File.Delete(aside);
    }

    /// <summary>Flips a bit in a log record. The node cannot reach its peers at first, so it must wait and report why.</summary>
    public async Task CorruptLogAsync(Member member)
    {
        const int FirstRecordVersion = 68;
        string repairs = Path.Combine(member.DataDirectory, "corrupt", "repairs");
        await member.Process.KillAsync();
        ResetRepairCount(member);
        string segment = Directory.GetFiles(Path.Combine(member.DataDirectory, "log"), "*.log")
            .OrderDescending(StringComparer.Ordinal)
            .First(path => File.ReadAllBytes(path).ElementAtOrDefault(FirstRecordVersion) != 0);
        FlipBit(segment, FirstRecordVersion);
        foreach (Member other in cluster.Members.Except([member]))
        {
            hosts.Network.CutOneWay(member.Host, other.Host);
        }

        Task repair = faults.RepairAsync(member, () => File.Exists(repairs) ? null : $"{member.Id} has not repaired its log");
        await faults.HoldAsync(TimeSpan.Zero, Symptom.Corrupt, member);
        hosts.Network.Heal();
        await repair;
    }

    /// <summary>Takes a snapshot of a running follower's folder, as of a VM, and reverts to it after more acknowledgements.</summary>
    public async Task RevertAsync(Member member, Member leader)
    {
        string copy = member.PathOf("older-copy");
        string? before = FindLastChange();
        await member.Process.SuspendAsync();
        SystemCommand.Run("cp", "-a", member.DataDirectory, copy);
        await member.Process.ResumeAsync();
        await hosts.DelayAsync(TimeSpan.FromSeconds(0.5));
        await clients.WaitUntilResumedAsync();
        await cluster.WaitUntilHealthyAsync();
        await member.WipeAsync();
        File.Delete(NodeFiles.ConsoleLog(copy));
        SystemCommand.Run("mv", copy, member.DataDirectory);
        await faults.RejoinAsync(member);
        await hosts.WaitAsync(() => FindLastChange() != before, $"{leader.Id} has not noticed the revert of {member.Id}");

        // After an election, the node catches up like any lagging follower.
        string? FindLastChange() => File.ReadLines(NodeFiles.ConsoleLog(leader.DataDirectory)).LastOrDefault(line =>
            line.Contains("REVERTED", StringComparison.Ordinal) || line.Contains("FOLLOWER", StringComparison.Ordinal));
    }

    public Task HangAsync(Member member) => DelayWritesAsync(member, "1h", () => faults.HoldAsync(Symptom.DiskStalled, member));

    public Task SlowAsync(Member member) => DelayWritesAsync(member, "150ms", () => faults.HoldAsync(TimeSpan.Zero, Symptom.DiskSlow, member));

    /// <summary>A single node keeps a part of the space that it frees, and producers get no excuse for a pause.</summary>
    public async Task FillAsync(params IReadOnlyList<Member> members)
    {
        long from = Recorder.Now;
        await FillAllAsync(above: 0);
        Task hold = faults.HoldAsync(Symptom.DiskFull, members);
        for (; !hold.IsCompleted; await Task.Delay(50))
        {
            await FillAllAsync(above: members.Count > 1 ? 0 : PartOfReserveBytes);
        }

        await hold;
        foreach (Member member in members)
        {
            member.FreeDisk();
        }

        if (members.Count > 1)
        {
            recorder.WriteOutage(from);
        }

        Task FillAllAsync(long above) => Task.WhenAll(members.Select(member => Task.Run(() => Fill(member, above))));
    }

    private void Fill(Member member, long above)
    {
        long free = member.FreeBytes;
        if (free > ReserveBytes)
        {
            recorder.Write(new Observation(Recorder.Now, Observed.HadSpace, member.Id));
        }

        if (free > above)
        {
            member.FillDisk();
        }
    }

    /// <summary>A long run would otherwise end with disks that count as unreliable.</summary>
    private static void ResetRepairCount(Member member)
    {
        if (new FileInfo(Path.Combine(member.DataDirectory, "corrupt", "repairs")) is { Exists: true } count)
        {
            count.Delete();
        }
    }

    private static void FlipBit(string file, int position)
    {
        byte[] content = File.ReadAllBytes(file);
        content[position] ^= 1;
        File.WriteAllBytes(file, content);
    }

    private async Task DelayWritesAsync(Member member, string delay, Func<Task> meanwhile)
    {
        await hosts.RunCliAsync(member.Host, EnduranceCluster.Admin, null, ["slow", member.Id, "--disk-delay", delay]);
        await meanwhile();
        await hosts.RunCliAsync(member.Host, EnduranceCluster.Admin, null, ["heal", member.Id]);
    }
}
