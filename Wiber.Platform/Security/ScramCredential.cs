using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Wiber.Platform.Security;

/// <summary>Specifies a SCRAM mechanism. The values are Kafka's.</summary>
internal enum ScramMechanism
{
    /// <summary>SCRAM-SHA-256.</summary>
    Sha256 = 1,

    /// <summary>SCRAM-SHA-512.</summary>
    Sha512 = 2,
}

/// <summary>Represents the keys that verify a SCRAM login (RFC 5802). They do not suffice to log in.</summary>
internal sealed class ScramCredential
{
    /// <summary>The minimum number of iterations, which is also the number used for tokens.</summary>
    public const int IterationsMin = 4_096;

    /// <summary>The maximum number of iterations.</summary>
    public const int IterationsMax = 16_384;

    /// <summary>The size of a generated salt in bytes.</summary>
    public const int SaltBytes = 16;

    private const int SaltBytesMax = 256;

    private readonly byte[] _salt;
    private readonly byte[] _storedKey;
    private readonly byte[] _serverKey;

    private ScramCredential(ScramMechanism mechanism, int iterations, byte[] salt, byte[] storedKey, byte[] serverKey)
    {
        if (iterations is < IterationsMin or > IterationsMax)
        {
            throw new FormatException($"SCRAM needs {IterationsMin} to {IterationsMax} iterations, not {iterations}");
        }

        if (salt.Length is 0 or > SaltBytesMax || storedKey.Length != KeyBytesOf(mechanism)
            || serverKey.Length != storedKey.Length)
        {
            throw InvalidSize(mechanism);
        }

        (Mechanism, Iterations, _salt, _storedKey, _serverKey) = (mechanism, iterations, salt, storedKey, serverKey);
    }

    /// <summary>Gets the mechanism.</summary>
    public ScramMechanism Mechanism { get; }

    /// <summary>Gets the number of PBKDF2 iterations.</summary>
    public int Iterations { get; }

    /// <summary>Gets the salt.</summary>
    public ReadOnlyMemory<byte> Salt => _salt;

    /// <summary>Returns the SASL name of a mechanism.</summary>
    public static string NameOf(ScramMechanism mechanism) =>
        mechanism == ScramMechanism.Sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";

    /// <summary>Derives the credential of a password, with a random salt.</summary>
    public static ScramCredential FromPassword(ScramMechanism mechanism, string password) =>
        Derive(mechanism, IterationsMin, RandomNumberGenerator.GetBytes(SaltBytes), password);

    /// <summary>Derives a credential from the result of PBKDF2, which is not retained.</summary>
    /// <exception cref="FormatException">The number of iterations or a size is out of range.</exception>
    public static ScramCredential FromSaltedPassword(
        ScramMechanism mechanism, int iterations, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> saltedPassword) =>
        saltedPassword.Length != KeyBytesOf(mechanism) ? throw InvalidSize(mechanism) : new ScramCredential(
            mechanism,
            iterations,
            salt.ToArray(),
            Hash(mechanism, Hmac(mechanism, saltedPassword, "Client Key"u8)),
            Hmac(mechanism, saltedPassword, "Server Key"u8));

    /// <summary>Parses the text form.</summary>
    /// <exception cref="FormatException">The text is not a credential.</exception>
    public static ScramCredential Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Split('$', ':') is [var name, var count, var salt, var storedKey, var serverKey]
            && Array.FindAll(Enum.GetValues<ScramMechanism>(), each => NameOf(each) == name) is [var mechanism]
            && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out int iterations)
                ? new ScramCredential(
                    mechanism,
                    iterations,
                    Convert.FromBase64String(salt),
                    Convert.FromBase64String(storedKey),
                    Convert.FromBase64String(serverKey))
                : throw new FormatException("invalid SCRAM credential: expected MECHANISM$ITERATIONS:SALT$STOREDKEY:SERVERKEY");
    }

    /// <summary>Returns the client key that a proof implies. Check it with <see cref="Accepts"/>.</summary>
    public byte[] RecoverClientKey(ReadOnlySpan<byte> authMessage, ReadOnlySpan<byte> proof)
    {
        byte[] key = Hmac(Mechanism, _storedKey, authMessage);
        if (proof.Length != key.Length)
        {
            return [];
        }

        for (int i = 0; i < key.Length; i++)
        {
            key[i] ^= proof[i];
        }

        return key;
    }

    /// <summary>Determines in constant time whether a client key was derived from the password.</summary>
    public bool Accepts(ReadOnlySpan<byte> clientKey) =>
        CryptographicOperations.FixedTimeEquals(Hash(Mechanism, clientKey), _storedKey);

    /// <summary>Computes the signature that proves to the client that the server has this credential.</summary>
    public byte[] Sign(ReadOnlySpan<byte> authMessage) => Hmac(Mechanism, _serverKey, authMessage);

    /// <summary>Returns the text form of RFC 5803, which includes the keys.</summary>
    public string Format() => string.Create(
        CultureInfo.InvariantCulture,
        $"{NameOf(Mechanism)}${Iterations}:{Convert.ToBase64String(_salt)}"
        + $"${Convert.ToBase64String(_storedKey)}:{Convert.ToBase64String(_serverKey)}");

    internal ScramCredential WithPassword(string password) => Derive(Mechanism, Iterations, _salt, password);

    private static ScramCredential Derive(ScramMechanism mechanism, int iterations, byte[] salt, string password)
    {
        byte[] salted = Rfc2898DeriveBytes.Pbkdf2(
            Encoding.UTF8.GetBytes(password),
            salt,
            iterations,
            mechanism == ScramMechanism.Sha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512,
            KeyBytesOf(mechanism));
        return FromSaltedPassword(mechanism, iterations, salt, salted);
    }

    private static int KeyBytesOf(ScramMechanism mechanism) =>
        mechanism == ScramMechanism.Sha256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;

    private static byte[] Hash(ScramMechanism mechanism, ReadOnlySpan<byte> data) =>
        mechanism == ScramMechanism.Sha256 ? SHA256.HashData(data) : SHA512.HashData(data);

    private static byte[] Hmac(ScramMechanism mechanism, ReadOnlySpan<byte> key, ReadOnlySpan<byte> data) =>
        mechanism == ScramMechanism.Sha256 ? HMACSHA256.HashData(key, data) : HMACSHA512.HashData(key, data);

    private static FormatException InvalidSize(ScramMechanism mechanism) => new(
        $"{NameOf(mechanism)} needs a salt of 1 to {SaltBytesMax} bytes and a salted password of {KeyBytesOf(mechanism)} bytes");
}
