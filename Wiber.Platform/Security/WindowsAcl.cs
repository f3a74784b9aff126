using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Wiber.Platform.Security;

/// <summary>Gives files their own access control list (ACL), so that they are never readable through the directory's.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsAcl
{
    private const int BufferBytes = 4096;
    private const InheritanceFlags ToContents = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;

    private static readonly WellKnownSidType[] AllUsers =
    [
        WellKnownSidType.WorldSid, WellKnownSidType.AuthenticatedUserSid, WellKnownSidType.BuiltinUsersSid, WellKnownSidType.InteractiveSid,
    ];

    /// <summary>Creates a file for the current user, and for the system and administrators, who can take any file anyway.</summary>
    public static FileStream CreateOwnerOnly(string path, params IEnumerable<IdentityReference> otherOwners)
    {
        var security = new FileSecurity();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (IdentityReference owner in otherOwners.Concat(ListOwners()))
        {
            security.AddAccessRule(new FileSystemAccessRule(owner, FileSystemRights.FullControl, AccessControlType.Allow));
        }

        return Create(path, security);
    }

    /// <summary>
    /// Creates a file also for the accounts with full control of its folder. With Administrator protection, an elevated process has
    /// another account than the user in whose folder it works.
    /// </summary>
    public static FileStream CreateForFolderOwners(string path) => CreateOwnerOnly(
        path,
        ListRules(new FileInfo(path).Directory!.GetAccessControl(AccessControlSections.Access))
            .Where(rule => rule.AccessControlType == AccessControlType.Allow && rule.FileSystemRights.HasFlag(FileSystemRights.FullControl))
            .Where(rule => !AllowsAllUsers(rule))
            .Select(rule => rule.IdentityReference));

    /// <summary>Creates a file with the ACL of the file that it will replace.</summary>
    public static FileStream CreateLike(string path, string original)
    {
        var security = new FileSecurity();
        security.SetSecurityDescriptorBinaryForm(
            new FileInfo(original).GetAccessControl(AccessControlSections.Access).GetSecurityDescriptorBinaryForm(),
            AccessControlSections.Access);
        return Create(path, security);
    }

    /// <summary>
    /// Removes the access of all users, which the root of a drive passes on, like <c>chmod o=</c>. Other accounts keep theirs, such as
    /// that of a service or a backup agent.
    /// </summary>
    public static void RemoveAllUsers(string path)
    {
        try
        {
            if (Directory.Exists(path))
            {
                var directory = new DirectoryInfo(path);
                Restrict(directory.GetAccessControl(AccessControlSections.Access), ToContents, directory.SetAccessControl);
            }
            else
            {
                var file = new FileInfo(path);
                Restrict(file.GetAccessControl(AccessControlSections.Access), InheritanceFlags.None, file.SetAccessControl);
            }
        }
        catch (Exception error) when (error is NotSupportedException or InvalidOperationException or UnauthorizedAccessException)
        {
            // FAT has no ACLs, and a share may not let its users change them. Both must remain usable for backups.
        }
    }

    /// <summary>
    /// Creates or takes over a directory that administrators can change and users can only read. Explicit entries stay, such
    /// as that of a service's account.
    /// </summary>
    /// <exception cref="SetupException">Another user owns the directory or an entry, and so can change its ACL.</exception>
    public static void ReserveForAdministrators(string path)
    {
        var directory = new DirectoryInfo(path);
        directory.Create(Reserve(new DirectorySecurity()));
        RequireTrustedOwner(directory);
        directory.SetAccessControl(Reserve(directory.GetAccessControl(AccessControlSections.Access)));

        // No user can add an entry any more.
        Array.ForEach(directory.GetFileSystemInfos(), RequireTrustedOwner);
    }

    private static DirectorySecurity Reserve(DirectorySecurity security)
    {
        security.SetOwner(new SecurityIdentifier(WellKnownSidType.BuiltinAdministratorsSid, null));
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        Allow(WellKnownSidType.BuiltinAdministratorsSid, FileSystemRights.FullControl);
        Allow(WellKnownSidType.LocalSystemSid, FileSystemRights.FullControl);
        Allow(WellKnownSidType.BuiltinUsersSid, FileSystemRights.ReadAndExecute);
        return security;

        void Allow(WellKnownSidType account, FileSystemRights rights) => security.SetAccessRule(new FileSystemAccessRule(
            new SecurityIdentifier(account, null), rights, ToContents, PropagationFlags.None, AccessControlType.Allow));
    }

    private static void RequireTrustedOwner(FileSystemInfo entry)
    {
        FileSystemSecurity security = entry is DirectoryInfo directory
            ? directory.GetAccessControl(AccessControlSections.Owner)
            : ((FileInfo)entry).GetAccessControl(AccessControlSections.Owner);
        if (security.GetOwner(typeof(SecurityIdentifier)) is SecurityIdentifier owner
            && !owner.IsWellKnown(WellKnownSidType.LocalServiceSid) && !ListOwners().Contains(owner))
        {
            throw SetupException.InvalidInput(
                $"{entry.FullName} belongs to the account {owner}, which could control the node; delete it, or check its "
                + $"contents and permissions and run: takeown /A /F \"{entry.FullName}\"");
        }
    }

    private static void Restrict<T>(T current, InheritanceFlags inheritance, Action<T> store)
        where T : FileSystemSecurity, new()
    {
        FileSystemAccessRule[] rules = ListRules(current);
        if (!rules.Any(AllowsAllUsers))
        {
            return;
        }

        var restricted = new T();
        restricted.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        IEnumerable<FileSystemAccessRule> owners = ListOwners().Select(owner =>
            new FileSystemAccessRule(owner, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        foreach (FileSystemAccessRule rule in rules.Where(rule => !AllowsAllUsers(rule)).Concat(owners))
        {
            restricted.AddAccessRule(rule);
        }

        store(restricted);
    }

    private static FileSystemAccessRule[] ListRules(FileSystemSecurity security) =>
        [.. security.GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier)).Cast<FileSystemAccessRule>()];

    private static bool AllowsAllUsers(FileSystemAccessRule rule) =>
        rule is { AccessControlType: AccessControlType.Allow, IdentityReference: SecurityIdentifier account } && AllUsers.Any(account.IsWellKnown);

    private static SecurityIdentifier[] ListOwners()
    {
        using WindowsIdentity user = WindowsIdentity.GetCurrent();
        return [user.User!, new(WellKnownSidType.LocalSystemSid, null), new(WellKnownSidType.BuiltinAdministratorsSid, null)];
    }

    private static FileStream Create(string path, FileSecurity security) => new FileInfo(path).Create(
        FileMode.CreateNew, FileSystemRights.Write | FileSystemRights.Synchronize, FileShare.None, BufferBytes, FileOptions.None, security);
}
