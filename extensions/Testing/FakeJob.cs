using Microsoft.Extensions.DependencyInjection;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Hosting;

namespace Wiber.Client.Testing;

/// <summary>
/// Represents a job without a cluster: one that a <see cref="FakeJobStarter"/> has recorded, or one that a test creates to call a
/// handler.
/// </summary>
/// <param name="queue">The queue name.</param>
/// <param name="id">The job's ID.</param>
public sealed class FakeJob(string queue, string id)
{
    private FakeAttempt? _attempt;

    /// <summary>Gets the queue name.</summary>
    public string Queue => queue;

    /// <summary>Gets the ID. That of a child begins with its parent's ID and a slash, unless it was generated.</summary>
    public string Id => id;

    /// <summary>Gets the object that the job was started with.</summary>
    public object? Payload { get; internal init; }

    /// <summary>Gets the key, or null.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the delay that the job was started with, or null.</summary>
    public TimeSpan? Delay { get; internal init; }

    /// <summary>Gets the parent of a child or a follow-up as <c>QUEUE/ID</c>, or null.</summary>
    public string? Parent { get; internal init; }

    /// <summary>Gets a value indicating whether the job is a follow-up, which waits for its parent's run.</summary>
    public bool IsFollowUp { get; internal init; }

    /// <summary>
    /// Gets or sets the <see cref="QueueJob.State"/> that the starter reports. A cancellation or retry also sets it.
    /// </summary>
    public string State { get; set; } = JobStatus.Waiting.ToName();

    /// <summary>Gets or sets the result that the starter reports while the state is <c>done</c>.</summary>
    public object? Result { get; set; }

    /// <summary>
    /// Gets the delay that the handler of the latest context passed to <see cref="Message.Postpone"/>, or null.
    /// </summary>
    public TimeSpan? Postponement => _attempt?.Postponement;

    /// <summary>
    /// Gets the reason that the handler of the latest context passed to <see cref="Message.FailPermanently"/>, or null.
    /// </summary>
    public string? PermanentError => _attempt?.PermanentError;

    /// <summary>
    /// Creates the context of a new attempt, to pass to a handler. The message has no payload, and its output is discarded.
    /// </summary>
    /// <param name="services">The services of <see cref="MessageContext.Get"/>, or null for none.</param>
    /// <param name="attempt">The <see cref="Message.Attempt"/>.</param>
    /// <param name="run">The <see cref="Message.Run"/> of a follow-up, or null.</param>
    public MessageContext CreateContext(IServiceProvider? services = null, int attempt = 1, RunSummary? run = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(attempt, 1);
        _attempt = new FakeAttempt(queue, (_attempt?.Lease ?? 0) + 1, run);
        var message = new Message { Topic = queue, Partition = 0, Offset = 0, Id = id, Key = Key };
        (message.Attempt, message.Origin) = (attempt, _attempt);
        return new MessageContext(message, services ?? new NoServices());
    }

    private sealed class NoServices : ISupportRequiredService, IServiceProvider
    {
        public object? GetService(Type serviceType) => null;

        public object GetRequiredService(Type serviceType) =>
            throw new InvalidOperationException(
                $"the handler needs the service {serviceType.Name}; pass services to CreateContext");
    }

    private sealed class FakeAttempt(string queue, long lease, RunSummary? run) : IRunningJob
    {
        public string Queue => queue;

        public long Lease => lease;

        public RunSummary? Run => run;

        public TimeSpan? Postponement { get; private set; }

        public string? PermanentError { get; private set; }

        public bool KeepsOutput => false;

        public TimeSpan? PolicyTimeLimit => null;

        public TimeSpan StopNotice => TimeSpan.Zero;

        public void Postpone(TimeSpan delay) => Postponement = RunningJob.RequirePostponement(delay);

        public void FailPermanently(string reason) => PermanentError = reason ?? throw new ArgumentNullException(nameof(reason));

        public void Print(ReadOnlySpan<char> text)
        {
        }

        public void SetProgress(string? text)
        {
        }

        public void SetOutput(OutgoingMessage output, bool isTruncated)
        {
        }

        public Task StoreOutputAsync(OutgoingMessage output, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
