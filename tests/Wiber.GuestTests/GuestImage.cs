using System.Security.Cryptography;

namespace Wiber.GuestTests;

/// <summary>The guest's kernel and system disk. They contain nothing of Wiber, so they are cached until their scripts change.</summary>
internal static class GuestImage
{
    /// <summary>Returns the directory of the image.</summary>
    public static async Task<string> FindOrBuildAsync()
    {
        string scripts = LocalMachine.InSuite("Image");
        byte[] hash = SHA256.HashData([.. Directory.GetFiles(scripts).Order(StringComparer.Ordinal).SelectMany(File.ReadAllBytes)]);
        string cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } configured
            ? configured
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        string image = Path.Combine(cache, "wiber-guest", Convert.ToHexStringLower(hash, 0, 8));
        if (Directory.Exists(image))
        {
            return image;
        }

        // Only a complete image gets the final name.
        string work = Directory.CreateDirectory($"{image}.{Environment.ProcessId}").FullName;
        try
        {
            Directory.CreateDirectory($"{work}/image");
            await LocalMachine.RunAsync("unshare", "--mount", $"{scripts}/install-debian", $"{work}/root");
            await LocalMachine.RunAsync($"{scripts}/build-image", $"{work}/root", $"{work}/image");
            Directory.Move($"{work}/image", image);
            return image;
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }
    }
}
