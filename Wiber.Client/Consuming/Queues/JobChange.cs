using Wiber.Client.Api.Groups;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Retries or cancels pages of jobs for a caller that shows only numbers. Each page has the jobs of one queue.</summary>
internal sealed class JobChange(WiberClient client)
{
    private long _count;

    /// <summary>Receives the number of changed jobs after each page.</summary>
    public Func<long, Task>? Progress { get; init; }

    /// <summary>Returns the front end's way to retry a whole run. Without it, there are no <see cref="Warnings"/>.</summary>
    public Func<string, string>? FormatRetry { get; init; }

    /// <summary>See <see cref="RetryOrder.FindWarningsAsync"/>.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Why the first unchanged job was not changed, or null.</summary>
    public string? FirstError { get; private set; }

    /// <summary>Returns the number of retried jobs.</summary>
    public Task<long> RetryAsync(IAsyncEnumerable<IReadOnlyList<QueueJob>> pages, CancellationToken cancellationToken) =>
        RunAsync(
        RetryOrder.ApplyAsync(client, pages, FormatRetry, Warnings.Add, cancellationToken),
        (control, jobs) => control.RetryAsync(jobs, cancellationToken));

    /// <summary>Returns the number of cancelled jobs.</summary>
    public Task<long> CancelAsync(IAsyncEnumerable<IReadOnlyList<QueueJob>> pages, CancellationToken cancellationToken) =>
        RunAsync(pages, (control, jobs) => control.CancelAsync([.. jobs.Select(job => job.ToRange())], cancellationToken));

    private async Task<long> RunAsync(
        IAsyncEnumerable<IReadOnlyList<QueueJob>> pages,
            Func<JobControl, IReadOnlyList<QueueJob>, Task<IReadOnlyList<QueueJob>>> change)
    {
        await foreach (IReadOnlyList<QueueJob> page in pages.ConfigureAwait(false))
        {
            var control = new JobControl(client, page[0].Queue, _ => { });
            _count += (await change(control, page).ConfigureAwait(false)).Count - control.Errors.Count;
            FirstError ??= control.Errors.Values.FirstOrDefault();
            await (Progress?.Invoke(_count) ?? Task.CompletedTask).ConfigureAwait(false);
        }

        return _count;
    }
}
