using Microsoft.Extensions.DependencyInjection;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>What a handler gets beside a message's value. A test can make one.</summary>
/// <param name="message">The message as it is stored: its key, id, headers, time and place.</param>
/// <param name="services">Services for this message alone; they are disposed of behind the handler.</param>
public sealed class MessageContext(Message message, IServiceProvider services)
{
    /// <summary>The message as it is stored: its key, id, headers, time and place.</summary>
    public Message Message => message;

    /// <summary>Services for this message alone; they are disposed of behind the handler.</summary>
    public IServiceProvider Services => services;

    /// <summary>A service.</summary>
    /// <exception cref="InvalidOperationException">There is none of this type.</exception>
    public T Get<T>()
        where T : notnull => services.GetRequiredService<T>();
}
