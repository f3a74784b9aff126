using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.Protocol.Messages;

namespace Wiber.Testing.Requests;

/// <summary>An operation of the OpenAPI document. It fails on status 500, malformed JSON or a closed connection.</summary>
internal sealed class HttpOperation(JsonNode document, string path, string method) : Operation
{
    private const string Json = "application/json";
    private const string JsonLines = "application/x-ndjson";

    /// <summary>Longer request lines and headers only exercise Kestrel's limits.</summary>
    private const int ParameterCharsMax = 2_000;

    private const int QueryCharsMax = 6_000;

    private static readonly TimeSpan ReadTime = TimeSpan.FromMilliseconds(50);

    private readonly JsonNode _operation = document["paths"]![path]![method]!;

    public override string Name => (string)_operation["operationId"]!;

    public override bool HasInput =>
        path.Contains('{') || path == PublishFrame.Path || (_operation["parameters"] ?? _operation["requestBody"]) is not null;

    public override bool RequiresSecurity =>
        EndsNode || path.Split('/') is [_, "v1", "token" or "tokens" or "quotas" or "certificate", ..];

    protected override bool MayWait => Name is "fetch" or "fetchBatches" or "stream" or "heartbeat" or "leaseJobs" or "waitForReads";

    /// <summary>A run treats a node that stops as a failure, so these requests always have <c>validateOnly=true</c>.</summary>
    private bool EndsNode => Name is "stopNode" or "restartNode";

    /// <summary>Every operation of the document that the node serves.</summary>
    public static async Task<IEnumerable<Operation>> ListAsync(NodeClient node, CancellationToken cancellationToken)
    {
        string json = await node.Http.GetStringAsync(new Uri(node.Node.ClientUri, "/openapi.json"), cancellationToken);
        JsonNode document = JsonNode.Parse(json)!;

        // JsonNode creates its children lazily, and concurrent callers share this document.
        Materialize(document);
        return
            from path in document["paths"]!.AsObject()
            from method in path.Value!.AsObject()
            where method.Key != "parameters"
            select new HttpOperation(document, path.Key, method.Key);

        static void Materialize(JsonNode? parent)
        {
            IEnumerable<JsonNode?> children =
                parent is JsonObject members ? members.Select(member => member.Value) : parent as JsonArray ?? [];
            children.ToList().ForEach(Materialize);
        }
    }

    protected override GeneratedRequest Generate(NodeClient node, Episode episode, Choices choices)
    {
        var values = new JsonValueGenerator(document, node.Nodes, choices.OneOf(node.Nodes), episode, choices);
        var headers = new Dictionary<string, string>();
        string target = GenerateTarget(values, choices, headers);
        byte[]? body = GenerateBody(values, episode, choices, headers);
        bool isText = headers.GetValueOrDefault("Content-Type") is Json or JsonLines;
        string description = $"{method.ToUpperInvariant()} {target} {string.Join(' ', headers)} "
            + (isText ? Encoding.UTF8.GetString(body!) : Convert.ToHexString(body ?? []));
        if (body is not null && choices.IsPresent(0.1))
        {
            (body, headers["Content-Encoding"]) = (KafkaPayloads.Compress(body), "gzip");
        }

        if (path == PublishFrame.Path)
        {
            (headers["Connection"], headers["Upgrade"]) = ("Upgrade", PublishFrame.Protocol);
        }

        byte[]? frame = path == PublishFrame.Path ? MessageBatches.PublishRequest(episode, choices) : null;
        return new GeneratedRequest(description + Convert.ToHexString(frame ?? []), async cancellationToken =>
        {
            var uri = new Uri(
                node.Node.ClientUri.GetLeftPart(UriPartial.Authority) + target,
                new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
            using var request = new HttpRequestMessage(new HttpMethod(method.ToUpperInvariant()), uri);

            // Kestrel rejects a path with NUL and closes the connection without reading the body, which would hide its response.
            bool hasNulInPath = uri.AbsolutePath.Contains("%00", StringComparison.Ordinal);
            request.Content = body is null ? null : new ByteArrayContent(hasNulInPath ? [] : body);
            foreach ((string name, string value) in headers)
            {
                _ = request.Headers.TryAddWithoutValidation(name, value) || request.Content!.Headers.TryAddWithoutValidation(name, value);
            }

            using HttpResponseMessage response =
                await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
            return response.StatusCode == HttpStatusCode.SwitchingProtocols
                ? await PublishAsync(await response.Content.ReadAsStreamAsync(cancellationToken), frame!, cancellationToken)
                : await ClassifyAsync(response, episode, cancellationToken);
        });
    }

    private static Outcome OutcomeOf(int status, string? code) => status switch
    {
        < 300 => Outcome.Success,
        500 => Outcome.Failed("status 500"),
        _ => Outcome.Rejected(code ?? $"status {status}"),
    };

    private static async Task<Outcome> PublishAsync(Stream connection, byte[] frame, CancellationToken cancellationToken)
    {
        await connection.WriteAsync(frame, cancellationToken);
        byte[] header = new byte[PublishFrame.AnswerHeaderBytes];
        await connection.ReadExactlyAsync(header, cancellationToken);
        return OutcomeOf(PublishFrame.ReadAnswer(header.AsSpan(PublishFrame.LengthBytes)).Status, null);
    }

    private static async Task<Outcome> ClassifyAsync(HttpResponseMessage response, Episode episode, CancellationToken cancellationToken)
    {
        Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        if (response.Content.Headers.ContentType?.MediaType is not (Json or "application/problem+json"))
        {
            // A stream has no end and a backup is large: read for a moment, then disconnect.
            using var reading = new CancellationTokenSource(ReadTime);
            await body.CopyToAsync(Stream.Null, reading.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return OutcomeOf((int)response.StatusCode, null);
        }

        try
        {
            using JsonDocument json = await JsonDocument.ParseAsync(body, new JsonDocumentOptions { MaxDepth = 2_000 }, cancellationToken);
            Remember(json.RootElement, episode);
            bool hasCode = !response.IsSuccessStatusCode && json.RootElement.TryGetProperty("code", out _);
            return OutcomeOf((int)response.StatusCode, hasCode ? json.RootElement.GetProperty("code").GetString() : null);
        }
        catch (JsonException)
        {
            return Outcome.Failed("malformed JSON");
        }
    }

    private static void Remember(JsonElement response, Episode episode)
    {
        if (response.ValueKind != JsonValueKind.Object)
        {
            return;
        }

        foreach (JsonProperty property in response.EnumerateObject())
        {
            if (property.Value.ValueKind is JsonValueKind.Number or JsonValueKind.String)
            {
                episode.Remember(property.Name, property.Value.ToString());
            }
            else if (property is { Name: "partitions", Value.ValueKind: JsonValueKind.Array })
            {
                Remember(property.Value.EnumerateArray().FirstOrDefault(), episode);
            }
            else if (property is { Name: "transactions", Value.ValueKind: JsonValueKind.Array })
            {
                Remember(property.Value.EnumerateArray().FirstOrDefault(IsOwnTransaction), episode);
            }
        }

        bool IsOwnTransaction(JsonElement open) => open.GetProperty("transactionalId").ValueEquals(episode.TransactionalId);
    }

    private string GenerateTarget(JsonValueGenerator values, Choices choices, Dictionary<string, string> headers)
    {
        JsonNode[] parameters =
        [
            .. new[] { document["paths"]![path]!["parameters"], _operation["parameters"] }
                .SelectMany(list => list?.AsArray() ?? [])
                .Select(parameter => JsonValueGenerator.Resolve(document, parameter!)),
        ];
        string target = path;
        var query = new StringBuilder(EndsNode ? "?validateOnly=true" : "");
        foreach (JsonNode parameter in parameters)
        {
            (string name, string location) = ((string)parameter["name"]!, (string)parameter["in"]!);
            bool isPresent = (bool?)parameter["required"] == true
                ? location == "path" || !choices.IsOdd()
                : choices.IsPresent(Math.Min(0.5, 3.0 / parameters.Length));
            if (!isPresent || (EndsNode && name == "validateOnly"))
            {
                continue;
            }

            bool isTransactionalId = name == "id" && path.StartsWith("/v1/transactions", StringComparison.Ordinal);
            foreach (string value in values.GenerateParameter(parameter["schema"]!, isTransactionalId ? "transactionalId" : name)
                .TakeWhile(_ => query.Length < QueryCharsMax))
            {
                string escaped = Uri.EscapeDataString(value);
                escaped = escaped[..Math.Min(escaped.Length, ParameterCharsMax)];
                if (location == "query")
                {
                    query.Append(query.Length == 0 ? '?' : '&').Append(name).Append('=').Append(escaped);
                }
                else if (location == "header")
                {
                    headers[name] = escaped;
                }
                else
                {
                    target = target.Replace($"{{{name}}}", escaped, StringComparison.Ordinal);
                }
            }
        }

        if (_operation["responses"]!["200"]?["content"] is JsonObject { Count: > 1 } formats && choices.IsPresent(0.3))
        {
            headers["Accept"] = formats.Last().Key;
        }

        return target + query;
    }

    private byte[]? GenerateBody(JsonValueGenerator values, Episode episode, Choices choices, Dictionary<string, string> headers)
    {
        if (_operation["requestBody"]?["content"] is not JsonObject formats)
        {
            return null;
        }

        string format = headers["Content-Type"] = (choices.IsPresent(0.3) ? formats.Last() : formats.First()).Key;
        return format switch
        {
            Json => Encoding.UTF8.GetBytes(Generate()),
            JsonLines => Encoding.UTF8.GetBytes($"{Generate()}\n{Generate()}\n"),
            _ => MessageBatches.Frames(episode, choices),
        };

        string Generate() => values.Generate(formats[Json]!["schema"]!, "");
    }
}
