using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.Kafka.Groups;
using Wiber.Kafka.Publishing;
using Wiber.Kafka.Reading;
using Wiber.Kafka.Topics;
using Wiber.Protocol.Api;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Kafka;

/// <summary>Serves the part of a node's API that a Kafka cluster has something for, on this machine, to who has its token.</summary>
internal sealed class BridgeServer : IAsyncDisposable
{
    /// <summary>More than an encoded batch.</summary>
    private const int BodyBytesMax = 16 << 20;

    private readonly KafkaConnection _kafka;
    private readonly byte[] _authorization;
    private readonly TopicsEndpoint _topics;
    private readonly PublishEndpoint _publish;
    private readonly TopicDetailsEndpoint _details;
    private readonly TransactionsEndpoint _transactions;
    private readonly FetchEndpoint _fetch;
    private readonly GroupsEndpoint _groups;
    private readonly MembersEndpoint _members;
    private readonly WebApplication _web;

    private BridgeServer(KafkaConnection kafka, string token)
    {
        _kafka = kafka;
        _authorization = Encoding.ASCII.GetBytes($"Bearer {token}");
        var offsets = new TopicOffsets(kafka);
        var configs = new TopicConfigs(kafka);
        _topics = new TopicsEndpoint(kafka, offsets, configs);
        _publish = new PublishEndpoint(kafka, configs);
        _details = new TopicDetailsEndpoint(kafka, offsets, configs);
        _transactions = new TransactionsEndpoint(kafka);
        _fetch = new FetchEndpoint(kafka, offsets);
        _members = new MembersEndpoint(kafka);
        _groups = new GroupsEndpoint(kafka, offsets, _members, _fetch);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.Limits.MaxRequestBodySize = BodyBytesMax;
            options.Listen(IPAddress.Loopback, 0);
        });
        builder.Services.AddSingleton<IHostLifetime, OwnLifetime>();
        _web = builder.Build();
        _web.Run(HandleAsync);
    }

    /// <summary>Where it listens.</summary>
    public string Address => _web.Urls.First();

    public static async Task<BridgeServer> StartAsync(KafkaConnection kafka, string token)
    {
        var server = new BridgeServer(kafka, token);
        await server._web.StartAsync();
        return server;
    }

    /// <summary>
    /// Lets members leave their groups. What is still on its way to the cluster ends before: nobody waits for it any more, and who comes next
    /// looks how far it came.
    /// </summary>
    public async Task LeaveAsync()
    {
        _publish.Dispose();
        _transactions.Dispose();
        await _members.CloseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        _fetch.Dispose();
        _publish.Dispose();
    }

    private async Task HandleAsync(HttpContext context)
    {
        try
        {
            byte[] shown = Encoding.ASCII.GetBytes(context.Request.Headers.Authorization.ToString());
            if (!CryptographicOperations.FixedTimeEquals(shown, _authorization))
            {
                throw new BridgeProblem(
                    StatusCodes.Status401Unauthorized, WiberErrorCodes.Unauthorized,
                    "wiber-kafka accepts requests only from the program that started it");
            }

            string[] path = context.Request.Path.Value!.Split('/')[1..];
            if (path is ["v1", "groups", var group, ..])
            {
                path[2] = GroupSegment.Decode(group);
            }

            await RouteAsync(context, path);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // Nobody waits for the answer any more.
        }
        catch (BridgeProblem problem)
        {
            await WriteAsync(context, problem);
        }
        catch (KafkaException error)
        {
            await WriteAsync(context, BridgeProblem.Of(error, _kafka));
        }
        catch (Exception error) when (error is JsonException or FormatException or BadHttpRequestException)
        {
            await WriteAsync(context, BridgeProblem.Invalid(error.Message));
        }
#pragma warning disable CA1031 // Whoever asked hears what went wrong: nobody reads what this program prints.
        catch (Exception error)
#pragma warning restore CA1031
        {
            await WriteAsync(context, new BridgeProblem(
                StatusCodes.Status500InternalServerError, "internal_error",
                $"wiber-kafka encountered an internal error; please report it: {error}"));
        }
    }

    private Task RouteAsync(HttpContext context, string[] path) => (context.Request.Method, path) switch
    {
        ("GET", ["healthz"]) => HandleHealthAsync(context),
        ("GET", ["v1", "status"]) => HandleStatusAsync(context),
        ("GET", ["v1", "brokers"]) => HandleBrokersAsync(context),
        ("GET", ["v1", "topics"]) => _topics.ListAsync(context),
        ("POST", ["v1", "topics"]) => _topics.CreateAsync(context),
        ("GET", ["v1", "topics", var topic]) => _topics.DescribeAsync(context, topic),
        ("PATCH", ["v1", "topics", var topic]) => _topics.AlterAsync(context, topic),
        ("DELETE", ["v1", "topics", var topic]) => _topics.DeleteAsync(context, topic),
        ("GET", ["v1", "topics", var topic, "messages"]) => _fetch.HandleAsync(context, topic),
        ("POST", ["v1", "topics", var topic, "messages"]) => _publish.HandleMessagesAsync(context, topic),
        ("GET", ["v1", "topics", var topic, "details"]) => _details.HandleAsync(context, topic),
        ("POST", ["v1", "transactions", var id, "init"]) => _transactions.InitAsync(context, id),
        ("POST", ["v1", "transactions", var id, "commit"]) => _transactions.CommitAsync(context, id),
        ("POST", ["v1", "batches"]) => _publish.HandleBatchAsync(context),
        ("DELETE", ["v1", "topics", _, "messages", _]) => throw BridgeProblem.NeedsWiber(
            "Apache Kafka cannot delete a single message; this requires a Wiber cluster"),
        ("GET", ["v1", "groups"]) => _groups.ListAsync(context),
        ("GET", ["v1", "groups", var group]) => _groups.DescribeAsync(context, group),
        ("DELETE", ["v1", "groups", var group]) => _groups.DeleteAsync(context, group),
        ("POST", ["v1", "groups", var group, "reset"]) => _groups.ResetAsync(context, group),
        ("POST", ["v1", "groups", var group, "commits"]) => _groups.CommitAsync(context, group),
        ("POST", ["v1", "groups", _, "attempts"]) => throw BridgeProblem.NeedsWiber(
            "Apache Kafka does not count delivery attempts; attempt limits and dead letters require a Wiber cluster"),
        ("PUT", ["v1", "groups", var group, "members", var member]) => _members.JoinAsync(context, group, member),
        ("POST", ["v1", "groups", var group, "members", var member, "heartbeat"]) => _members.HeartbeatAsync(context, group, member),
        ("DELETE", ["v1", "groups", var group, "members", var member]) => _members.LeaveAsync(context, group, member),
        _ => throw BridgeProblem.NeedsWiber("Apache Kafka does not support this operation; it requires a Wiber cluster"),
    };

    /// <summary>A connection on loopback does not die silently, so the reported age covers every request.</summary>
    private Task HandleHealthAsync(HttpContext context)
    {
        context.Response.Headers[WiberHeaders.Progress] = _kafka.Transfers.IsTransferring ? $"{int.MaxValue} {int.MaxValue}" : null;
        return Task.CompletedTask;
    }

    /// <summary>A cluster that answers counts as one node that leads.</summary>
    private async Task HandleStatusAsync(HttpContext context)
    {
        string name = (await _kafka.DescribeClusterAsync()).ClusterId;
        var status = new NodeStatus { Cluster = name, Node = _kafka.Brokers, Role = "leader", Term = 0 };
        await context.Response.WriteAsJsonAsync(
            status, WiberJsonContext.Default.NodeStatus, cancellationToken: context.RequestAborted);
    }

    private async Task HandleBrokersAsync(HttpContext context)
    {
        DescribeClusterResult cluster = await _kafka.DescribeClusterAsync();
        var status = new ClusterStatus
        {
            Cluster = cluster.ClusterId,
            Kafka = _kafka.Brokers,
            Nodes =
            [
                .. cluster.Nodes.OrderBy(broker => broker.Id).Select(broker => new ClusterNodeStatus
                {
                    Id = $"{broker.Id}", Url = $"{KafkaPlace.Scheme}{new KafkaAddress(broker.Id, broker.Host, broker.Port)}",
                    State = "up",
                }),
            ],
        };
        await context.Response.WriteAsJsonAsync(
            status, WiberJsonContext.Default.ClusterStatus, cancellationToken: context.RequestAborted);
    }

    private async Task WriteAsync(HttpContext context, BridgeProblem problem)
    {
        if (context.Response.HasStarted)
        {
            context.Abort();
            return;
        }

        context.Response.StatusCode = problem.Status;
        await context.Response.WriteAsJsonAsync(
            new ProblemDocument { Status = problem.Status, Code = problem.Code, Detail = problem.Message },
            WiberJsonContext.Default.ProblemDocument,
            "application/problem+json",
            context.RequestAborted);
    }

    /// <summary>Ends when its user does, and not by signals: see <see cref="Program"/>.</summary>
    private sealed class OwnLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

/// <summary>How long to wait for a Kafka cluster.</summary>
internal static class KafkaTimes
{
    /// <summary>A client of Wiber waits three seconds for an answer, and is to hear why there is none.</summary>
    public static readonly TimeSpan Answer = TimeSpan.FromSeconds(2);

    /// <summary>After a failure: the client's last try is to be answered, too.</summary>
    public static readonly TimeSpan AnswerAgain = TimeSpan.FromMilliseconds(700);

    /// <summary>What changes something may take longer.</summary>
    public static readonly TimeSpan Change = TimeSpan.FromSeconds(6);
}
