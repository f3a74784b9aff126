namespace Wiber.Client.Transport;

/// <summary>Works with a base address, which may have a path prefix.</summary>
internal static class NodeAddress
{
    /// <summary>A route of the node itself is not a prefix: released clients accept an address that ends with one.</summary>
    public static string Format(Uri address) => address.AbsolutePath.Split('/') is [_, "v1" or "healthz" or "readyz" or "metrics", ..]
        ? address.GetLeftPart(UriPartial.Authority)
        : address.GetLeftPart(UriPartial.Path).TrimEnd('/');

    /// <summary>Removes a trailing slash, so that the result equals the address that <see cref="Format"/> returns.</summary>
    public static Uri Normalize(Uri address) => new(Format(address));

    public static Uri Append(Uri address, string pathAndQuery) =>
        address.AbsolutePath == "/" ? new Uri(address, pathAndQuery) : new Uri($"{Format(address)}/{pathAndQuery.TrimStart('/')}");
}
