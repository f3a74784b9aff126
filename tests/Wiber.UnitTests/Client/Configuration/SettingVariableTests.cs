using System.Diagnostics;
using Wiber.Admin.Configuration;
using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;

namespace Wiber.UnitTests.Client.Configuration;

/// <summary>Environment variables override or replace cluster.toml, and their errors name the variable.</summary>
public sealed class SettingVariableTests : IDisposable
{
    private const string Toml = """
        [cluster]
        name = "file"

        [topics]
        partitions = 4

        [[node]]
        id = "Web-1"
        host = "127.0.0.1"
        port = 9101
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-variables-").FullName;

    public SettingVariableTests() => File.WriteAllText(FilePath, Toml);

    private string FilePath => Path.Combine(_folder, ClusterConfig.DefaultFileName);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Variables_of_every_type_override_the_file_and_survive_a_reload()
    {
        ClusterConfig config = Load(
            "WIBER_CLUSTER__NAME=123",
            "WIBER_TOPICS__AUTO_CREATE=false",
            "WIBER_RAFT__ELECTION_TIMEOUT_MS=[500, 900]",
            "WIBER_SECURITY__ALLOWED_HOSTS=[\"a.example\"]",
            "WIBER_NODE__WEB_1__PORT=9500",
            "WIBER_NODE__PORT=9200",
            "WIBER_NODE__LISTEN=0.0.0.0",
            "WIBER_NODE__N2__HOST=n2").WithDataDirectory(_folder).Reload();

        Assert.Equal(("123", false, 4), (config.Name, config.Topics.AutoCreate, config.Topics.Partitions));
        Assert.Equal(900, config.Raft.ElectionTimeoutMsMax);
        Assert.Equal(["a.example"], config.Security.AllowedHosts);
        Assert.Equal(
            ["Web-1 127.0.0.1:9500 0.0.0.0", "n2 n2:9200 0.0.0.0"],
            config.Nodes.Select(node => $"{node.Id} {node.Host}:{node.Port} {node.Listen}"));
        Assert.Contains("listen = \"0.0.0.0\"", config.ToToml(), StringComparison.Ordinal);
    }

    [Fact]
    public void Empty_variables_and_those_of_handlers_and_Kubernetes_are_not_settings() => Assert.Empty(Load(
        "WIBER_CLUSTER__NAME=", "WIBER_HEADER__A=1", "WIBER_HEADER_A__B=1", "WIBER_NODE_PORT=tcp://10.0.0.1:1", "WIBER__URL=x")
            .VariableNames);

    [Theory]
    [InlineData("WIBER_SECURTY__TOKENS=t", "WIBER_SECURTY__TOKENS: securty: unknown table; did you mean security?")]
    [InlineData("WIBER_LOG__FORMT=json", "WIBER_LOG__FORMT: log.formt: unknown key; did you mean format?")]
    [InlineData(
        "WIBER_TOPICS__PARTITIONS=many", "WIBER_TOPICS__PARTITIONS: topics.partitions: is a string but must be an integer")]
    [InlineData(
        "WIBER_TOPICS__PARTITIONS=1\nx=2", "WIBER_TOPICS__PARTITIONS: topics.partitions: is a string but must be an integer")]
    [InlineData("WIBER_NODE__N2__HOST=n2", "environment: node[1].port: this required key is missing")]
    [InlineData("WIBER_NODE__LISTEN=9101", "WIBER_NODE__LISTEN: node[0].listen: must be an IP address without a port")]
    [InlineData("WIBER_NODE__LISTEN=[::]:9101", "WIBER_NODE__LISTEN: node[0].listen: must be an IP address without a port")]
    [InlineData("WIBER_NODE__LISTEN=0.0.0.0:9101", "WIBER_NODE__LISTEN: node[0].listen: must be an IP address without a port")]
    public void An_invalid_variable_is_rejected_by_name(string variable, string expected) =>
        Assert.StartsWith(
            expected, Assert.Throws<ClusterConfigException>(() => Load(variable)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_specified_file_must_exist_even_if_the_variables_define_a_cluster()
    {
        File.Delete(FilePath);

        Assert.Throws<ClusterConfigException>(
            () => Load("WIBER_CLUSTER__NAME=c", "WIBER_NODE__N1__HOST=n1", "WIBER_NODE__PORT=1"));
    }

    [Fact]
    public void Variables_do_not_reach_an_ephemeral_cluster_or_its_nodes()
    {
        File.WriteAllText(FilePath, Toml.Replace("file", ClusterConfig.EphemeralName, StringComparison.Ordinal));
        var start = new ProcessStartInfo { Environment = { ["WIBER_CLUSTER__DATA"] = "/srv/production" } };

        ClusterConfig config = Load("WIBER_CLUSTER__DATA=/srv/production");
        config.PassVariablesTo(start);

        Assert.StartsWith(_folder, config.DataDirectory, StringComparison.Ordinal);
        Assert.False(start.Environment.ContainsKey("WIBER_CLUSTER__DATA"));
    }

    private ClusterConfig Load(params string[] variables) => ClusterConfig.LoadWith(
        FilePath,
        SettingVariable.Select(
            variables.Select(each => each.Split('=', 2)).Select(parts => KeyValuePair.Create(parts[0], (string?)parts[1]))));
}
