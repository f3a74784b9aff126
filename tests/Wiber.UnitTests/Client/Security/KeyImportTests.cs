using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Client.Security;
using Wiber.Platform.Security;

namespace Wiber.UnitTests.Client.Security;

/// <summary>The choice of a key store on Windows, with a function in place of the import.</summary>
public sealed class KeyImportTests
{
    [Fact]
    public void The_machine_store_is_used_only_if_the_user_store_is_locked()
    {
        Assert.Equal(X509KeyStorageFlags.UserKeySet, ServerCertificate.ImportKey("n1.key", store => store));
        Assert.Equal(
            X509KeyStorageFlags.MachineKeySet,
            ServerCertificate.ImportKey("n1.key", store => store == X509KeyStorageFlags.UserKeySet ? Deny(store) : store));
    }

    [Fact]
    public void A_failed_import_is_not_reported_as_a_wrong_key() => Assert.StartsWith(
        "n1.key: cannot import the key",
        Assert.Throws<SecurityFileException>(() => ServerCertificate.ImportKey("n1.key", Deny)).Message,
        StringComparison.Ordinal);

    private static X509KeyStorageFlags Deny(X509KeyStorageFlags store) => throw new CryptographicException($"access to {store} denied");
}
