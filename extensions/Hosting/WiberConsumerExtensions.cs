using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Wiber.Client.Hosting;

/// <summary>Adds consumers to a service.</summary>
public static class WiberConsumerExtensions
{
    /// <summary>
    /// Handles the messages of a topic while the service runs. It may start before the cluster does, and goes on after whatever
    /// happened to it. When the service stops, messages in hand are finished and committed first.
    /// </summary>
    /// <typeparam name="T">What a message is; it is read as JSON.</typeparam>
    /// <param name="services">The services, with those of <see cref="WiberHostExtensions.AddWiber"/>.</param>
    /// <param name="topic">The topic; it need not exist yet.</param>
    /// <param name="group">Services with the same group share the messages.</param>
    /// <param name="handle">
    /// Handles a message, which is done when this ends and has failed when it throws. The token is cancelled when the service may not
    /// wait for it any longer.
    /// </param>
    /// <param name="options">How it is consumed; null for the defaults.</param>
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
            throw new InvalidOperationException("say AddWiber before AddWiberConsumer");
        }

        types.SuggestTopic(typeof(T), topic);

        // Native programs cannot make one for a struct out of the general one.
        services.TryAddSingleton<ITopic<T>, Topic<T>>();
        return services.AddSingleton<IHostedService>(
            provider => ActivatorUtilities.CreateInstance<ConsumerService<T>>(provider, consumer));
    }
}

/// <summary>What a consumer of a service does.</summary>
internal sealed record ConsumerDescription<T>(
    string Topic, string Group, Func<T, MessageContext, CancellationToken, Task> Handle, WiberConsumerOptions Options);
