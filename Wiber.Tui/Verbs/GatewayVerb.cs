using System.Net;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Gateway.Hosting;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber gateway</c>: the cluster in a browser.</summary>
internal static class GatewayVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("gateway", "Serve a web dashboard to monitor and control the cluster.", """
            Serves the dashboard and its API, and proxies the cluster's /v1 API with failover across all nodes. Press Ctrl+C to stop
            the gateway; the nodes keep running. By default only this machine can connect, and without tokens only your account
            and administrators. --address requires API tokens. Other machines then connect over TLS (see `wiber cert gateway`), or
            without encryption if you add --allow-plaintext. If the cluster uses tokens, browsers prompt for one as a password, and get
            its rights. With --json, prints {"url"} as soon as it is listening.

            Examples:
              wiber gateway
              wiber gateway --port 9000
              wiber up --web
            """);
        GatewayPlace place = GatewayPlace.AddTo(verb);
        runner.Bind(verb, context => RunAsync(context, place));
        return verb;
    }

    /// <summary>Serves until it is interrupted.</summary>
    /// <exception cref="CommandException">It cannot listen where it is told to.</exception>
    public static async Task<int> RunAsync(CommandContext context, GatewayPlace place)
    {
        (IPAddress address, int port) = place.Of(context);
        var options = new GatewayOptions
        {
            Cluster = await context.LoadClusterAsync(),
            Address = address,
            Port = port,
            AllowPlaintext = place.IsPlaintextAllowed(context),
            Client = context.ClientOptions,
        };
        if (!IPAddress.IsLoopback(address) && options.Cluster.Security.Tokens is null)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"--address {address} requires API tokens, because anyone who can reach the port could stop nodes and read messages; "
                    + "set tokens under [security] in cluster.toml, or omit --address");
        }

        try
        {
            await using GatewayHost gateway = await GatewayHost.StartAsync(options, context.CancellationToken);
            string url = gateway.Address.GetLeftPart(UriPartial.Authority);
            context.Output.WriteLine(context.IsJson
                ? JsonLine.Of(new GatewayDocument(url))
                : $"dashboard: {url}    Ctrl+C stops the dashboard; the nodes keep running");
            await context.Output.FlushAsync(context.CancellationToken);
            await TellProblemsAsync(context, options.Cluster);
            await GatewayHost.ServeAsync(context.CancellationToken);
            return ExitCode.Done;
        }
        catch (GatewayStartException error)
        {
            throw new CommandException(ExitCode.Failed, error.Message);
        }
    }

    /// <summary>Pages say which nodes are down; only who is here may know whose cluster has their ports.</summary>
    private static async Task TellProblemsAsync(CommandContext context, ClusterConfig config)
    {
        using WiberClient client = context.Connect(config);
        try
        {
            foreach (string problem in (await client.GetClusterStatusAsync(context.CancellationToken)).FindProblems())
            {
                context.Error.WriteLine(problem);
            }
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException)
        {
            // Whoever opens a page shows a token of their own; and an interrupt ends the serving in good order.
        }
    }
}
