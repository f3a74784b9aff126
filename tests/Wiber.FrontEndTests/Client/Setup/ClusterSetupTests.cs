using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Fixtures;
using Wiber.FrontEndTests.Tui;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Client.Setup;

/// <summary>
/// Goal: bundles contain no more than their node needs, and a wrong set-up or installation changes nothing. Method: the CLI in this
/// process; no node is started. The production guide's test covers the successful path.
/// </summary>
public sealed class ClusterSetupTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-setup-").FullName;

    private string Admin => Path.Combine(_folder, "admin", "cluster.toml");

    private string Host => Path.Combine(_folder, "host", "cluster.toml");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [NotOnWineFact(WineGaps.NoKeys)]
    public async Task A_bundle_has_its_own_key_but_neither_the_CA_key_nor_the_admin_token()
    {
        ConsoleRun run = await ConsoleRun.OfAsync(["setup", "a.test", "b.test", "c.test", "--json", "-c", Admin]);

        JsonElement created = JsonDocument.Parse(run.Output).RootElement;
        string authorityKey = File.ReadAllLines(created.GetProperty("authorityKey").GetString()!)[1];
        string token = File.ReadAllText(created.GetProperty("login").GetString()!).Trim();
        Assert.Equal(3, created.GetProperty("bundles").GetArrayLength());
        foreach (string path in created.GetProperty("bundles").EnumerateArray().Select(each => each.GetProperty("path").GetString()!))
        {
            string text = string.Concat(
                JsonDocument.Parse(File.ReadAllText(path)).RootElement.EnumerateObject().Select(each => each.Value));
            Assert.Equal(2, text.Split("BEGIN PRIVATE KEY").Length);
            Assert.DoesNotContain(authorityKey, text, StringComparison.Ordinal);
            Assert.DoesNotContain(token, text, StringComparison.Ordinal);
            Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
    }

    [Theory]
    [InlineData("more than once", "a.test", "A.test")]
    [InlineData("without a port", "a.test:9101")]
    [InlineData("wildcard", "0.0.0.0")]
    [InlineData("cluster name", "a.test", "--name", "my shop")]
    [InlineData("peer port", "a.test", "--port", "65000")]
    public async Task Invalid_input_writes_nothing(string expected, params string[] arguments)
    {
        await AssertRejectedAsync(expected, ["setup", .. arguments, "-c", Admin]);

        Assert.Empty(Directory.GetFiles(_folder, "*", SearchOption.AllDirectories));
    }

    [NotOnWineFact(WineGaps.NoKeys)]
    public async Task Nothing_is_set_up_twice_or_installed_in_the_wrong_place()
    {
        string bundle = await SetUpAsync(Admin, "127.0.0.1", "127.0.0.2");
        string other = Path.Combine(_folder, "other", "cluster.toml");
        string remoteBundle = await SetUpAsync(other, "192.0.2.1");
        File.Delete(Path.Combine(_folder, "other", "tls", "ca.key"));
        string truncated = Path.Combine(_folder, "truncated.wiberbundle");
        File.WriteAllText(truncated, File.ReadAllText(bundle)[..^200]);
        string escaping = Path.Combine(_folder, "escaping.wiberbundle");
        File.WriteAllText(escaping, File.ReadAllText(bundle).Replace("api-tokens", "../tokens", StringComparison.Ordinal));
        string[] before = ReadAll();

        await AssertRejectedAsync("already exists", ["setup", "127.0.0.1", "-c", Admin]);
        await AssertRejectedAsync("contains the CA key", ["install", bundle, "-c", Admin]);
        await AssertRejectedAsync("belongs to another cluster", ["install", bundle, "-c", other]);
        await AssertRejectedAsync("is for 192.0.2.1", ["install", remoteBundle, "-c", Host]);
        await AssertRejectedAsync("not a complete bundle", ["install", truncated, "-c", Host]);
        await AssertRejectedAsync("a bundle cannot contain", ["install", escaping, "-c", Host]);
        await AssertRejectedAsync(
            "only the first node", ["install", bundle.Replace("n1.", "n2.", StringComparison.Ordinal), "--restore", "x", "-c", Host]);
        await AssertRejectedAsync("the CA key", ["bundle", "-c", other]);
        await AssertRejectedAsync("the CA key", ["cert", "renew", "-c", other]);
        await AssertRejectedAsync("exactly one node", ["bundle", "--host", "127.0.0.3", "-c", Admin]);
        await AssertRejectedAsync("n1 on 192.0.2.1", ["up", "-c", other], ExitCode.Failed);

        Assert.Equal(before, ReadAll());
        Assert.False(Directory.Exists(ClusterConfig.Load(other).DataDirectory));
    }

    [NotOnWineTheory(WineGaps.NoKeys)]
    [InlineData(0, "only the first node")]
    [InlineData(1, "another cluster")]
    public async Task A_bundle_replaces_only_the_plaintext_configuration_of_its_own_nodes(int portOffset, string expected)
    {
        string bundle = (await SetUpAsync(Admin, "127.0.0.1", "127.0.0.2")).Replace("n1.", "n2.", StringComparison.Ordinal);
        ClusterConfig secured = ClusterConfig.Load(Admin);
        Directory.CreateDirectory(Path.GetDirectoryName(Host)!);
        File.WriteAllLines(Host, [
            $"[cluster]\nname = \"{secured.Name}\"",
            .. secured.Nodes.Select(node => $"[[node]]\nid = \"{node.Id}\"\nhost = \"{node.Host}\"\nport = {node.Port + portOffset}"),
        ]);

        // The restore is rejected by a later check, so that no node starts.
        await AssertRejectedAsync(expected, ["install", bundle, "--restore", "x", "-c", Host]);
    }

    private static async Task<string> SetUpAsync(string config, params string[] hosts)
    {
        Assert.Equal(ExitCode.Done, (await ConsoleRun.OfAsync(["setup", .. hosts, "-c", config])).ExitCode);
        return Path.Combine(Path.GetDirectoryName(config)!, "bundles", "n1.wiberbundle");
    }

    private static async Task AssertRejectedAsync(string expected, string[] arguments, int exitCode = ExitCode.Usage)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(arguments);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.Equal(exitCode, run.ExitCode);
    }

    private string[] ReadAll() =>
        [.. Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Order().Select(path => $"{path}: {File.ReadAllText(path)}")];
}
