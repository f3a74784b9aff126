using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Wiber.Gateway.Assets;

/// <summary>A file of the dashboard.</summary>
/// <param name="Content">Its bytes.</param>
/// <param name="ContentType">Its media type.</param>
/// <param name="Tag">Its entity tag: another one for other bytes.</param>
internal sealed record Asset(byte[] Content, string ContentType, string Tag);

/// <summary>The dashboard's files, as they lie in this assembly.</summary>
internal sealed class AssetTable
{
    private const string Prefix = "dashboard/";
    private const int TagBytes = 8;
    private const string StartPage = "index.html";

    private readonly Dictionary<string, Asset> _assets;

    private AssetTable(Dictionary<string, Asset> assets)
    {
        _assets = assets;
        IEnumerable<string> files = assets.Select(each => each.Key + each.Value.Tag).Order(StringComparer.Ordinal);
        Version = TagOf(Encoding.UTF8.GetBytes(string.Concat(files)));

        // Modules import each other by relative paths, so all of them get the version.
        string page = Read(StartPage).Replace("\"assets/", $"\"assets/{Version}/", StringComparison.Ordinal);
        Start = Make(StartPage, Encoding.UTF8.GetBytes(page));
    }

    /// <summary>Stands in the paths by which the start page names files: another one for other files.</summary>
    public string Version { get; }

    /// <summary>The start page as browsers get it.</summary>
    public Asset Start { get; }

    /// <summary>The names of all files, with slashes.</summary>
    public IReadOnlyCollection<string> Names => _assets.Keys;

    public static AssetTable OfDashboard()
    {
        Assembly assembly = typeof(AssetTable).Assembly;
        return new AssetTable(assembly.GetManifestResourceNames()
            .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .ToDictionary(name => name[Prefix.Length..], name => Load(assembly, name), StringComparer.Ordinal));
    }

    public Asset? Find(string name) => _assets.GetValueOrDefault(name);

    private static Asset Load(Assembly assembly, string name)
    {
        using Stream stream = assembly.GetManifestResourceStream(name)!;
        byte[] content = new byte[stream.Length];
        stream.ReadExactly(content);
        return Make(name, content);
    }

    private static Asset Make(string name, byte[] content) => new(content, ContentTypeOf(name), $"\"{TagOf(content)}\"");

    private static string TagOf(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content).AsSpan(0, TagBytes));

    private string Read(string name) => Encoding.UTF8.GetString(_assets[name].Content);

    private static string ContentTypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "application/octet-stream",
    };
}

/// <summary><c>GET /</c> and <c>GET /assets/...</c>: the dashboard's files.</summary>
internal sealed class AssetEndpoint(AssetTable assets)
{
    private readonly string _versioned = $"{assets.Version}/";

    public async Task HandleAsync(HttpContext context)
    {
        string? path = context.Request.RouteValues["path"] as string;
        bool isVersioned = path?.StartsWith(_versioned, StringComparison.Ordinal) ?? false;
        HttpResponse response = context.Response;
        if ((path is null ? assets.Start : assets.Find(isVersioned ? path[_versioned.Length..] : path)) is not { } asset)
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        // What has the version in its path never changes. The rest is asked for again each time: another gateway has other files.
        response.Headers.CacheControl = isVersioned ? "private, max-age=31536000, immutable" : "no-cache";
        response.Headers.ETag = asset.Tag;
        if (context.Request.Headers.IfNoneMatch == asset.Tag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        response.ContentType = asset.ContentType;
        response.ContentLength = asset.Content.Length;
        await response.Body.WriteAsync(asset.Content, context.RequestAborted);
    }
}
