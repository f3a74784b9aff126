using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.Playwright;
using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Platform.Security;

namespace Wiber.BrowserTests.Everyday;

/// <summary>
/// A cluster as people have it who look at it every day, with a gateway: 200 topics, one of them with a million messages, messages of
/// a megabyte, consumer groups, dead letters, tokens, and a thousand new messages a second. What is stored can be kept for the next run.
/// </summary>
internal sealed class EverydayCluster : IAsyncDisposable
{
    /// <summary>Has a million messages, and gets the new ones.</summary>
    public const string Orders = "orders.created";

    /// <summary>Has messages of a megabyte.</summary>
    public const string Documents = "catalog.imported";

    /// <summary>Has dead letters.</summary>
    public const string Payments = "payments.requested";

    /// <summary>Stands in the payload of one of the first orders, and nowhere else.</summary>
    public const string Coupon = "SPRING-77";

    private const int OrdersMade = 1_000_000;
    private const int Partitions = 3;
    private const int BatchMessages = 1_000;
    private const int MessagesPerSecond = 1_000;
    private const int DocumentCount = 60;
    private const int DocumentRows = 13_000;
    private const int Letters = 240;

    /// <summary>Written when the folder has everything.</summary>
    private const string FilledFile = "filled";

    private static readonly string[] Areas =
    [
        "billing", "cart", "catalog", "customers", "delivery", "fraud", "inventory", "loyalty", "marketing", "notifications",
        "orders", "payments", "prices", "returns", "reviews", "search", "sessions", "shipping", "suppliers", "tax",
    ];

    private static readonly string[] Events =
        ["cancelled", "changed", "created", "deleted", "exported", "failed", "imported", "requested", "retried", "reviewed"];

    private static readonly string[] Cities = ["Graz", "Porto", "Lyon", "Gdańsk", "Malmö", "Cork", "Split"];

    private static readonly string[] Groups =
        ["accounting", "analytics", "invoicing", "mails", "recommendations", "search-index", "shipping-labels", "stock", "warehouse"];

    private static readonly string[] Reasons =
        ["the card has expired", "bank.example does not answer:\n  timed out after 30 s", "no price in EUR"];

    private readonly ClusterConfig _config;
    private readonly CancellationTokenSource _ending = new();
    private GatewayHost? _gateway;
    private Task _publishing = Task.CompletedTask;
    private GroupConsumer[] _consumers = [];

    private EverydayCluster(ClusterConfig config, string token)
    {
        _config = config;
        Token = token;
        Client = new WiberClient(config, new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(60), Token = token });
    }

    /// <summary>An admin's, which the page wants as password.</summary>
    public string Token { get; }

    public WiberClient Client { get; }

    /// <summary>Where the dashboard is.</summary>
    public Uri Address => _gateway!.Address;

    public static int TopicCount => Areas.Length * Events.Length;

    /// <summary>Starts what the folder has, or makes and fills it.</summary>
    public static async Task<EverydayCluster> StartAsync(string folder)
    {
        Directory.CreateDirectory(folder);
        string file = Path.Combine(folder, ClusterConfig.DefaultFileName);
        bool isFilled = File.Exists(Path.Combine(folder, FilledFile));
        if (!isFilled)
        {
            if (Directory.EnumerateFileSystemEntries(folder).Any())
            {
                throw new InvalidOperationException($"{folder} was not filled to its end, or is of something else; name an empty one");
            }

            ClusterConfigWriter.Save(new ClusterConfig("shop", file, "data", new RaftOptions(), FreePorts.PickNodes(3))
            {
                Security = new SecurityOptions { Tokens = "api-tokens" },
            });
        }

        ClusterConfig config = ClusterConfig.Load(file);
        var cluster = new EverydayCluster(config, ReadToken(folder, config));
        try
        {
            if ((await new ClusterControl(config).StartAsync(CancellationToken.None)).FirstOrDefault(node => node.Error is not null) is { } failed)
            {
                throw failed.Error!;
            }

            if (!isFilled)
            {
                await cluster.FillAsync();
                await File.WriteAllTextAsync(Path.Combine(folder, FilledFile), "");
            }

            await cluster.BeginAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Has a browser know the password, as after a person has typed it.</summary>
    public Task LogInAsync(IPage page) => page.GotoAsync(
        new UriBuilder(Address) { UserName = "ana", Password = Token, Path = "/assets/icon.svg" }.Uri.AbsoluteUri);

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _publishing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (GroupConsumer consumer in _consumers)
        {
            await consumer.DisposeAsync();
        }

        await (_gateway?.DisposeAsync() ?? default);
        Client.Dispose();
        _ending.Dispose();
        await Task.WhenAll(_config.Nodes.Select(node => new NodeProcess(_config, node).StopAsync(CancellationToken.None)));
    }

    private static string ReadToken(string folder, ClusterConfig config)
    {
        string file = Path.Combine(folder, "admin-token");
        if (!File.Exists(file))
        {
            TokenFile.Add(config.Security.Tokens!, "ci", ApiRole.Write);
            TokenFile.Add(config.Security.Tokens!, "grafana", ApiRole.Read);
            File.WriteAllText(file, TokenFile.Add(config.Security.Tokens!, "ana", ApiRole.Admin));
        }

        return File.ReadAllText(file);
    }

    private static OutgoingMessage Order(long number) =>
        OutgoingMessage.Json(Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"order": {{number}}, "city": "{{Cities[number % Cities.Length]}}", "total": {{number % 300}}.50{{(number == 7 ? $", \"coupon\": \"{Coupon}\"" : "")}}}"""))) with
        {
            Key = string.Create(CultureInfo.InvariantCulture, $"customer-{number * 7919 % 50_000}"),
            Sender = string.Create(CultureInfo.InvariantCulture, $"shop-{number % 5}"),
            Id = number % 1_000 == 0 ? string.Create(CultureInfo.InvariantCulture, $"order-{number}") : null,
            Headers = new Dictionary<string, string> { ["trace"] = string.Create(CultureInfo.InvariantCulture, $"{number * 2_654_435_761 % 4_294_967_296:x8}") },
        };

    private async Task FillAsync()
    {
        long began = Stopwatch.GetTimestamp();
        int number = 0;
        foreach (string topic in Areas.SelectMany(area => Events.Select(each => $"{area}.{each}")))
        {
            await Client.CreateTopicAsync(new NewTopic
            {
                Topic = topic,
                Partitions = topic == Orders ? Partitions : (number % 3) + 1,
                RetentionMs = number % 4 == 0 ? 7 * 86_400_000L : null,
            });
            if (topic is not (Orders or Documents))
            {
                await Client.PublishBatchAsync(topic, 0, [.. Enumerable.Range(0, 1 + (number * 37 % 400)).Select(i => Order(i))]);
            }

            number++;
        }

        await Parallel.ForAsync(
            0,
            OrdersMade / BatchMessages,
            new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (batch, token) => await Client.PublishBatchAsync(
                Orders,
                batch % Partitions,
                [.. Enumerable.Range(batch * BatchMessages, BatchMessages).Select(i => Order(i))],
                cancellationToken: token));
        for (int i = 0; i < DocumentCount; i++)
        {
            string rows = string.Join(", ", Enumerable.Range(0, DocumentRows).Select(row => $$"""{"sku": "{{i}}-{{row:D6}}", "price": 1.10, "stock": "{{row % 97}} in Graz, {{row % 89}} in Porto"}"""));
            await Client.PublishAsync(Documents, OutgoingMessage.Json(Encoding.UTF8.GetBytes($$"""{"catalog": {{i}}, "rows": [{{rows}}]}""")));
        }

        foreach ((string group, int i) in Groups.Select((group, i) => (group, i)))
        {
            string[] topics = group == "invoicing" ? [Orders] : [Orders, $"{Areas[i]}.created", $"{Areas[i + 3]}.changed"];
            await Client.CommitAsync(group, new GroupCommit
            {
                Offsets = [.. topics.Select(topic => new CommitOffset { Topic = topic, Partition = 0, Offset = i })],
            });
        }

        for (int i = 0; i < Letters; i++)
        {
            await Client.PublishAsync($"{Payments}.dead", Order(i) with
            {
                Headers = null,
                HeaderList =
                [
                    new("trace", $"{i:x8}"), new(DeadLetterHeaders.Reason, Reasons[i % Reasons.Length]),
                    new(DeadLetterHeaders.Topic, Payments), new(DeadLetterHeaders.Partition, "0"),
                    new(DeadLetterHeaders.Offset, $"{i}"), new(DeadLetterHeaders.Attempts, "5"),
                    new(DeadLetterHeaders.Group, i % 3 == 0 ? "accounting" : "invoicing"),
                ],
            });
        }

        Console.WriteLine($"filled in {Stopwatch.GetElapsedTime(began).TotalSeconds:N0} s");
    }

    private async Task BeginAsync()
    {
        _gateway = await GatewayHost.StartAsync(new GatewayOptions
        {
            Cluster = _config,
            Port = FreePorts.Pick(1)[0],
            Client = new WiberClientOptions { Token = Token },
        });
        _consumers = await Task.WhenAll(Enumerable.Range(0, 2).Select(_ => GroupConsumer.JoinAsync(
            Client, "invoicing", new GroupConsumerOptions { Topics = [Orders], CommitInterval = null })));
        _publishing = PublishAsync(_ending.Token);
    }

    /// <summary>As many as are due, whatever a publish takes.</summary>
    private async Task PublishAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        long began = Stopwatch.GetTimestamp();
        for (int published = 0, batch = 0; await timer.WaitForNextTickAsync(cancellationToken); batch++)
        {
            int due = (int)(Stopwatch.GetElapsedTime(began).TotalSeconds * MessagesPerSecond);
            OutgoingMessage[] messages = [.. Enumerable.Range(OrdersMade + published, Math.Min(due - published, BatchMessages)).Select(i => Order(i))];
            if (messages.Length > 0)
            {
                await Client.PublishBatchAsync(Orders, batch % Partitions, messages, cancellationToken: cancellationToken);
                published += messages.Length;
            }
        }
    }
}
