namespace Wiber.Node.Storage.Repair;

/// <summary>Keeps the files that a repair has taken out of use, until the node is a complete copy again.</summary>
internal static class ReplacedFolder
{
    public const string Name = "replaced";

    /// <summary>Moves a file there durably. An earlier file of the same name remains under another one.</summary>
    public static void Move(IDisk disk, string path, string? name = null)
    {
        disk.CreateFolder(Name);
        disk.SyncFolder("");
        string target = $"{Name}/{name ?? Path.GetFileName(path)}";
        if (disk.Exists(target))
        {
            disk.Rename(target, $"{target}.{disk.List(Name).Count}");
        }

        disk.Rename(path, target);
        disk.SyncFolder(Name);
        disk.SyncFolder(StorageLayout.FolderOf(path));
    }

    public static void Empty(IDisk disk)
    {
        foreach (string name in disk.ListIfPresent(Name))
        {
            disk.Delete($"{Name}/{name}");
        }
    }
}
