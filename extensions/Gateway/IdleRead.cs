namespace Wiber.Gateway;

/// <summary>Reads a body whose sender may go silent without closing its connection.</summary>
internal static class IdleRead
{
    /// <summary>Twice the interval at which a node sends keep-alives on an event stream.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <exception cref="IOException">No byte arrived within the timeout.</exception>
    public static async ValueTask<int> ReadAsync(Stream source, Memory<byte> buffer, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        idle.CancelAfter(timeout);
        try
        {
            return await source.ReadAsync(buffer, idle.Token);
        }
        catch (OperationCanceledException) when (idle.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"no data arrived for {timeout.TotalSeconds:0} s");
        }
    }
}
