using System.Diagnostics;
using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/nodes/{id}/log</c>: this node's console log, as one <see cref="LogChunk"/> per line.</summary>
/// <remarks>
/// The response is a stream and not a long poll, because every admin request adds a line to the log, which would end the next
/// poll at once. Errors: 400 invalid_argument, 409 wrong_node, 503 overloaded.
/// </remarks>
internal sealed class LogEndpoint(NodeConfig nodeConfig, CancellationToken stopping)
{
    private const int TailDefault = 50;
    private const int ReadersMax = 32;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(2);

    private readonly LogChunkReader _log = new(NodeFiles.ConsoleLog(nodeConfig.DataDirectory));
    private readonly ResourceLimit _readers = new(ReadersMax);

    public async Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "tail", "cursor", "follow");
        ControlEndpoint.RequireSelf(context, nodeConfig);
        long? tail = Query.Number(request, "tail", 0, long.MaxValue);
        string? cursor = Query.Text(request, "cursor");
        bool isFollowing = Query.Choice(request, "follow", "false", "true") == "true";
        if (cursor is not null && (tail is not null || !LogChunkReader.IsCursor(cursor)))
        {
            throw new ProblemException(Problem.InvalidArgument(
                "cursor must come from an earlier response, and cannot be combined with tail"));
        }

        if (!_readers.TryTake())
        {
            throw new ProblemException(Problem.Overloaded() with
            {
                Detail = $"this node's log already has {ReadersMax} readers, which is the limit; close a monitor or a dashboard",
            });
        }

        try
        {
            context.Response.ContentType = "application/x-ndjson";
            if (!HeadRequests.IsHead(context.Response))
            {
                await SendAsync(context, cursor ?? _log.FindTail(tail ?? TailDefault), isFollowing);
            }
        }
        finally
        {
            _readers.Return();
        }
    }

    private async Task SendAsync(HttpContext context, string cursor, bool isFollowing)
    {
        long? sent = null;
        while (true)
        {
            bool isLast = !isFollowing || stopping.IsCancellationRequested;
            LogChunk chunk = _log.Read(cursor);
            cursor = chunk.Cursor;
            if (chunk.Lines.Count > 0 || sent is null || Stopwatch.GetElapsedTime(sent.Value) >= HeartbeatInterval)
            {
                byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(chunk, WiberJsonContext.Default.LogChunk), (byte)'\n'];
                await PacedBody.WriteAsync(context.Response, line, context.RequestAborted);
                sent = Stopwatch.GetTimestamp();
            }

            if (chunk.Lines.Count > 0)
            {
                continue;
            }

            if (isLast)
            {
                return;
            }

            context.RequestAborted.ThrowIfCancellationRequested();
            await Task.Delay(PollInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
