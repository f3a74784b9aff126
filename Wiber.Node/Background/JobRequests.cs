namespace Wiber.Node.Background;

/// <summary>Holds the network requests that a job has in flight between its rounds. One thread at a time.</summary>
internal sealed class JobRequests
{
    private Task _requests = Task.CompletedTask;

    /// <summary>Returns whether the requests have ended. Rethrows their failure once, for the <see cref="FailurePolicy"/>.</summary>
    public bool IsIdle()
    {
        if (!_requests.IsCompleted)
        {
            return false;
        }

        (Task ended, _requests) = (_requests, Task.CompletedTask);
        ended.GetAwaiter().GetResult();
        return true;
    }

    public void Start(Task requests) => _requests = requests;

    /// <summary>Waits for the requests at shutdown, when their result no longer matters.</summary>
    public async Task DrainAsync() => await _requests.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
