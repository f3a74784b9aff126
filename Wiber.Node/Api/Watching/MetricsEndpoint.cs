using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Metrics;

namespace Wiber.Node.Api.Watching;

/// <summary><c>GET /metrics</c>: the node's figures for Prometheus.</summary>
internal sealed class MetricsEndpoint(MetricRegistry metrics)
{
    public Task HandleAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        byte[] page = Encoding.UTF8.GetBytes(PrometheusText.Write(metrics.Metrics, label => label.Key switch
        {
            "topic" => caller.May(ClientAction.DescribeTopic, $"{label.Value}"),
            "group" => caller.May(ClientAction.DescribeGroup, $"{label.Value}"),
            "owner" => Authorization.MaySeeOwner(caller.Grant, $"{label.Value}"),
            _ => true,
        }));
        context.Response.ContentType = PrometheusText.ContentType;
        context.Response.ContentLength = page.Length;
        return context.Response.Body.WriteAsync(page, context.RequestAborted).AsTask();
    }
}

/// <summary><c>GET /openapi.json</c>: the OpenAPI 3.1 document of the client API, as it was when this node was built.</summary>
internal static class OpenApiEndpoint
{
    private const string ResourceName = "openapi.json";

    private static readonly byte[] Document = ReadDocument();

    public static Task HandleAsync(HttpContext context)
    {
        context.Response.ContentType = JsonAnswer.ContentType;
        context.Response.ContentLength = Document.Length;
        return context.Response.Body.WriteAsync(Document, context.RequestAborted).AsTask();
    }

    private static byte[] ReadDocument()
    {
        using Stream resource = typeof(OpenApiEndpoint).Assembly.GetManifestResourceStream(ResourceName)
            ?? throw new InvariantException($"internal error: the embedded resource {ResourceName} is missing");
        byte[] document = new byte[resource.Length];
        resource.ReadExactly(document);
        return document;
    }
}
