using System.Text.Json;
using Wiber.Client.Api;

namespace Wiber.Client.Logs;

/// <summary>The response of <c>GET /v1/nodes/{id}/log</c>: one <see cref="LogChunk"/> per line.</summary>
internal sealed class LogStream(Uri node, HttpResponseMessage response) : IDisposable
{
    /// <summary>A node sends an empty chunk every two seconds.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    private StreamReader? _reader;

    /// <summary>Returns the next chunk, or null at the end of the response.</summary>
    /// <exception cref="WiberApiException">The connection was lost or is silent.</exception>
    public async Task<LogChunk?> ReadAsync(CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(SilenceMax);
        try
        {
            _reader ??= new StreamReader(await response.Content.ReadAsStreamAsync(silence.Token).ConfigureAwait(false));
            return await _reader.ReadLineAsync(silence.Token).ConfigureAwait(false) is { } line
                ? JsonSerializer.Deserialize(line, WiberJsonContext.Default.LogChunk)
                : null;
        }
        catch (Exception error) when (error is IOException or HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new WiberApiException(WiberErrorCodes.Unreachable, null, $"{node.Authority} stopped responding", error);
        }
        catch (JsonException error)
        {
            throw new WiberApiException(
                WiberErrorCodes.InvalidAnswer, null, $"cannot parse the log from {node.Authority}: {error.Message}", error);
        }
    }

    public void Dispose()
    {
        _reader?.Dispose();
        response.Dispose();
    }
}
