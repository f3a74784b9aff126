using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.ClusterTests.Hosts;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// The service of samples/Shop as a user runs it: orders come by HTTP, go through a topic, and are charged.
/// <c>WIBER_OUTAGE_SECONDS</c> has the cluster down for longer.
/// </summary>
/// <remarks>
/// The test kills the leader, redeploys the service and stops the cluster. It checks that each order is charged once. By default,
/// the nodes restart at once.
/// </remarks>
public sealed partial class ServiceTests : IDisposable
{
    private const int OrderCount = 400;
    private const int Customers = 4;

    private static readonly TimeSpan Outage =
        TimeSpan.FromSeconds(int.TryParse(Environment.GetEnvironmentVariable("WIBER_OUTAGE_SECONDS"), out int seconds) ? seconds : 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-shop-").FullName;
    private readonly string _address = $"http://127.0.0.1:{FreePorts.Pick(1)[0]}";
    private readonly HttpClient _http = new();

    private string ChargedFile => Path.Combine(_folder, "charged.txt");

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Every_order_is_charged_once_over_a_killed_leader_a_redeployment_and_a_cluster_that_was_down()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.KillAllAsync();
        Process service = Start(cluster);
        try
        {
            await WaitForHealthAsync(HttpStatusCode.ServiceUnavailable);
            await cluster.StartAllAsync();
            await WaitForHealthAsync(HttpStatusCode.OK);

            await OrderAsync("free", 0);
            Task before = OrderAsync(Enumerable.Range(0, OrderCount / 2));
            await WaitForChargesAsync(OrderCount / 8);
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            await cluster.Node(leader).StartAsync();

            await WaitForChargesAsync(OrderCount / 4);
            await StopAsync(service);
            service = Start(cluster);

            await WaitForChargesAsync(OrderCount * 3 / 8);
            await cluster.KillAllAsync();
            Task meanwhile = OrderAsync(Enumerable.Range(OrderCount / 2, OrderCount / 2));
            await WaitForHealthAsync(HttpStatusCode.ServiceUnavailable);
            await Task.Delay(Outage);
            Assert.False(meanwhile.IsCompleted);
            await cluster.StartAllAsync();

            await Task.WhenAll(before, meanwhile);
            await WaitForChargesAsync(OrderCount);
            Assert.Equal(Enumerable.Range(0, OrderCount).Select(order => $"{order}").Order(), ReadCharged().Order());
            DeadLetter dead = await WaitForDeadLetterAsync(cluster);
            Assert.Equal("order-free", dead.Id);
            Assert.EndsWith("order free has nothing to charge", dead.Reason);
        }
        finally
        {
            await StopAsync(service);
        }
    }

    [ProgramFact("curl", "sh", "kill")]
    public async Task The_samples_respond_as_the_guide_shows()
    {
        string[] parts = File.ReadAllText(GuideHosts.PlaceOf("ServicesGuide")).Split("dotnet run --project samples/")[1..];
        Assert.NotEmpty(parts);
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        foreach (string part in parts)
        {
            MatchCollection examples = CurlWithResponse().Matches(part);
            Assert.NotEmpty(examples);
            Process service = Start(cluster, part.Split(' ')[0]);
            try
            {
                foreach (Match example in examples)
                {
                    await WaitForResponseAsync(example.Groups["command"].Value, example.Groups["response"].Value);
                }
            }
            finally
            {
                await StopAsync(service);
            }
        }
    }

    /// <summary>Repeats the command, because the service needs time to start, and a job to end.</summary>
    private Task WaitForResponseAsync(string command, string shown)
    {
        string script = $"{command.Replace("localhost:5000", _address, StringComparison.Ordinal)} --noproxy '*'";
        string response = "";
        return TestCluster.WaitUntilAsync(
            async () =>
            {
                response = (await ProgramRun.OfAsync("sh", ["-c", script], input: null, TimeSpan.FromMinutes(1))).Output;
                return Timestamp().Replace(response, "") == Timestamp().Replace(shown, "");
            },
            $"{command} to print {shown}",
            () => Task.FromResult($"it printed {response}"));
    }

    private Process Start(TestCluster cluster, string sample = "Shop")
    {
        var start = new ProcessStartInfo(ProgramRun.Locate($"samples/{sample}", sample), ["--urls", _address])
        {
            WorkingDirectory = _folder,
            Environment =
            {
                ["ConnectionStrings__wiber"] = string.Join(',', cluster.Config.Nodes.Select(node => node.ClientUri)),
                ["Billing__File"] = ChargedFile,
            },
        };
        return Process.Start(start)!;
    }

    private static async Task StopAsync(Process service)
    {
        using (service)
        {
            Process.Start("kill", [$"{service.Id}"]).Dispose();
            await service.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(1));
        }
    }

    /// <summary>Several customers order at a time, each one order after the other.</summary>
    private Task OrderAsync(IEnumerable<int> orders) => Parallel.ForEachAsync(
        orders, new ParallelOptions { MaxDegreeOfParallelism = Customers }, async (order, _) => await OrderAsync($"{order}", 10));

    /// <summary>Orders as a browser's script would: again and again until it is taken, under the same id.</summary>
    private async Task OrderAsync(string id, decimal amount)
    {
        long deadline = Environment.TickCount64 + (long)(Outage + TimeSpan.FromMinutes(1)).TotalMilliseconds;
        while (!await TryOrderAsync(id, amount))
        {
            Assert.True(Environment.TickCount64 < deadline, $"order {id} is not taken");
            await Task.Delay(20);
        }
    }

    private async Task<bool> TryOrderAsync(string id, decimal amount)
    {
        try
        {
            using HttpResponseMessage answer = await _http.PostAsJsonAsync($"{_address}/orders", new { id, amount });
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private Task WaitForHealthAsync(HttpStatusCode expected) => TestCluster.WaitUntilAsync(
        async () =>
        {
            try
            {
                using HttpResponseMessage answer = await _http.GetAsync($"{_address}/health");
                return answer.StatusCode == expected;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        },
        $"the service's health to be {expected}");

    private Task WaitForChargesAsync(int count) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(ReadCharged().Length >= count), $"{count} orders to be charged");

    private string[] ReadCharged() => File.Exists(ChargedFile) ? File.ReadAllLines(ChargedFile) : [];

    private static async Task<DeadLetter> WaitForDeadLetterAsync(TestCluster cluster)
    {
        IReadOnlyList<Message> found = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                try
                {
                    found = (await cluster.Client.FetchAsync("orders.dead", FetchStart.Earliest)).Messages;
                }
                catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
                {
                    // It comes with the first one.
                }

                return found.Count > 0;
            },
            "the order without an amount to be a dead letter");
        return Assert.IsType<DeadLetter>(DeadLetter.Find(Assert.Single(found)));
    }

    [GeneratedRegex(@"\n(?<command>curl .*)\n```\n```text\n(?<response>.*)\n```")]
    private static partial Regex CurlWithResponse();

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT[\d:.+]+")]
    private static partial Regex Timestamp();
}
