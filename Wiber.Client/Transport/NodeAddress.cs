namespace Wiber.Client.Transport;

/// <summary>Works with a base address, which may have a path prefix.</summary>
internal static class NodeAddress
{
    public static string Format(Uri address) => address.GetLeftPart(UriPartial.Path).TrimEnd('/');

    /// <summary>Removes a trailing slash, so that the result equals the address that <see cref="Format"/> returns.</summary>
    public static Uri Normalize(Uri address) => new(Format(address));

    public static Uri Append(Uri address, string pathAndQuery) =>
        address.AbsolutePath == "/" ? new Uri(address, pathAndQuery) : new Uri($"{Format(address)}/{pathAndQuery.TrimStart('/')}");
}
