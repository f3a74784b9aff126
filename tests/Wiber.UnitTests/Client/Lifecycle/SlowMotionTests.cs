using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform;

namespace Wiber.UnitTests.Client.Lifecycle;

/// <summary>Goal: slow motion changes the timers of a new cluster, however its file is written, and of no other.</summary>
public sealed class SlowMotionTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("wiber-slow-");

    private string FilePath => Path.Combine(_directory.FullName, "cluster.toml");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("")]
    [InlineData("[raft]\nelection_timeout_ms = [300, 600]\nheartbeat_ms = 100\n")]
    [InlineData("raft = { heartbeat_ms = 50 }\n")]
    [InlineData("raft.heartbeat_ms = 50\n")]
    public void A_new_cluster_gets_the_timers_and_keeps_them_once_it_has_data(string raft)
    {
        SlowMotion.Apply(Write(raft));
        ClusterConfig slow = ClusterConfig.Load(FilePath);
        Directory.CreateDirectory(slow.Nodes[0].DataDirectory);

        SlowMotion.Apply(slow);

        Assert.Equal((3_000, 6_000, 1_000), (slow.Raft.ElectionTimeoutMsMin, slow.Raft.ElectionTimeoutMsMax, slow.Raft.HeartbeatMs));
        Assert.Equal(30_000, slow.Raft.QuorumCheckMs);
        Assert.Contains("# ours", File.ReadAllText(FilePath), StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_with_data_is_rejected_and_unchanged()
    {
        ClusterConfig config = Write("");
        Directory.CreateDirectory(config.Nodes[0].DataDirectory);
        string before = File.ReadAllText(FilePath);

        Assert.True(Assert.Throws<SetupException>(() => SlowMotion.Apply(config)).IsInvalidInput);

        Assert.Equal(before, File.ReadAllText(FilePath));
    }

    [Fact]
    public void A_quorum_check_is_not_shorter_than_the_election_timeout() =>
        Assert.Contains("quorum_check_ms", Assert.Throws<ClusterConfigException>(() => Write("[raft]\nquorum_check_ms = 299\n")).Message, StringComparison.Ordinal);

    private ClusterConfig Write(string raft)
    {
        NodeConfig node = FreePorts.PickNodes(1)[0];
        File.WriteAllText(
            FilePath, $"{raft}[cluster]\nname = 'c' # ours\n[[node]]\nid = 'n1'\nhost = '127.0.0.1'\nport = {node.Port}\npeer_port = {node.PeerPort}\n");
        return ClusterConfig.Load(FilePath);
    }
}
