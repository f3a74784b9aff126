namespace Wiber.Testing;

/// <summary>How a <see cref="TestCluster"/> is deployed.</summary>
public enum TestProfile
{
    /// <summary>
    /// As on a network: TLS and tokens, and a separate folder for each node and for the client. Each folder holds only the files
    /// that docs/guides/security.md lists for it, so code that reads another host's files fails here too.
    /// </summary>
    Production,

    /// <summary>
    /// As after <c>wiber init</c>: one folder for everything, and neither TLS nor tokens unless the test passes a
    /// <see cref="TestSecurity"/>. For tests of local process control, redirects, plaintext protocols and the POST fast path.
    /// </summary>
    Local,
}
