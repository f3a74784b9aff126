using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>A cluster of one node on <see cref="Hosts.Elsewhere"/>: the mirror's target, or a restored backup.</summary>
internal sealed class SideCluster : IAsyncDisposable
{
    private readonly Hosts _hosts;
    private readonly string _name;
    private readonly ClusterConfig _config;

    public SideCluster(Hosts hosts, string name, int port)
    {
        (_hosts, _name) = (hosts, name);
        string path = hosts.PathOf($"{name}/{ClusterConfig.DefaultFileName}");
        File.WriteAllText(path, $"""
            [cluster]
            name = "{name}"
            data = "data"

            [security]
            allow_plaintext = true

            [[node]]
            id = "{name}"
            host = "{NodeNetwork.NameOf(Hosts.Elsewhere)}"
            port = {port}
            {EnduranceCluster.LogSettings}
            """);
        _config = ClusterConfig.Load(path);
    }

    public NodeProcess Process => _hosts.ProcessOf(Hosts.Elsewhere, _config, _name);

    public Task RestoreAsync(string backup) => _hosts.RunCliAsync(Hosts.Elsewhere, _name, null, ["restore", backup, "--as", "copy"]);

    /// <summary>Starts the node with a longer timeout than that of <c>wiber up</c>, which then waits for the election.</summary>
    public async Task StartAsync()
    {
        await Process.StartAsync();
        await _hosts.RunCliAsync(Hosts.Elsewhere, _name, null, ["up"]);
    }

    public async ValueTask DisposeAsync()
    {
        await Process.KillAsync();
        if (Directory.Exists(_config.DataDirectory))
        {
            Directory.Delete(_config.DataDirectory, recursive: true);
        }
    }
}
