using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Wiber.Client.Security;

/// <summary>Gives files their own access control list (ACL), so that they are never readable through the directory's.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsAcl
{
    private const int BufferBytes = 4096;

    private static readonly WellKnownSidType[] AllUsers =
    [
        WellKnownSidType.WorldSid, WellKnownSidType.AuthenticatedUserSid, WellKnownSidType.BuiltinUsersSid, WellKnownSidType.InteractiveSid,
    ];

    /// <summary>Creates a file for the current user, and for the system and administrators, who can take any file anyway.</summary>
    public static FileStream CreateOwnerOnly(string path)
    {
        var security = new FileSecurity();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (SecurityIdentifier owner in ListOwners())
        {
            security.AddAccessRule(new FileSystemAccessRule(owner, FileSystemRights.FullControl, AccessControlType.Allow));
        }

        return Create(path, security);
    }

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
                const InheritanceFlags ToContents = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;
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

    private static void Restrict<T>(T current, InheritanceFlags inheritance, Action<T> store)
        where T : FileSystemSecurity, new()
    {
        FileSystemAccessRule[] rules =
        [
            .. current.GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier)).Cast<FileSystemAccessRule>(),
        ];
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
