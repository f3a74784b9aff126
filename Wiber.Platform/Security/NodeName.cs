using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Wiber.Platform.Security;

/// <summary>
/// Reads and creates the URI subject alternative name that identifies a node in its certificate, alongside its hosts. A host
/// name is not sufficient, because any certificate for a host named like a node could impersonate that node.
/// </summary>
internal static class NodeName
{
    internal const string AlternativeNames = "2.5.29.17";

    private const string Prefix = "urn:wiber:node:";

    // RFC 5280, section 4.2.1.6: uniformResourceIdentifier [6] IA5String.
    private static readonly Asn1Tag UriTag = new(TagClass.ContextSpecific, 6);

    /// <summary>Returns the URI that identifies a node.</summary>
    public static Uri Of(string cluster, string node) => new($"{Prefix}{cluster}:{node}");

    /// <summary>
    /// Returns the ID of the cluster's node that a certificate identifies, or null if it identifies none or several.
    /// </summary>
    public static string? Read(X509Certificate2 certificate, string cluster)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        string prefix = $"{Prefix}{cluster}:";
        string[] nodes = [.. ReadUris(certificate)
            .Where(uri => uri.StartsWith(prefix, StringComparison.Ordinal)).Select(uri => uri[prefix.Length..])];
        return nodes is [{ Length: > 0 } only] ? only : null;
    }

    private static List<string> ReadUris(X509Certificate2 certificate)
    {
        var uris = new List<string>();
        X509Extension? extension = certificate.Extensions.FirstOrDefault(each => each.Oid?.Value == AlternativeNames);
        if (extension is null)
        {
            return uris;
        }

        try
        {
            AsnReader names = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
            while (names.HasData)
            {
                if (names.PeekTag().HasSameClassAndValue(UriTag))
                {
                    uris.Add(names.ReadCharacterString(UniversalTagNumber.IA5String, UriTag));
                }
                else
                {
                    names.ReadEncodedValue();
                }
            }

            return uris;
        }
        catch (AsnContentException error)
        {
            throw new CryptographicException("the certificate's subject alternative names are malformed; "
                + "delete the certificate and its key, and run `wiber cert` to reissue them", error);
        }
    }
}
