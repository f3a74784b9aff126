using System.Runtime.InteropServices;
using System.Text.Json;
using Confluent.Kafka;
using Wiber.Client.Kafka;

namespace Wiber.Kafka;

/// <summary>
/// <c>wiber-kafka</c>: speaks the API of Wiber's nodes on this machine, and Kafka's protocol to a cluster. The console and the module
/// start it, say on its standard input what it is to do (<see cref="KafkaBridgeStart"/>), and close that when they are done.
/// </summary>
internal static class Program
{
    private const int Failed = 1;
    private const int Usage = 2;

    private const string Help = """
        wiber-kafka connects the wiber CLI and the Wiber PowerShell module to an Apache Kafka cluster. They start it automatically:

          wiber send orders "hello" --kafka broker1:9092
          Connect-WiberCluster -Kafka broker1:9092
        """;

    /// <summary>How long what is under way may take when its user is done.</summary>
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(5);

    public static async Task<int> Main(string[] args)
    {
        if (args is ["--version"])
        {
            Console.WriteLine($"wiber-kafka {AppContext.GetData("Wiber.Version")}, librdkafka {Library.VersionString}");
            return 0;
        }

        if (args.Length > 0 || !Console.IsInputRedirected)
        {
            Console.WriteLine(Help);
            return args is ["--help" or "-h"] ? 0 : Usage;
        }

        // Ctrl+C is for who started it: that may still have to commit and to leave its group.
        using PosixSignalRegistration ignored = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => signal.Cancel = true);
        using var input = new StreamReader(Console.OpenStandardInput());
        try
        {
            return await RunAsync(input);
        }
        catch (Exception error) when (error is InvalidOperationException or ArgumentException or JsonException)
        {
            // What the Kafka client says of settings that it does not know.
            await Console.Error.WriteLineAsync(error.Message);
            return Usage;
        }
        catch (IOException error)
        {
            await Console.Error.WriteLineAsync(error.Message);
            return Failed;
        }
    }

    private static async Task<int> RunAsync(StreamReader input)
    {
        if (await input.ReadLineAsync() is not { Length: > 0 } line)
        {
            return Usage;
        }

        KafkaBridgeStart start = KafkaBridgeStart.Read(line);
        using var kafka = new KafkaConnection(start.Brokers, start.Settings);
        await using BridgeServer server = await BridgeServer.StartAsync(kafka, start.Token);
        await Console.Out.WriteLineAsync(server.Address);
        await Console.Out.FlushAsync();
        await input.ReadToEndAsync();
        using var hurry = new Timer(_ => Environment.Exit(Failed), null, EndTimeout, Timeout.InfiniteTimeSpan);
        await server.LeaveAsync();

        // Requests that nobody waits for would hold up an orderly end.
        Environment.Exit(0);
        return 0;
    }
}
