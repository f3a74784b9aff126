using Microsoft.Extensions.Configuration;

namespace Wiber.Client.Hosting;

/// <summary>Configures the registered <see cref="WiberClient"/> through the options pattern. The client reads it once.</summary>
public sealed class WiberConnectionOptions
{
    private static readonly WiberClientOptions Defaults = new();

    /// <summary>
    /// Gets or sets node addresses, such as <c>http://localhost:9101,http://localhost:9102</c>, or the path of a cluster.toml. If
    /// null, the client uses the application's connection string, by default <c>ConnectionStrings:wiber</c>.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <inheritdoc cref="WiberClientOptions.Token"/>
    public string? Token { get; set; }

    /// <inheritdoc cref="WiberClientOptions.CertificateAuthority"/>
    public string? CertificateAuthority { get; set; }

    /// <inheritdoc cref="WiberClientOptions.Proxy"/>
    public string? Proxy { get; set; }

    /// <inheritdoc cref="WiberClientOptions.Discovery"/>
    public bool? Discovery { get; set; }

    /// <inheritdoc cref="WiberClientOptions.CallTimeout"/>
    public TimeSpan? CallTimeout { get; set; }

    /// <inheritdoc cref="WiberClientOptions.AttemptTimeout"/>
    public TimeSpan AttemptTimeout { get; set; } = Defaults.AttemptTimeout;

    /// <inheritdoc cref="WiberClientOptions.ConnectTimeout"/>
    public TimeSpan ConnectTimeout { get; set; } = Defaults.ConnectTimeout;

    /// <inheritdoc cref="WiberClientOptions.StatusTimeout"/>
    public TimeSpan StatusTimeout { get; set; } = Defaults.StatusTimeout;

    /// <inheritdoc cref="WiberClientOptions.ReceiveInterval"/>
    public TimeSpan ReceiveInterval { get; set; } = Defaults.ReceiveInterval;

    /// <inheritdoc cref="WiberClientOptions.CorrectTimestamps"/>
    public bool CorrectTimestamps { get; set; }

    /// <summary>Gets or sets <see cref="WiberClientOptions.WaitsForCluster"/>. The default is true.</summary>
    public bool WaitsForCluster { get; set; } = true;

    /// <inheritdoc cref="WiberClientOptions.MetadataConsistency"/>
    public ReadConsistency MetadataConsistency { get; set; } = Defaults.MetadataConsistency;

    internal void Bind(IConfiguration section)
    {
        var settings = new SettingsReader(section);
        ConnectionString = settings.ReadExact(nameof(ConnectionString)) ?? ConnectionString;
        Token = settings.ReadText(nameof(Token)) ?? Token;
        CertificateAuthority = settings.ReadText(nameof(CertificateAuthority)) ?? CertificateAuthority;
        Proxy = settings.ReadExact(nameof(Proxy)) ?? Proxy;
        Discovery = settings.ReadBoolean(nameof(Discovery)) ?? Discovery;
        CallTimeout = settings.ReadTime(nameof(CallTimeout)) ?? CallTimeout;
        AttemptTimeout = settings.ReadTime(nameof(AttemptTimeout)) ?? AttemptTimeout;
        ConnectTimeout = settings.ReadTime(nameof(ConnectTimeout)) ?? ConnectTimeout;
        StatusTimeout = settings.ReadTime(nameof(StatusTimeout)) ?? StatusTimeout;
        ReceiveInterval = settings.ReadTime(nameof(ReceiveInterval)) ?? ReceiveInterval;
        CorrectTimestamps = settings.ReadBoolean(nameof(CorrectTimestamps)) ?? CorrectTimestamps;
        WaitsForCluster = settings.ReadBoolean(nameof(WaitsForCluster)) ?? WaitsForCluster;
        MetadataConsistency = settings.ReadLevel(nameof(MetadataConsistency)) ?? MetadataConsistency;
        settings.RejectUnknownKeys();
    }

    internal WiberClientOptions ToClientOptions()
    {
        var options = new WiberClientOptions
        {
            Token = Token,
            CertificateAuthority = CertificateAuthority,
            Proxy = Proxy,
            Discovery = Discovery,
            AttemptTimeout = AttemptTimeout,
            ConnectTimeout = ConnectTimeout,
            StatusTimeout = StatusTimeout,
            ReceiveInterval = ReceiveInterval,
            CorrectTimestamps = CorrectTimestamps,
            WaitsForCluster = WaitsForCluster,
            MetadataConsistency = MetadataConsistency,
        };

        return CallTimeout is { } deadline ? options with { CallTimeout = deadline } : options;
    }
}
