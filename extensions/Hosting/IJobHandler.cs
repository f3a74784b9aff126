namespace Wiber.Client.Hosting;

/// <summary>Handles the jobs of one type. Each job resolves its handler from a dependency injection scope of its own.</summary>
/// <typeparam name="T">The job type.</typeparam>
public interface IJobHandler<in T>
{
    /// <summary>Runs one attempt at a job. The job succeeds if the method returns, and fails if it throws.</summary>
    /// <param name="job">The payload.</param>
    /// <param name="context">The job's message and services.</param>
    /// <param name="cancellationToken">The token that is canceled at the time limit, by a cancellation, or by a shutdown.</param>
    public Task HandleAsync(T job, MessageContext context, CancellationToken cancellationToken);
}
