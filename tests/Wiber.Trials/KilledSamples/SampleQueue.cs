using System.Text.Json.Nodes;
using Wiber.Testing;

namespace Wiber.Trials.KilledSamples;

/// <summary>The producer and the only worker of a queue on the topic of the same name. Every round leaves a job in each state.</summary>
internal sealed class SampleQueue(ReleaseCluster cluster, int clusterVersion, string queue, bool isDeclared, long joinedAt)
{
    private const string Unfinished = "unfinished";
    private const long BackoffMs = TimeSpan.MillisecondsPerDay;

    private readonly SortedDictionary<string, string> _states = [];

    /// <summary>The offsets of the leased jobs, by id.</summary>
    private readonly Dictionary<string, long> _leased = [];

    /// <summary>The ids by payload, because the copy of a retried job can have another id.</summary>
    private readonly Dictionary<string, string> _ids = [];

    private long _lastLease;

    public static async Task<SampleQueue> JoinAsync(ReleaseCluster cluster, KilledSample sample, string queue, bool isDeclared)
    {
        JsonNode member = await cluster.SendAsync(
            HttpMethod.Put,
            $"groups/{queue}/members/worker",
            new { topics = new[] { queue }, queue = true, from = "earliest", sessionTimeoutMs = 300_000 });
        var joined = new SampleQueue(cluster, sample.ClusterVersion, queue, isDeclared, (long)member["joinedAt"]!);
        sample.Jobs[queue] = joined._states;
        return joined;
    }

    public async Task RunRoundAsync(int round)
    {
        string Id(string name) => $"{round}-{name}";

        foreach (string name in (string[])["done", "dead", "retried", "retrying", "released", "running"])
        {
            await StartAsync(Id(name));
        }

        await StartAsync(Id("blocked"), key: Id("retrying"));
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await ExchangeAsync(new() { ["max"] = 100 });
                return _leased.ContainsKey(Id("running"));
            },
            $"the jobs of round {round}");

        if (isDeclared && clusterVersion >= 8)
        {
            await StartAsync(Id("child"), query: $"?parent={queue}/{Id("done")}");
            await StartAsync(Id("follow-up"), query: $"?after={queue}/{Id("done")}");
        }

        long retried = _leased[Id("retried")];
        await FailAsync(Id("retrying"), attempts: 3);
        await FailAsync(Id("dead"), attempts: 1);
        await FailAsync(Id("retried"), attempts: 1);

        // From version 5 on, a release can postpone the job.
        JsonObject released = Release(Id("released"), Unfinished);
        if (clusterVersion >= 5)
        {
            released["delayMs"] = SampleWorkload.LongDelayMs;
        }

        await ExchangeAsync(new() { ["released"] = new JsonArray(released) });

        // This includes jobs of the previous round, so a tail finishes jobs that the release's state store has.
        foreach (string id in _leased.Keys.Where(id => id != Id("running")).ToArray())
        {
            await ExchangeAsync(new() { ["acknowledged"] = new JsonArray(Release(id, "done")) });
        }

        await StartAsync(Id("waiting"));
        if (clusterVersion >= 5)
        {
            await SteerAsync("retry", Id("retried"), retried, Unfinished);
            await SteerAsync("cancel", Id("cancelled"), await StartAsync(Id("cancelled")), "cancelled");
        }
    }

    private async Task<long> StartAsync(string name, string? key = null, string query = "")
    {
        string path = isDeclared ? $"queues/{queue}/jobs{query}" : $"topics/{queue}/messages";
        JsonNode result = await cluster.PostAsync(path, new { id = name, key = key ?? name, payload = name });
        _ids[name] = (string)result["id"]!;
        _states[_ids[name]] = Unfinished;
        return (long)result["offset"]!;
    }

    private Task FailAsync(string id, int attempts)
    {
        JsonObject job = Release(id, attempts == 1 ? "dead" : Unfinished);
        job["reason"] = "no such customer";
        return ExchangeAsync(new()
        {
            ["failed"] = new JsonArray(job),
            ["attempts"] = attempts,
            ["pauseMs"] = BackoffMs,
            ["pauseMsMax"] = BackoffMs,
        });
    }

    private async Task SteerAsync(string action, string id, long offset, string state)
    {
        await cluster.PostAsync($"groups/{queue}/jobs/{action}", new { jobs = new[] { RangeOf(offset) } });
        _states[id] = state;
    }

    /// <summary>Notes the state that a leased job is about to get, and returns its position.</summary>
    private JsonObject Release(string id, string state)
    {
        JsonObject job = RangeOf(_leased[id]);
        _leased.Remove(id);
        _states[id] = state;
        return job;
    }

    private JsonObject RangeOf(long offset) => new() { ["topic"] = queue, ["partition"] = 0, ["offset"] = offset };

    private async Task ExchangeAsync(JsonObject request)
    {
        request["joinedAt"] = joinedAt;
        request["after"] = _lastLease;
        request["max"] ??= 0;
        JsonNode response = await cluster.PostAsync($"groups/{queue}/members/worker/leases", request);
        if (response["refused"]!.AsArray().Count > 0)
        {
            throw new InvalidOperationException($"{queue} rejected a result: {response}");
        }

        foreach (JsonNode? message in response["messages"]!.AsArray())
        {
            _lastLease = (long)response["lease"]!;
            _leased[_ids[(string)message!["payload"]!]] = (long)message["offset"]!;
        }
    }
}
