using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Client.Security;

namespace Wiber.Client.Kafka;

/// <summary>
/// Lets a <see cref="WiberClient"/> work with an Apache Kafka cluster. Between them is a program of its own, <c>wiber-kafka</c>, which
/// runs on this machine for as long as it is used. It is a package of its own, too: <c>dotnet tool install --global Wiber.Kafka</c>.
/// <code>
/// using var kafka = await KafkaBridge.StartAsync(new KafkaPlace("broker1:9092"));
/// using WiberClient client = kafka.Connect();
/// await client.PublishAsync("orders", OutgoingMessage.Text("hello"));
/// </code>
/// What a Kafka cluster cannot do, such as to deliver a message later, is refused with <c>needs_wiber</c>.
/// </summary>
public sealed class KafkaBridge : IDisposable
{
    /// <summary>Environment variable that names the program.</summary>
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

    /// <summary>The Kafka cluster.</summary>
    public KafkaPlace Place { get; }

    /// <summary>Where the program serves the API, on this machine. It answers only who has its token.</summary>
    public Uri Address { get; }

    /// <summary>Whether the program has ended, and another one is to be started.</summary>
    public bool HasEnded => _process.HasExited;

    /// <summary>
    /// Returns when the program has ended, though this was not disposed of. What was being sent then may be stored or not: start anew, and look.
    /// </summary>
    public Task WaitForEndAsync(CancellationToken cancellationToken = default) => _process.WaitForExitAsync(cancellationToken);

    /// <summary>Starts the program. It ends with this object, and at the latest with this process.</summary>
    /// <exception cref="FileNotFoundException">It is not installed; the message says how to.</exception>
    /// <exception cref="WiberApiException">A setting of the place cannot be.</exception>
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

    /// <summary>A client of the Kafka cluster.</summary>
    /// <param name="options">Timeouts; null for the defaults. Their token is not used.</param>
    public WiberClient Connect(WiberClientOptions? options = null) =>
        new([Address], (options ?? new WiberClientOptions()) with { Token = _token, CertificateAuthority = "", Kafka = Place.Brokers });

    /// <summary>Ends the program.</summary>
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
                : throw new FileNotFoundException($"{PathVariable} names {named}, which does not exist", named);
        }

        return Program.Find(ProgramFile.FindRunning())
            ?? ConsoleExecutable.InstallDirectories.Select(each => Path.Combine(each, Program.FileName)).FirstOrDefault(File.Exists)
            ?? throw new FileNotFoundException(
                "to work with a Kafka cluster install its part of Wiber: dotnet tool install --global Wiber.Kafka", Program.FileName);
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

/// <summary>What the program <c>wiber-kafka</c> is told on its standard input.</summary>
public sealed record KafkaBridgeStart
{
    /// <summary>Who has it may use the program.</summary>
    public required string Token { get; init; }

    /// <summary>Some of the brokers.</summary>
    public required string Brokers { get; init; }

    /// <summary>Further settings of librdkafka.</summary>
    public required IReadOnlyDictionary<string, string> Settings { get; init; }

    /// <summary>Reads it from a line.</summary>
    /// <exception cref="JsonException">The line has something else.</exception>
    public static KafkaBridgeStart Read(string json) => JsonSerializer.Deserialize(json, KafkaJsonContext.Default.KafkaBridgeStart)
        ?? throw new JsonException("expected what to do, and found null");

    /// <summary>Writes it in a line.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, KafkaJsonContext.Default.KafkaBridgeStart);

    /// <summary>Without the values: some of them are secrets.</summary>
    public override string ToString() => nameof(KafkaBridgeStart);
}

/// <summary>Writes what programs on one machine tell each other, without reflection.</summary>
[JsonSerializable(typeof(KafkaBridgeStart))]
internal sealed partial class KafkaJsonContext : JsonSerializerContext;
