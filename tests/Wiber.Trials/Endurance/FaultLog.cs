using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>Times the injected faults, and records them for the <see cref="DoctorChecker"/>.</summary>
internal sealed class FaultLog(Hosts hosts, EnduranceCluster cluster, Recorder recorder)
{
    /// <summary>The checks of doctor that may warn about any node that has failed or is recovering.</summary>
    private const string NodeChecks = "Leader Margin Node Lag Clock Archive";

    /// <summary>Longer than a client may pause, so a client that only waits for the fault to end fails the check.</summary>
    private static readonly TimeSpan Hold = TimeSpan.FromMilliseconds(PauseChecker.LimitMs + 1_500);

    /// <summary>Runs an event and waits for the recovery. Doctor may warn about these members meanwhile, and about new ones.</summary>
    public async Task DisturbAsync(IReadOnlyList<Member> members, Func<Task> run, string otherCheck = "")
    {
        long from = Recorder.Now;
        IReadOnlyList<Member> before = cluster.Members;
        try
        {
            await run();
            await cluster.WaitUntilHealthyAsync();
        }
        finally
        {
            foreach (Member member in members.Concat(cluster.Members.Except(before)))
            {
                recorder.WriteSince(from, Observed.Disturbed, member.Id, $"{NodeChecks} {otherCheck}");
            }
        }
    }

    /// <summary>Keeps a fault for longer than a client may pause.</summary>
    public Task HoldAsync(Symptom symptom, params IReadOnlyList<Member> members) => HoldAsync(Hold, symptom, members);

    /// <summary>Keeps a fault for a time, and then until doctor has reported it or has clearly missed it.</summary>
    public async Task HoldAsync(TimeSpan time, Symptom symptom, params IReadOnlyList<Member> members)
    {
        long from = Recorder.Now;
        await hosts.DelayAsync(time);
        await WaitForDoctorAsync(from, symptom, members);
        foreach (Member member in members)
        {
            recorder.WriteSince(from, Observed.Fault, member.Id, $"{symptom}");
        }
    }

    /// <summary>Starts a node that has lost its data or address, and waits until it has repaired itself.</summary>
    /// <param name="member">The node.</param>
    /// <param name="findObstacle">Returns null once there is evidence of the expected repair.</param>
    public async Task RepairAsync(Member member, Func<string?> findObstacle)
    {
        long from = Recorder.Now;
        await member.Process.StartAsync();
        await hosts.WaitAsync(() => Task.FromResult(findObstacle()));
        await cluster.WaitUntilHealthyAsync();
        recorder.WriteSince(from, Observed.Fault, member.Id, $"{Symptom.Repair}");
    }

    /// <summary>Starts a node that has lost acknowledged entries. Doctor must claim no margin until the leader has promoted it.</summary>
    public async Task RejoinAsync(Member member)
    {
        long from = Recorder.Now;
        await WaitForDoctorAsync(from, Symptom.Down, [member]);
        long started = Recorder.Now;
        await RepairAsync(member, () => null);
        long until = Math.Max(started, cluster.LastSawJoinerMs);
        recorder.Write(new Observation(from, Observed.Fault, member.Id, Number: until, Text: $"{Symptom.Rejoining}"));
    }

    private Task WaitForDoctorAsync(long from, Symptom symptom, IReadOnlyList<Member> members) => hosts.WaitAsync(
        () => Recorder.Now - from > 2 * DoctorChecker.LimitMs
            || members.All(member => ReadDiagnoses(from).Any(run => run.Reports(member.Id, symptom))),
        "doctor has not reported the fault");

    private IEnumerable<Diagnosis> ReadDiagnoses(long from) =>
        Observation.Load(Recorder.FolderIn(hosts.Folder), Diagnosis.Client).Where(each => each.Number >= from).Select(Diagnosis.Of);
}
