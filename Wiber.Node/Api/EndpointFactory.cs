using System.Diagnostics.CodeAnalysis;

namespace Wiber.Node.Api;

/// <summary>Creates endpoints and their connections. Each lists the services that it uses in its constructor.</summary>
internal static class EndpointFactory
{
    /// <summary>Takes each constructor parameter from the arguments, or else from the registered services.</summary>
    public static T Create<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this IServiceProvider services, params object[] arguments) => ActivatorUtilities.CreateInstance<T>(services, arguments);
}
