using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>Uses the routes of runs as an HTTP client does, and runs jobs step by step.</summary>
internal sealed class RunBench(Uri node, string? token) : IDisposable
{
    private readonly HttpClient _http = new()
    {
        BaseAddress = node,
        DefaultRequestHeaders = { Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token) },
    };

    private readonly Dictionary<string, LeaseRequest> _workers = [];

    public WiberClient Client { get; } = new([node], LongTimeouts.Client with { Token = token });

    /// <summary>Creates a schedule with the name of its queue, starts a run by hand, and returns the id of the run.</summary>
    public async Task<string> StartScheduleAsync(string queue)
    {
        await Client.CreateScheduleAsync(queue, "0 2 29 2 *", queue, "go", new() { SkipIfUnfinished = true });
        return (await Client.RunScheduleAsync(queue)).Id!;
    }

    public async Task<string> CreateQueueAsync(string prefix = "q", int attempts = 1)
    {
        string queue = $"{prefix}{Guid.NewGuid():n}";
        await Client.CreateQueueAsync(queue, new QueuePolicy { Attempts = attempts, PauseMs = 3_600_000 });
        return queue;
    }

    /// <summary>Starts jobs whose payloads are their ids. An id that starts with a digit is omitted.</summary>
    public Task<JsonElement> StartAsync(string queue, string query, params string[] ids) => PostAsync(
        $"/v1/queues/{queue}/jobs?{query}",
        $"[{string.Join(',', ids.Select(id => char.IsDigit(id[0]) ? $$"""{"payload":"{{id}}"}""" : $$"""{"payload":"{{id}}","id":"{{id}}"}"""))}]");

    public async Task<JsonElement> PostAsync(string path, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.PostAsync(new Uri(path, UriKind.Relative), content);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    public async Task PutAsync(string path)
    {
        using var content = new StringContent("{}");
        using HttpResponseMessage response = await _http.PutAsync(new Uri(path, UriKind.Relative), content);
        response.EnsureSuccessStatusCode();
    }

    public async Task<JsonElement> GetAsync(string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(new Uri(path, UriKind.Relative));
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    /// <summary>Lists a run in pages of two, as "state of the run: job state, ...".</summary>
    public async Task<string> ListAsync(string run, string query = "")
    {
        var jobs = new List<string>();
        JobPage? page = null;
        while (page is not { Next: null })
        {
            JsonElement json = await GetAsync(
                $"/v1/jobs?run={Uri.EscapeDataString(run)}&limit=2{query}{(page is null ? "" : $"&after={page.Next}")}");
            if (json.TryGetProperty("code", out JsonElement code))
            {
                return code.GetString()!;
            }

            page = json.Deserialize(WiberJsonContext.Default.JobPage)!;
            jobs.AddRange(page.Jobs.Select(job => $"{job.Preview} {job.State}"));
        }

        return $"{page.Run!.State}: {string.Join(", ", jobs)}";
    }

    /// <summary>Waits for the next job of a queue.</summary>
    public async Task<LeaseResponse> LeaseAsync(string queue)
    {
        if (!_workers.ContainsKey(queue))
        {
            GroupAssignment joined =
                await Client.JoinGroupAsync(
                    queue, "w", new GroupJoin { Topics = [queue], Queue = true, SessionTimeoutMs = 300_000 });
            _workers[queue] = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0 };
        }

        LeaseResponse lease = null!;
        await TestCluster.WaitUntilAsync(
            async () => (lease = await Client.LeaseAsync(queue, "w", _workers[queue] with { Max = 1 })).Messages.Count > 0,
                $"a job of {queue}");
        _workers[queue] = _workers[queue] with { After = lease.Lease };
        return lease;
    }

    public Task<LeaseResponse> EndAsync(LeaseResponse lease, bool fails = false)
    {
        (string queue, long offset) = (lease.Topic!, lease.Messages[0].Offset);
        return Client.LeaseAsync(queue, "w", fails
            ? _workers[queue] with { Failed = [new() { Topic = queue, Partition = 0, Offset = offset, Reason = "no" }] }
            : _workers[queue] with { Acknowledged = [new() { Topic = queue, Partition = 0, Offset = offset }] });
    }

    public async Task RunNextAsync(string queue, bool fails = false) => await EndAsync(await LeaseAsync(queue), fails);

    public void Dispose()
    {
        _http.Dispose();
        Client.Dispose();
    }
}
