using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Wiber.Client.Hosting;

/// <summary>Provides extension methods that register hosted consumers.</summary>
public static class WiberConsumerExtensions
{
    /// <summary>
    /// Registers a consumer that handles the messages of a topic while the host runs. It can start before the cluster does, and
    /// resumes after any cluster failure. On shutdown, messages in flight are finished and committed first.
    /// </summary>
    /// <typeparam name="T">The message type, which is deserialized from JSON.</typeparam>
    /// <param name="services">The service collection, after a call to <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="topic">The topic. It does not have to exist yet.</param>
    /// <param name="group">The consumer group. Services in the same group share the messages.</param>
    /// <param name="handle">
    /// The message handler. A message succeeds if the handler returns, and fails if it throws. The token is canceled when the
    /// host's shutdown timeout expires.
    /// </param>
    /// <param name="options">The consumer options, or null to use the defaults.</param>
    public static IServiceCollection AddWiberConsumer<T>(
        this IServiceCollection services,
        string topic,
        string group,
        Func<T, MessageContext, CancellationToken, Task> handle,
        WiberConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentNullException.ThrowIfNull(handle);
        var consumer = new ConsumerDescription<T>(topic, group, handle, options ?? new WiberConsumerOptions());
        consumer.Options.Require();
        var types = (TopicTypes?)services.FirstOrDefault(service => service.ServiceType == typeof(TopicTypes))?.ImplementationInstance;
        if (types is null)
        {
            throw new InvalidOperationException("call AddWiber before AddWiberConsumer");
        }

        types.AddConsumer(typeof(T), topic, consumer.Options.DeadLetterTopic);

        // Native programs cannot make one for a struct out of the general one.
        services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return services.AddSingleton<IHostedService>(
            provider => ActivatorUtilities.CreateInstance<ConsumerService<T>>(provider, consumer));
    }
}

/// <summary>What a consumer of a service does.</summary>
internal sealed record ConsumerDescription<T>(
    string Topic, string Group, Func<T, MessageContext, CancellationToken, Task> Handle, WiberConsumerOptions Options)
{
    /// <summary>Nullable reference types are erased at run time, so only a nullable value type shows that it accepts null.</summary>
    public bool ReceivesNull { get; } = Options.ReceiveNull || Nullable.GetUnderlyingType(typeof(T)) is not null;
}
