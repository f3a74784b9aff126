using Wiber.Node.Storage;

namespace Wiber.Simulation.Storage;

/// <summary>A path over which another folder can be mounted. Open files stay in the folder that they were opened in.</summary>
/// <param name="below">The folder without a mount.</param>
/// <param name="hidesSwap">Injects a bug: the files that reveal the swap are still read from the folder below.</param>
internal sealed class MountPoint(IDisk below, bool hidesSwap) : IDisk
{
    public SimulatedDisk? Mounted { get; set; }

    public string Root => below.Root;

    private IDisk Top => Mounted ?? below;

    public IReadOnlyList<string> List(string folder) => Top.List(folder);

    public bool Exists(string path) => Top.Exists(path);

    public void CreateFolder(string path) => Top.CreateFolder(path);

    public IDiskFile Create(string path, long bytes) => Top.Create(path, bytes);

    public IDiskFile Open(string path) =>
        (hidesSwap && (path == StorageLayout.Identity || path.EndsWith(StorageLayout.Owner, StringComparison.Ordinal)) ? below : Top).Open(path);

    public void Rename(string from, string to) => Top.Rename(from, to);

    public void Delete(string path) => Top.Delete(path);

    public void SyncFolder(string folder) => Top.SyncFolder(folder);
}
