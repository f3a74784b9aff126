using Microsoft.Extensions.DependencyInjection;

namespace Wiber.Client.Hosting;

/// <summary>Provides a handler with the stored message and its services. Tests can create an instance directly.</summary>
/// <param name="message">The stored message, with its key, ID, headers, timestamp and position.</param>
/// <param name="services">The services scoped to this message. They are disposed after the handler completes.</param>
public sealed class MessageContext(Message message, IServiceProvider services)
{
    /// <summary>Gets the stored message, with its key, ID, headers, timestamp and position.</summary>
    public Message Message => message;

    /// <summary>Gets the services scoped to this message. They are disposed after the handler completes.</summary>
    public IServiceProvider Services => services;

    /// <summary>Gets a service from the scope of this message.</summary>
    /// <exception cref="InvalidOperationException">No service of this type is registered.</exception>
    public T Get<T>()
        where T : notnull => services.GetRequiredService<T>();
}
