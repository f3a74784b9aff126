namespace Wiber.Node.Api.Reading;

/// <summary>
/// Lets a long poll end an earlier one that has the same token and id. A client thereby adds to what it waits for without
/// canceling a request, which would close its HTTP/1.1 connection. Thread-safe.
/// </summary>
internal sealed class ReplaceablePolls
{
    public const int IdCharsMax = 64;

    private readonly Dictionary<(string? Token, string Id), Poll> _running = [];

    public Poll Begin(string? token, string id)
    {
        var poll = new Poll(this, (token, id));
        lock (_running)
        {
            _running.GetValueOrDefault((token, id))?.TrySetResult();
            return _running[(token, id)] = poll;
        }
    }

    /// <summary>Completes when it is replaced.</summary>
    internal sealed class Poll(ReplaceablePolls polls, (string?, string) key)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IDisposable
    {
        public void Dispose()
        {
            lock (polls._running)
            {
                if (polls._running.GetValueOrDefault(key) == this)
                {
                    polls._running.Remove(key);
                }
            }
        }
    }
}
