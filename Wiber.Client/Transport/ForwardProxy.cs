using System.Net;
using Wiber.Client.Configuration;

namespace Wiber.Client.Transport;

/// <summary>Interprets <see cref="WiberClientOptions.Proxy"/>.</summary>
internal static class ForwardProxy
{
    private const string Variable = "WIBER_PROXY";

    private static readonly string[] SystemVariables =
        ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "all_proxy", "no_proxy"];

    /// <summary>Returns the variables that select this process's proxy, as NAME=VALUE.</summary>
    public static string[] ListVariables() =>
        [.. ReadVariables([Variable]), .. IsSystem(Environment.GetEnvironmentVariable(Variable)) ? ListSystemVariables() : []];

    /// <summary>Returns the variables that select the proxy of other HTTP clients, as NAME=VALUE.</summary>
    public static IEnumerable<string> ListSystemVariables() => ReadVariables(SystemVariables);

    /// <summary>Returns the proxy to use, or null to connect directly.</summary>
    /// <exception cref="ClusterConfigException">The setting is invalid.</exception>
    public static IWebProxy? Find(WiberClientOptions options, ClusterConfig? config)
    {
        // The variable must not cut a shell off from its local cluster.
        bool isLocal = config is { Addresses: null } && config.Nodes.All(node => node.ClientUri.IsLoopback);
        string? text = options.Proxy ?? (isLocal ? null : Environment.GetEnvironmentVariable(Variable));
        if (string.IsNullOrEmpty(text) || options.Kafka is not null)
        {
            return null;
        }

        if (IsSystem(text))
        {
            return HttpClient.DefaultProxy;
        }

        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? address) || address is not { Scheme: "http" or "socks5", Port: > 0 })
        {
            // The value is left out, because it may contain a password.
            throw new ClusterConfigException(
                options.Proxy is null ? Variable : nameof(options.Proxy), null, null,
                "not a proxy address; specify http://HOST:PORT, socks5://HOST:PORT or \"system\"");
        }

        string[] login = [.. address.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString)];
        return new WebProxy(address.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped))
        {
            Credentials = login[0].Length == 0 ? null : new NetworkCredential(login[0], login.ElementAtOrDefault(1)),
        };
    }

    /// <summary>Whether a proxy has rejected a tunnel. The message of that error quotes the proxy's URL with its password.</summary>
    public static bool IsRejection(Exception error) =>
        error is HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError };

    /// <summary>Returns the message of a connection's error without the proxy's password.</summary>
    public static string Describe(Exception error) => IsRejection(error)
        ? $"the forward proxy returned HTTP status {(int?)((HttpRequestException)error).StatusCode}"
        : error.Message;

    private static IEnumerable<string> ReadVariables(string[] names) =>
        names.Select(name => Environment.GetEnvironmentVariable(name) is { } value ? $"{name}={value}" : null).OfType<string>();

    private static bool IsSystem(string? text) => "system".Equals(text, StringComparison.OrdinalIgnoreCase);
}
