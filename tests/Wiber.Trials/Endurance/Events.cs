using System.Net;
using System.Net.Http.Json;
using Wiber.Client.Api;
using Wiber.Testing.Endurance;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>Applies one event to a healthy cluster, and ends it. Each throws if it cannot confirm its effect.</summary>
internal sealed class Events(Hosts hosts, EnduranceCluster cluster, ClientFleet clients, Recorder recorder, Random random)
{
    /// <summary>Longer than a client may pause, so a client that only waits for the fault to end fails the check.</summary>
    private static readonly TimeSpan Hold = TimeSpan.FromMilliseconds(PauseChecker.LimitMs + 1_500);

    private int _count;

    private NodeNetwork Network => hosts.Network;

    /// <summary>Replaces the nodes' program with this build, one by one.</summary>
    public async Task UpgradeAsync()
    {
        foreach (Member member in cluster.Members)
        {
            await member.Process.StopAsync();
            await member.Process.StartAsync();
            await cluster.WaitUntilHealthyAsync();
            await clients.WaitForProducersAsync();
        }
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

        string[] followers = [.. cluster.Members.Except([leader]).Select(member => member.Host)];
        await (kind switch
        {
            EventKind.KillLeader => KillAsync(victim, () => hosts.DelayAsync(Hold)),
            EventKind.KillAll => KillAllAsync(),
            EventKind.PauseLeader => PauseAsync(leader),
            EventKind.IsolateLeader => CutAsync(leader, from: followers, to: followers),
            EventKind.LeaderCannotSend => CutAsync(leader, from: [], to: [.. followers, NodeNetwork.ClientHost]),
            EventKind.LeaderCannotReceive => CutAsync(leader, from: followers, to: []),
            EventKind.NewAddress => MoveAsync(victim),
            EventKind.LostDisk => LoseDiskAsync(victim),
            EventKind.CorruptBlock => CorruptAsync(victim),
            EventKind.FullDisk => FillAsync([victim]),
            EventKind.AllDisksFull => FillAsync(cluster.Members),
            EventKind.Revocation => RevokeAsync(),
            EventKind.ReplaceMember => cluster.ReplaceAsync(victim),
            EventKind.RestoreElsewhere => RestoreAsync(),
            _ => KillClientsAsync(),
        });
    }

    private static async Task KillAsync(Member member, Func<Task> whileDown)
    {
        await member.Process.KillAsync();
        await whileDown();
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
        await hosts.DelayAsync(TimeSpan.FromSeconds(2));
        await Task.WhenAll(cluster.Members.Select(member => member.Process.StartAsync()));
        recorder.WriteOutage(from);
    }

    private async Task PauseAsync(Member member)
    {
        await member.Process.SuspendAsync();
        await hosts.DelayAsync(Hold);
        await member.Process.ResumeAsync();
    }

    private async Task CutAsync(Member member, string[] from, string[] to)
    {
        Array.ForEach(from, host => Network.CutOneWay(host, member.Host));
        Array.ForEach(to, host => Network.CutOneWay(member.Host, host));
        await hosts.DelayAsync(Hold);
        Network.Heal();
    }

    /// <summary>The address changes before the kill, so no peer or client learns that its connections are dead.</summary>
    private Task MoveAsync(Member member)
    {
        Network.Move(member.Host);
        return KillAsync(member, () => Task.CompletedTask);
    }

    private async Task LoseDiskAsync(Member member)
    {
        await KillAsync(member, member.WipeAsync);
        await ScanAsync(member);
    }

    /// <summary>Flips a bit in the first block of the largest archive file, which the node must replace.</summary>
    private async Task CorruptAsync(Member member)
    {
        await cluster.AdminAsync("reclaim");
        string file = "";
        await KillAsync(member, async () =>
        {
            file = new DirectoryInfo(Path.Combine(member.DataDirectory, "archive")).GetFiles("*.archive")
                .MaxBy(each => each.Length)!.FullName;
            byte[] content = await File.ReadAllBytesAsync(file);
            content[10] ^= 1;
            await File.WriteAllBytesAsync(file, content);
        });
        await hosts.WaitAsync(() => !File.Exists(file), $"{member.Id} has not replaced the corrupt file {file}");
        await ScanAsync(member);
    }

    private async Task ScanAsync(Member member)
    {
        long now = Recorder.Now;
        await cluster.WaitUntilHealthyAsync();
        await cluster.ScanAsync($"{member.Id}-after-event-{_count}", member.Url, now);
    }

    private async Task FillAsync(IReadOnlyList<Member> members)
    {
        long from = Recorder.Now;
        await FillAllAsync();

        // One node keeps the space that it frees, so it has a part of its reserve. With all disks full, the program takes that too.
        for (Task hold = hosts.DelayAsync(Hold); !hold.IsCompleted; await Task.Delay(50))
        {
            await (members.Count > 1 ? FillAllAsync() : Task.CompletedTask);
        }

        foreach (Member member in members)
        {
            member.FreeDisk();
        }

        if (members.Count > 1)
        {
            recorder.WriteOutage(from);
        }

        Task FillAllAsync() => Task.WhenAll(members.Select(member => Task.Run(member.FillDisk)));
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
                    await guest.GetAsync(new Uri(member.Url, $"/v1/topics/{topic}/messages?limit=1"));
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
