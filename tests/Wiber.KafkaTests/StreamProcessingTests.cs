using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a stream processor counts every word exactly once, with a token that is limited to its prefix. Method: while lines
/// arrive, the leader is killed; then the application is killed and its local state deleted. Each word's counts in the output
/// must be 1, 2, 3 and so on, up to the number that was sent.
/// </summary>
public sealed class StreamProcessingTests : IDisposable
{
    private static readonly string[] Words = ["to", "be", "or", "not", "that", "is"];

    private readonly string _state = Directory.CreateTempSubdirectory("wiber-word-count-").FullName;
    private readonly ConcurrentQueue<string> _log = new();
    private Process? _application;

    [Fact]
    public async Task A_word_count_survives_the_leader_and_its_own_state()
    {
        var security = TestSecurity.OfSecrets();
        string token = "";
        await using TestCluster cluster = await TestCluster.StartAsync(
            security: security,
            hasKafkaPorts: true,
            profile: TestProfile.Local,
            prepare: config => Task.FromResult(
                token = TokenFile.Add(config.Security.Tokens!, "wc", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["wc-*"], ["wc*"]))));
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = WordCount.Input, Partitions = 2 });
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = WordCount.Output });
        var client = new ClientConfig
        {
            BootstrapServers = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress)),
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = "test",
            SaslPassword = security.AdminToken,
        };
        using IProducer<string, string> lines =
            new ProducerBuilder<string, string>(new ProducerConfig(client) { EnableIdempotence = true }).SetLogHandler((_, _) => { }).Build();
        int sent = 0;
        async Task WaitForCountsAsync(Func<long> count, bool isSending) => await TestCluster.WaitUntilAsync(
            async () =>
            {
                long counted = (await cluster.Client.GetTopicAsync(WordCount.Output)).MessageCount;
                _application = _application is { HasExited: false } ? _application : Start(client.BootstrapServers, token);
                if (isSending)
                {
                    await lines.ProduceAsync(WordCount.Input, new() { Key = $"{sent++}", Value = string.Join(' ', Words) });
                }

                return counted >= count();
            },
            "the word counts",
            () => Task.FromResult(string.Join('\n', _log.TakeLast(40))));

        await WaitForCountsAsync(() => 10 * Words.Length, isSending: true);
        string leader = await cluster.WaitForLeaderAsync();
        await cluster.Node(leader).KillAsync();
        int sentBefore = sent;
        await WaitForCountsAsync(() => (sentBefore + 10) * Words.Length, isSending: true);
        await KillApplicationAsync();
        Directory.Delete(_state, recursive: true);
        await lines.ProduceAsync(WordCount.Input, new() { Key = $"{sent++}", Value = string.Join(' ', Words) });
        await WaitForCountsAsync(() => sent * Words.Length, isSending: false);

        ILookup<string?, int> counts = (await cluster.ReadAllAsync(await cluster.WaitForLeaderAsync(), WordCount.Output))
            .ToLookup(message => message.Key, message => int.Parse(message.GetText(), CultureInfo.InvariantCulture));
        Assert.All(Words, word => Assert.Equal(Enumerable.Range(1, sent), counts[word]));
        await KillApplicationAsync();
    }

    public void Dispose()
    {
        _application?.Kill();
        _application?.WaitForExit();
        _application?.Dispose();
        if (Directory.Exists(_state))
        {
            Directory.Delete(_state, recursive: true);
        }
    }

    private Process Start(string bootstrap, string token)
    {
        _application?.Dispose();
        var start = new ProcessStartInfo("dotnet", [typeof(WordCount).Assembly.Location, nameof(WordCount), bootstrap, token, _state])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        Process process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private async Task KillApplicationAsync()
    {
        _application!.Kill();
        await _application.WaitForExitAsync();
    }
}
