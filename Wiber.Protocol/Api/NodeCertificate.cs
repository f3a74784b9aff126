namespace Wiber.Protocol.Api;

/// <summary>Represents the TLS certificate that a node presents to clients and peers.</summary>
internal sealed record NodeCertificate
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the certificate in PEM format, without its private key.</summary>
    public required string Pem { get; init; }

    /// <summary>Gets the time at which the certificate expires.</summary>
    public required DateTimeOffset ExpiresAt { get; init; }
}

/// <summary>Represents a request to replace a node's certificate.</summary>
internal sealed record CertificateUpdate
{
    /// <summary>Gets the new certificate in PEM format, followed by any intermediates. It must be for the node's current key.</summary>
    public required string Pem { get; init; }
}
