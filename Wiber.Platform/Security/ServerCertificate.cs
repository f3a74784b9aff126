using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Client.Security;

namespace Wiber.Platform.Security;

/// <summary>Represents a certificate with its private key and intermediate certificates.</summary>
internal sealed class ServerCertificate : IDisposable
{
    private ServerCertificate(X509Certificate2 certificate, X509Certificate2Collection between)
    {
        Certificate = certificate;
        Between = between;
    }

    /// <summary>Gets the certificate, including its private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>Gets the intermediate certificates, if any.</summary>
    public X509Certificate2Collection Between { get; }

    /// <summary>
    /// Loads a PEM certificate, followed by its intermediates, and a PEM private key, which must not be world-readable.
    /// </summary>
    /// <exception cref="SecurityFileException">
    /// The files cannot be read or do not match, or the key is world-readable.
    /// </exception>
    public static ServerCertificate Load(string certificatePath, string keyPath)
    {
        FileRights.RequireUnreadByOthers(keyPath);
        try
        {
            var all = new X509Certificate2Collection();
            all.ImportFromPemFile(certificatePath);
            X509Certificate2 certificate = X509Certificate2.CreateFromPemFile(certificatePath, keyPath);
            return new ServerCertificate(WithLastingKey(certificate, keyPath), [.. all.Skip(1)]);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(certificatePath, $"cannot read the certificate or its key: {error.Message}", error);
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw new SecurityFileException(
                certificatePath,
                    $"this file and {keyPath} are not a matching PEM certificate and private key: {error.Message}", error);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Certificate.Dispose();
        foreach (X509Certificate2 certificate in Between)
        {
            certificate.Dispose();
        }
    }

    /// <summary>Builds the chain from the file alone. By default, .NET downloads missing issuers from the URLs in the certificate.</summary>
    internal SslStreamCertificateContext CreateContext() => SslStreamCertificateContext.Create(Certificate, Between, offline: true);

    /// <summary>
    /// Imports a key into the user's key store, or else into the machine's. A WinRM or SSH public key login cannot unlock the user's.
    /// </summary>
    internal static T ImportKey<T>(string keyPath, Func<X509KeyStorageFlags, T> import)
    {
        CryptographicException? failure = null;
        foreach (X509KeyStorageFlags store in (X509KeyStorageFlags[])[X509KeyStorageFlags.UserKeySet, X509KeyStorageFlags.MachineKeySet])
        {
            try
            {
                return import(store);
            }
            catch (CryptographicException error)
            {
                failure = error;
            }
        }

        throw new SecurityFileException(
            keyPath,
            $"cannot import the key into the user's or the machine's key store ({failure!.Message}); log in with a password, "
            + "or run as an administrator",
            failure);
    }

    /// <summary>Windows serves no connections with a key that lives in memory only.</summary>
    private static X509Certificate2 WithLastingKey(X509Certificate2 certificate, string keyPath)
    {
        if (!OperatingSystem.IsWindows())
        {
            return certificate;
        }

        using (certificate)
        {
            byte[] pkcs12 = certificate.Export(X509ContentType.Pkcs12);
            return ImportKey(keyPath, store => X509CertificateLoader.LoadPkcs12(pkcs12, null, store));
        }
    }
}
