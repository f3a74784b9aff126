using System.Runtime.CompilerServices;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Logs;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Logs;

/// <summary>
/// Reads a node's log: from its file if the node runs on this machine, and otherwise over the API, which requires an admin token
/// if the cluster uses tokens. If the node does not respond, the file that it left in its data directory is read,
/// unless the node is installed in another directory.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="connect">Returns a client of the cluster, which the caller owns. It is not called for a local process.</param>
/// <param name="isRaw">True to return lines unchanged; false to format JSON lines as readable text.</param>
internal sealed class NodeLog(NodeConfig node, Func<WiberClient> connect, bool isRaw = false)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private string FilePath => NodeFiles.ConsoleLog(node.DataDirectory);

    private bool RunsHere => NodePidFile.FindCurrent(node.DataDirectory) is not null;

    /// <summary>Reads the last lines.</summary>
    /// <exception cref="FileNotFoundException">The node belongs on this machine, and has never run.</exception>
    /// <exception cref="WiberApiException">The node did not respond, or rejected the request.</exception>
    public async IAsyncEnumerable<string> ReadTailAsync(
        long lineCount, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using LogStream? stream = await OpenAsync(lineCount, isFollowing: false, cancellationToken).ConfigureAwait(false);
        if (stream is null)
        {
            // After a rotation, a running node creates the file with its next line.
            foreach (string line in RunsHere && !File.Exists(FilePath) ? [] : new LogFollower(FilePath, isRaw).ReadTail(lineCount))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return line;
            }

            yield break;
        }

        while (await stream.ReadAsync(cancellationToken).ConfigureAwait(false) is { } chunk)
        {
            foreach (string line in chunk.Lines)
            {
                yield return Show(line);
            }
        }
    }

    /// <summary>
    /// Reads the last lines and then streams new ones indefinitely. While the node is down, the method waits for it, and then
    /// resumes without losing or repeating a line.
    /// </summary>
    /// <param name="lineCount">The number of existing lines to start with.</param>
    /// <param name="report">A callback that receives one message each time the log becomes unavailable, or null.</param>
    /// <param name="cancellationToken">The token to end the stream.</param>
    /// <exception cref="WiberApiException">The node rejected the request.</exception>
    public async IAsyncEnumerable<string> FollowAsync(
        long lineCount, Func<string, Task>? report = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string? cursor = null;
        LogStream? stream = null;
        bool isReported = false;
        try
        {
            while (true)
            {
                LogChunk? chunk = null;
                try
                {
                    stream ??= cursor is null
                        ? await OpenAsync(lineCount, isFollowing: true, cancellationToken).ConfigureAwait(false)
                        : await LogStream.OpenAsync(
                            connect(), node, $"follow=true&cursor={Uri.EscapeDataString(cursor)}", cancellationToken)
                            .ConfigureAwait(false);
                    if (stream is null)
                    {
                        break;
                    }

                    chunk = await stream.ReadAsync(cancellationToken).ConfigureAwait(false);
                }
                catch (Exception error) when (error is FileNotFoundException || IsUnavailable(error))
                {
                    if (!isReported && report is not null)
                    {
                        string reason = (error as WiberApiException)?.Detail ?? "the node has not started yet";
                        await report($"waiting for the log of {node.Id}: {reason}").ConfigureAwait(false);
                    }

                    isReported = true;
                }

                if (chunk is null)
                {
                    stream?.Dispose();
                    stream = null;
                    await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
                    continue;
                }

                (cursor, isReported) = (chunk.Cursor, false);
                foreach (string line in chunk.Lines)
                {
                    yield return Show(line);
                }
            }
        }
        finally
        {
            stream?.Dispose();
        }

        await foreach (string line
            in new LogFollower(FilePath, isRaw).FollowAsync(lineCount, cancellationToken).ConfigureAwait(false))
        {
            yield return line;
        }
    }

    private static bool IsUnavailable(Exception error) =>
        error is WiberApiException { IsTransient: true } or WiberApiException { Code: WiberErrorCodes.OtherCluster };

    /// <summary>Requests the last lines from the node, or returns null if the local file is to be read instead.</summary>
    private async Task<LogStream?> OpenAsync(long lineCount, bool isFollowing, CancellationToken cancellationToken)
    {
        if (RunsHere)
        {
            return null;
        }

        try
        {
            string query = FormattableString.Invariant($"tail={lineCount}{(isFollowing ? "&follow=true" : "")}");
            return await LogStream.OpenAsync(connect(), node, query, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException) when (File.Exists(FilePath) && !LocalCluster.IsInstalledElsewhere(node))
        {
            return null;
        }
        catch (WiberApiException error) when (IsUnavailable(error) && HasNeverRun(error))
        {
            throw new FileNotFoundException($"{node.Id} has no log yet: {FilePath} does not exist", FilePath, error);
        }
    }

    /// <summary>A listener that does not respond may be the node, running from another directory.</summary>
    private bool HasNeverRun(WiberApiException error) => LocalCluster.IsLocal(node) && !LocalCluster.IsInstalledElsewhere(node)
        && (error.Code == WiberErrorCodes.OtherCluster || !LocalCluster.HasListener(node));

    private string Show(string line) => isRaw ? line : JsonLogLine.ToText(line);
}
