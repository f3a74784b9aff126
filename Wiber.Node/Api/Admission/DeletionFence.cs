using Wiber.Node.Broker.Commands;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Keeps deletions and the commands that need a queue from being in flight together. When they are applied, these commands create a
/// missing queue, as they did in earlier releases, so a deletion must not come between their admission and their entry.
/// </summary>
internal sealed class DeletionFence
{
    private readonly Lock _gate = new();
    private Task _deletions = Task.CompletedTask;
    private Task _uses = Task.CompletedTask;

    /// <summary>Admits and proposes a command after the earlier ones of the other kind have ended.</summary>
    public async Task<T> RunAsync<T>(BrokerCommand command, Func<Task<T>> propose)
    {
        bool isDeletion = command is DeleteGroup or DeleteTopic;
        if (!isDeletion && command is not (JoinGroup { IsQueue: true } or LimitQueue))
        {
            return await propose();
        }

        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await Enter(isDeletion, ended.Task);
            return await propose();
        }
        finally
        {
            ended.SetResult();
        }
    }

    private Task Enter(bool isDeletion, Task ended)
    {
        lock (_gate)
        {
            if (isDeletion)
            {
                _deletions = Task.WhenAll(_deletions, ended);
                return _uses;
            }

            _uses = Task.WhenAll(_uses, ended);
            return _deletions;
        }
    }
}
