using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.Admin.Processes;
using Wiber.Testing;

namespace Wiber.Trials.KilledSamples;

/// <summary>
/// Three nodes of any release, led by n1. Unlike <see cref="TestCluster"/>, it uses only the settings, options and plain HTTP that all
/// releases support.
/// </summary>
internal sealed class ReleaseCluster : IDisposable
{
    /// <summary>Large enough for all rounds, so that no node deletes the segment with its tail.</summary>
    public const int SegmentBytes = 128 * 1024;

    private const string Leader = "n1";

    private readonly string _program;
    private readonly Dictionary<string, int> _ports = [];
    private readonly Dictionary<string, Process> _running = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public ReleaseCluster(string program)
    {
        _program = Path.GetFullPath(program);
        var toml = new StringBuilder($"""
            [cluster]
            name = "test"
            data = "data"

            [raft]
            election_timeout_ms = [2000, 3000]

            [log]
            segment_bytes = {SegmentBytes}

            """);
        foreach ((string id, int[] ports) in NodeIds.Zip(FreePorts.Pick(2 * NodeIds.Count).Chunk(2)))
        {
            _ports[id] = ports[0];
            toml.Append($"\n[[node]]\nid = \"{id}\"\nhost = \"127.0.0.1\"\nport = {ports[0]}\npeer_port = {ports[1]}\n");
        }

        File.WriteAllText(ConfigFile, toml.ToString());
    }

    public static IReadOnlyList<string> NodeIds { get; } = [Leader, "n2", "n3"];

    public string Folder { get; } = Directory.CreateTempSubdirectory("wiber-sample-").FullName;

    public string LeaderFolder => FolderOf(Leader);

    private string ConfigFile => Path.Combine(Folder, "cluster.toml");

    public string FolderOf(string id) => Path.Combine(Folder, "data", id);

    public async Task StartAsync(int clusterVersion)
    {
        foreach (string id in NodeIds)
        {
            Start(id);
        }

        await WaitForLeaderAsync();

        // Release 0.1.0 reports no version.
        await TestCluster.WaitUntilAsync(
            async () => ((int?)(await GetAsync("status"))["clusterVersion"] ?? 1) == clusterVersion, $"cluster version {clusterVersion}");
    }

    public Task RestartAsync(string id)
    {
        Start(id);
        return WaitForLeaderAsync();
    }

    public void Kill(string id)
    {
        using Process process = _running[id];
        _running.Remove(id);
        process.Kill();
        process.WaitForExit();
    }

    public void BackUp(string id, string file) => SystemCommand.Run(_program, "--id", id, "--config", ConfigFile, "--backup", file);

    public Task<JsonNode> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<JsonNode> PostAsync(string path, object? body = null) => SendAsync(HttpMethod.Post, path, body);

    /// <summary>Sends a request to the leader, and repeats it while the leader is not ready.</summary>
    public async Task<JsonNode> SendAsync(HttpMethod method, string path, object? body = null)
    {
        (HttpStatusCode Status, JsonNode Body) response = default;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                response = await SendOnceAsync(Leader, method, path, body);
                return response.Status != HttpStatusCode.ServiceUnavailable || (string?)response.Body["code"] is not ("no_leader" or "not_ready");
            },
            $"{method} {path}");
        return response.Status < HttpStatusCode.Ambiguous
            ? response.Body!
            : throw new InvalidOperationException($"{method} {path} failed: {response.Body}");
    }

    public void Dispose()
    {
        foreach (string id in _running.Keys.ToArray())
        {
            Kill(id);
        }

        _http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private void Start(string id)
    {
        var start = new ProcessStartInfo(_program, ["--id", id, "--config", ConfigFile]) { RedirectStandardOutput = true };
        _running[id] = Process.Start(start)!;
        _running[id].BeginOutputReadLine();
    }

    /// <summary>Waits until n1 leads, and every node has applied its log.</summary>
    private Task WaitForLeaderAsync() => TestCluster.WaitUntilAsync(
        async () =>
        {
            try
            {
                JsonNode[] statuses = await Task.WhenAll(NodeIds.Select(async id => (await SendOnceAsync(id, HttpMethod.Get, "status")).Body));
                if ((string?)statuses[0]["role"] != "leader")
                {
                    await SendOnceAsync(Leader, HttpMethod.Post, "leader", new { node = Leader });
                    return false;
                }

                return statuses.All(status => (long?)status["appliedIndex"] == (long?)statuses[0]["lastLogIndex"]);
            }
            catch (HttpRequestException)
            {
                // A node does not listen yet.
                return false;
            }
        },
        $"{Leader} to lead");

    private async Task<(HttpStatusCode Status, JsonNode Body)> SendOnceAsync(string id, HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_ports[id]}/v1/{path}");
        if (body is not null)
        {
            request.Content = new StringContent(JsonSerializer.Serialize(body), Encoding.UTF8, "application/json");
        }

        using HttpResponseMessage response = await _http.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        return (response.StatusCode, text.Length == 0 ? new JsonObject() : JsonNode.Parse(text)!);
    }
}
