using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.Admin.Logs;

/// <summary>The response of <c>GET /v1/nodes/{id}/log</c>: one <see cref="LogChunk"/> per line.</summary>
internal sealed class LogStream(Uri node, HttpResponseMessage response, TimeSpan? silenceMax = null) : IDisposable
{
    /// <summary>A node sends an empty chunk every two seconds.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    private byte[] _buffer = new byte[16 * 1024];
    private int _length;
    private Stream? _body;

    public static async Task<LogStream> OpenAsync(WiberClient client, NodeConfig node, string query, CancellationToken cancellationToken) =>
        new(node.ClientUri, await client.OpenLogAsync(node, query, cancellationToken).ConfigureAwait(false));

    /// <summary>Returns the next chunk, or null at the end of the response.</summary>
    /// <exception cref="WiberApiException">The connection was lost or is silent.</exception>
    public async Task<LogChunk?> ReadAsync(CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            _body ??= await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
            int end;
            while ((end = Array.IndexOf(_buffer, (byte)'\n', 0, _length)) < 0)
            {
                Array.Resize(ref _buffer, _length == _buffer.Length ? _length * 2 : _buffer.Length);
                silence.CancelAfter(silenceMax ?? SilenceMax);
                int read = await _body.ReadAsync(_buffer.AsMemory(_length), silence.Token).ConfigureAwait(false);
                if (read == 0 && _length == 0)
                {
                    return null;
                }

                _length += read > 0 ? read : throw new EndOfStreamException();
            }

            LogChunk? chunk = JsonSerializer.Deserialize(_buffer.AsSpan(0, end), WiberJsonContext.Default.LogChunk);
            _length -= end + 1;
            Array.Copy(_buffer, end + 1, _buffer, 0, _length);
            return chunk;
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
        _body?.Dispose();
        response.Dispose();
    }
}
