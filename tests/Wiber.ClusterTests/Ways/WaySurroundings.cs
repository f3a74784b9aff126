using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Gateway.Hosting;
using Wiber.Testing;

namespace Wiber.ClusterTests.Ways;

/// <summary>A node that speaks all protocols, a gateway in front of it, and programs that use both.</summary>
public sealed class WaySurroundings : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private GatewayHost? _gateway;

    public TestCluster Cluster { get; private set; } = null!;

    public HttpClient Http { get; } = new();

    public WiberClient Client => Cluster.Client;

    public Uri Node => Cluster.Address("n1").ClientUri;

    public int LinePort => Cluster.Address("n1").LinePort!.Value;

    public int ChatPort => Cluster.Address("n1").ChatPort!.Value;

    public Uri Gateway => _gateway!.Address;

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync(nodes: 1, hasLinePorts: true, hasChatPorts: true, profile: TestProfile.Local);
        _gateway = await GatewayHost.StartAsync(new GatewayOptions { Cluster = Cluster.Config, Port = FreePorts.Pick(1)[0] });
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _gateway!.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    /// <summary>Posts a body; false if it is refused as one that can never be stored.</summary>
    public async Task<bool> PostAsync(Uri server, string path, string body, string contentType = "application/json")
    {
        using var content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        content.Headers.ContentType = new MediaTypeHeaderValue(contentType);
        using HttpResponseMessage answer = await Http.PostAsync(new Uri(server, path), content);
        string text = await answer.Content.ReadAsStringAsync();
        Assert.True((int)answer.StatusCode is 200 or 400, $"{path}: {(int)answer.StatusCode} {text}");
        return answer.IsSuccessStatusCode;
    }

    public async Task<JsonElement> GetAsync(Uri server, string path) =>
        Ways.Seen.Parse(await Http.GetStringAsync(new Uri(server, path)));

    internal Task<ProgramRun> RunConsoleAsync(string? input, params string[] arguments) => ProgramRun.OfAsync(
        ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "--config", Cluster.Config.FilePath], input, Patience);
}
