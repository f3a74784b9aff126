using System.Net;
using Wiber.Client.Api;
using Wiber.Protocol.Api;
using Wiber.Testing.Endurance;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>Applies one event to a healthy cluster, and ends it. Each throws if it cannot confirm its effect.</summary>
internal sealed class Events(Hosts hosts, EnduranceCluster cluster, ClientFleet clients, Recorder recorder, Random random)
{
    private readonly FaultLog _faults = new(hosts, cluster, recorder);
    private int _count;

    private NodeNetwork Network => hosts.Network;

    /// <summary>Replaces the nodes' program with this build, one by one.</summary>
    public async Task UpgradeAsync()
    {
        long from = Recorder.Now;
        foreach (Member member in cluster.Members)
        {
            await _faults.DisturbAsync([member], () => member.Process.RestartAsync());
            await clients.WaitUntilResumedAsync();
        }

        await cluster.WaitForVersionAsync();
        recorder.WriteSince(from, Observed.Disturbed, Observation.Any, "Version");
    }

    public async Task RunAsync(EventKind kind)
    {
        _count++;

        // The first node is never the victim, so that its process lives long enough to show a leak.
        Member victim = cluster.Members[random.Next(1, cluster.Members.Count)];
        Member leader = await cluster.WaitUntilHealthyAsync();
        if (random.Next(2) == 0 || kind == EventKind.KillLeader)
        {
            leader = await MoveLeaderAsync(leader, victim);
        }

        Member follower = cluster.Members.Last(member => member != leader);
        string[] followers = [.. cluster.Members.Except([leader]).Select(member => member.Host)];
        var disks = new DiskEvents(hosts, cluster, clients, recorder, _faults);
        await (kind switch
        {
            EventKind.KillLeader => _faults.DisturbAsync([victim], () => KillAsync(victim)),
            EventKind.KillAll => _faults.DisturbAsync(cluster.Members, KillAllAsync),
            EventKind.PauseLeader => _faults.DisturbAsync([leader], () => PauseAsync(leader)),
            EventKind.IsolateLeader => CutAsync(leader, from: followers, to: followers),
            EventKind.LeaderCannotSend => CutAsync(leader, from: [], to: [.. followers, NodeNetwork.ClientHost]),
            EventKind.LeaderCannotReceive => CutAsync(leader, from: followers, to: []),
            EventKind.NewAddress => _faults.DisturbAsync([victim], () => MoveAsync(victim)),
            EventKind.LostDisk => DamageAsync(victim, disks.LoseAsync),
            EventKind.CorruptBlock => DamageAsync(victim, disks.CorruptArchiveAsync),
            EventKind.CorruptState => DamageAsync(victim, disks.CorruptStateAsync),
            EventKind.CorruptLog => DamageAsync(victim, disks.CorruptLogAsync),
            EventKind.OlderCopy => DamageAsync(follower, member => disks.RevertAsync(member, leader)),
            EventKind.LeaderDiskHangs => _faults.DisturbAsync([leader], () => disks.HangAsync(leader)),
            EventKind.FollowerDiskHangs => _faults.DisturbAsync([follower], () => disks.HangAsync(follower)),
            EventKind.FollowerDiskSlow => _faults.DisturbAsync([follower], () => disks.SlowAsync(follower), "Disk"),
            EventKind.FullDisk => _faults.DisturbAsync([victim], () => disks.FillAsync(victim), "Reserve"),
            EventKind.AllDisksFull => _faults.DisturbAsync(cluster.Members, () => disks.FillAsync(cluster.Members), "Reserve"),
            EventKind.Revocation => RevokeAsync(),
            EventKind.ReplaceMember => _faults.DisturbAsync([victim], () => cluster.ReplaceAsync(victim), "Member"),
            EventKind.RestoreElsewhere => RestoreAsync(),
            _ => KillClientsAsync(),
        });
    }

    private async Task KillAsync(Member member)
    {
        await member.Process.KillAsync();
        await _faults.HoldAsync(Symptom.Down, member);
        await member.Process.StartAsync();
    }

    private async Task<Member> MoveLeaderAsync(Member leader, Member next)
    {
        await hosts.WaitAsync(async () =>
        {
            using HttpResponseMessage response = await cluster.Http.PostAsJsonAsync(
                new Uri(leader.Url, "/v1/leader"), new LeaderMove { Node = next.Id }, WiberJsonContext.Default.LeaderMove);
            leader = await cluster.WaitUntilHealthyAsync();
            return leader == next ? null : $"{next.Id} is not the leader: {await response.Content.ReadAsStringAsync()}";
        });
        return leader;
    }

    private async Task KillAllAsync()
    {
        long from = Recorder.Now;
        await Task.WhenAll(cluster.Members.Select(member => member.Process.KillAsync()));
        await _faults.HoldAsync(TimeSpan.FromSeconds(2), Symptom.Down, cluster.Members);
        await Task.WhenAll(cluster.Members.Select(member => member.Process.StartAsync()));
        recorder.WriteOutage(from);
    }

    private async Task PauseAsync(Member member)
    {
        await member.Process.SuspendAsync();
        await _faults.HoldAsync(Symptom.Down, member);
        await member.Process.ResumeAsync();
    }

    private Task CutAsync(Member member, string[] from, string[] to) => _faults.DisturbAsync([member], async () =>
    {
        Array.ForEach(from, host => Network.CutOneWay(host, member.Host));
        Array.ForEach(to, host => Network.CutOneWay(member.Host, host));
        await _faults.HoldAsync(Symptom.Disconnected, member);
        Network.Heal();
    });

    /// <summary>The address changes before the kill, so no peer or client learns that its connections are dead.</summary>
    private async Task MoveAsync(Member member)
    {
        Network.Move(member.Host);
        await member.Process.KillAsync();
        await _faults.RepairAsync(member, () => null);
    }

    /// <summary>Runs an event that destroys data of a node, and records what the node has after its repair.</summary>
    private async Task DamageAsync(Member member, Func<Member, Task> damage)
    {
        await _faults.DisturbAsync([member], () => damage(member));
        long now = Recorder.Now;
        await cluster.WaitUntilHealthyAsync();
        await cluster.ScanAsync($"{member.Id}-after-event-{_count}", member.Url, now);
    }

    private async Task RevokeAsync()
    {
        string name = $"guest{_count}";
        using HttpClient guest = cluster.CreateHttpClient(
            await cluster.AdminAsync("token", "create", name, "--role", "read", "--topic", "shop.*"));
        await RequireAsync(GrowthChecker.KeptTopic, HttpStatusCode.OK);
        await RequireAsync("ledger", HttpStatusCode.Forbidden);
        Task[] streams = await Task.WhenAll(cluster.Members.Select(OpenStreamAsync));
        await cluster.AdminAsync("token", "revoke", name);
        await hosts.WaitAsync(() => streams.All(stream => stream.IsCompleted), $"a stream of {name} is open after its revocation");
        await RequireAsync(GrowthChecker.KeptTopic, HttpStatusCode.Unauthorized);

        // Returns a task that completes when the node ends the stream.
        async Task<Task> OpenStreamAsync(Member member) =>
            DrainAsync(await guest.GetStreamAsync(new Uri(member.Url, $"/v1/topics/{GrowthChecker.KeptTopic}/stream")));

        static async Task DrainAsync(Stream stream)
        {
            await using (stream)
            {
                await stream.CopyToAsync(Stream.Null).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        async Task RequireAsync(string topic, HttpStatusCode expected)
        {
            foreach (Member member in cluster.Members)
            {
                using HttpResponseMessage response =
                    await guest.GetAsync(new Uri(member.Url, $"/v1/topics/{topic}/messages?limit=1&consistency=local"));
                if (response.StatusCode != expected)
                {
                    throw new InvalidOperationException(
                        $"{member.Id} returned {response.StatusCode} to {name} for {topic}, not {expected}");
                }
            }
        }
    }

    private async Task RestoreAsync()
    {
        string backup = hosts.PathOf($"{EnduranceCluster.Admin}/last.wiberbackup");
        long now = Recorder.Now;
        await cluster.AdminAsync("backup", backup);
        await using var restored = new SideCluster(hosts, "restored", port: 9201);
        await restored.RestoreAsync(backup);
        await restored.StartAsync();
        await cluster.ScanAsync($"backup-of-event-{_count}", restored.Process.Node.ClientUri, now);
        File.Delete(backup);
    }

    /// <summary>One of the two workers always survives, so their queue must not pause.</summary>
    private Task KillClientsAsync() => Task.WhenAll(
        clients.RestartAsync(random.Next(2) == 0 ? ClientFleet.Worker : ClientFleet.PowerShell),
        clients.RestartAsync(ClientFleet.Mirror));
}
