using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Net;
using Wiber.Gateway.Hosting;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options that say where a gateway listens.</summary>
internal sealed class GatewayPlace
{
    private readonly Option<int?> _port = NumberOption.Port(
        "--port", $"The dashboard port. Default: {GatewayOptions.PortVariable} if set, otherwise {GatewayOptions.PortDefault}.");

    private readonly Option<IPAddress> _address = new("--address")
    {
        Description = "The local IP address to listen on. Default: 127.0.0.1, which only this machine can reach.",
        HelpName = "IP",
        DefaultValueFactory = _ => IPAddress.Loopback,
        CustomParser = ParseAddress,
    };

    private readonly Option<bool> _allowPlaintext = new("--allow-plaintext")
    {
        Description = "Allow other machines to access the dashboard without TLS.",
    };

    public static GatewayPlace AddTo(Command command)
    {
        var place = new GatewayPlace();
        command.AddOptions(place._port, place._address, place._allowPlaintext);
        return place;
    }

    /// <summary>Where the gateway is to listen.</summary>
    /// <exception cref="CommandException">The environment names no port.</exception>
    public (IPAddress Address, int Port) Of(CommandContext context) => (
        context.Arguments.GetRequiredValue(_address),
        context.Arguments.GetValue(_port) ?? PortOf(Environment.GetEnvironmentVariable(GatewayOptions.PortVariable)));

    /// <summary>Whether other machines may reach it without TLS.</summary>
    public bool IsPlaintextAllowed(CommandContext context) => context.Arguments.GetValue(_allowPlaintext);

    /// <summary>The port that the environment names.</summary>
    internal static int PortOf(string? variable) => string.IsNullOrEmpty(variable)
        ? GatewayOptions.PortDefault
        : ushort.TryParse(variable, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0
            ? port
            : throw new CommandException(
                ExitCode.Usage,
                $"{GatewayOptions.PortVariable} must be a port number from 1 to {ushort.MaxValue}, not \"{variable}\"");

    private static IPAddress ParseAddress(ArgumentResult result)
    {
        string text = result.Tokens[0].Value;
        if (IPAddress.TryParse(text, out IPAddress? address))
        {
            return address;
        }

        result.AddError($"--address must be an IP address such as 127.0.0.1 or 0.0.0.0, not \"{text}\"");
        return IPAddress.Loopback;
    }
}
