using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Admin.Processes;
using Wiber.Client.Security;

namespace Wiber.Client.Kafka;

/// <summary>
/// Connects a <see cref="WiberClient"/> to an Apache Kafka cluster through <c>wiber-kafka</c>, a bridge process that runs on
/// this machine while it is in use. Install it separately with <c>dotnet tool install --global Wiber.Kafka --source out/packages</c>.
/// <code>
/// using var kafka = await KafkaBridge.StartAsync(new KafkaPlace("broker1:9092"));
/// using WiberClient client = kafka.Connect();
/// await client.PublishAsync("orders", OutgoingMessage.Text("hello"));
/// </code>
/// Operations that Kafka does not support, such as delayed delivery, are rejected with <c>needs_wiber</c>.
/// </summary>
public sealed class KafkaBridge : IDisposable
{
    /// <summary>The environment variable that specifies the path of the bridge executable.</summary>
    public const string PathVariable = "WIBER_KAFKA";

    private const int TokenBytes = 32;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly ProgramFile Program = new("wiber-kafka", "extensions/KafkaBridge");

    private readonly Process _process;
    private readonly string _token;

    private KafkaBridge(KafkaPlace place, Process process, string token, Uri address)
    {
        Place = place;
        _process = process;
        _token = token;
        Address = address;
    }

    /// <summary>Gets the Kafka cluster.</summary>
    public KafkaPlace Place { get; }

    /// <summary>Gets the local address of the bridge's API, which requires the bridge's token.</summary>
    public Uri Address { get; }

    /// <summary>Gets a value indicating whether the bridge process has exited and a new one must be started.</summary>
    public bool HasEnded => _process.HasExited;

    /// <summary>
    /// Completes when the bridge process exits unexpectedly. Messages in flight might or might not have been stored; start a
    /// new bridge and check.
    /// </summary>
    public Task WaitForEndAsync(CancellationToken cancellationToken = default) => _process.WaitForExitAsync(cancellationToken);

    /// <summary>
    /// Starts the bridge process. It exits when this object is disposed, or at the latest when this process exits.
    /// </summary>
    /// <exception cref="FileNotFoundException">The bridge is not installed. The message explains how to install it.</exception>
    /// <exception cref="WiberApiException">A connection setting is invalid.</exception>
    public static async Task<KafkaBridge> StartAsync(KafkaPlace place, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(place);
        ProcessStartInfo start = ProgramFile.StartOf(Locate());
        start.CreateNoWindow = true;
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        start.Environment.Remove(ApiToken.Variable);
        start.Environment.Remove(ApiToken.FileVariable);
        string token = Convert.ToHexString(RandomNumberGenerator.GetBytes(TokenBytes));
        Process process = Process.Start(start)!;
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(StartTimeout);
            var request = new KafkaBridgeStart { Token = token, Brokers = place.Brokers, Settings = place.Settings };
            await WriteAsync(process, request.ToJson(), timeout.Token).ConfigureAwait(false);
            string? address = await process.StandardOutput.ReadLineAsync(timeout.Token).ConfigureAwait(false);
            if (address is null)
            {
                string reason = (await process.StandardError.ReadToEndAsync(timeout.Token).ConfigureAwait(false)).Trim();
                throw new WiberApiException("invalid_argument", null, $"{place}: {reason}");
            }

            // What it says from now on is for nobody; unread it would halt the program.
            process.ErrorDataReceived += (_, _) => { };
            process.BeginErrorReadLine();
            return new KafkaBridge(place, process, token, new Uri(address));
        }
        catch
        {
            process.Kill();
            process.Dispose();
            throw;
        }
    }

    /// <summary>Creates a client for the Kafka cluster.</summary>
    /// <param name="options">The client options, or null to use the defaults. Their token is ignored.</param>
    public WiberClient Connect(WiberClientOptions? options = null) =>
        new([Address], (options ?? new()) with { Token = _token, TokenPath = null, CertificateAuthority = "", Kafka = Place.Brokers });

    /// <summary>Stops the bridge process.</summary>
    public void Dispose()
    {
        try
        {
            // That is what it waits for.
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It has ended before.
        }

        _process.Dispose();
    }

    private static string Locate()
    {
        if (Environment.GetEnvironmentVariable(PathVariable) is { Length: > 0 } named)
        {
            return File.Exists(named)
                ? Path.GetFullPath(named)
                : throw new FileNotFoundException(
                    $"{PathVariable} is set to {named}, which does not exist; "
                    + "set this environment variable to the path of wiber-kafka, or unset it", named);
        }

        return Program.Find(ProgramFile.FindRunning())
            ?? ConsoleExecutable.InstallDirectories.Select(each => Path.Combine(each, Program.FileName)).FirstOrDefault(File.Exists)
            ?? throw new FileNotFoundException(
                "connecting to a Kafka cluster requires the wiber-kafka bridge, which was not found; install it with: dotnet "
                    + "tool install --global Wiber.Kafka --source out/packages (see docs/guides/installation.md)", Program.FileName);
    }

    private static async Task WriteAsync(Process process, string request, CancellationToken cancellationToken)
    {
        try
        {
            await process.StandardInput.WriteLineAsync(request.AsMemory(), cancellationToken).ConfigureAwait(false);
            await process.StandardInput.FlushAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // It has ended, and says why on its standard error.
        }
    }
}

/// <summary>Represents the startup request that <c>wiber-kafka</c> reads from its standard input.</summary>
internal sealed record KafkaBridgeStart
{
    /// <summary>Gets the token that clients must present to the bridge.</summary>
    public required string Token { get; init; }

    /// <summary>Gets the bootstrap servers.</summary>
    public required string Brokers { get; init; }

    /// <summary>Gets additional librdkafka settings.</summary>
    public required IReadOnlyDictionary<string, string> Settings { get; init; }

    /// <summary>Parses the request from a line of JSON.</summary>
    /// <exception cref="JsonException">The line is not a valid request.</exception>
    public static KafkaBridgeStart Read(string json) => JsonSerializer.Deserialize(json, KafkaJsonContext.Default.KafkaBridgeStart)
        ?? throw new JsonException("the startup settings sent to the wiber-kafka bridge must be a JSON object, not null");

    /// <summary>Serializes the request as one line of JSON.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, KafkaJsonContext.Default.KafkaBridgeStart);

    /// <summary>Returns the type name only, because the request includes secrets.</summary>
    public override string ToString() => nameof(KafkaBridgeStart);
}

/// <summary>Writes what programs on one machine tell each other, without reflection.</summary>
[JsonSerializable(typeof(KafkaBridgeStart))]
internal sealed partial class KafkaJsonContext : JsonSerializerContext;
