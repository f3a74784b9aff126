using System.Runtime.Versioning;
using Wiber.Client.Security;
using Wiber.Fixtures;
using Wiber.Platform.Security;
using Wiber.Protocol.Files;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Security;

/// <summary>
/// Goal: a revocation takes effect however the token file was replaced. Method: the file is replaced by one of the same size, and
/// the store must drop the old token and accept the new one.
/// </summary>
[Sleeps]
public sealed class TokenReloadTests : IDisposable
{
    private static readonly DateTime WrittenAt = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-reload-").FullName;
    private readonly string _oldToken;
    private readonly string _newToken;

    public TokenReloadTests() => (_oldToken, _newToken) = (Create("old"), Create("new"));

    private string Old => At("old/tokens");

    private string New => At("new/tokens");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public Task A_rename_with_the_same_size_and_time() => AssertReloadedAsync(Old, () => SharedFile.Move(New, Old, overwrite: true));

    [Fact]
    public Task A_rename_with_an_older_time() => AssertReloadedAsync(Old, () =>
    {
        File.SetLastWriteTimeUtc(New, WrittenAt.AddDays(-1));
        SharedFile.Move(New, Old, overwrite: true);
    });

    [Fact]
    public Task A_write_in_place_that_keeps_the_time() => AssertReloadedAsync(Old, () =>
    {
        File.WriteAllBytes(Old, File.ReadAllBytes(New));
        File.SetLastWriteTimeUtc(Old, WrittenAt);
    });

    [Fact]
    public Task A_delete_followed_by_a_create() => AssertReloadedAsync(Old, () =>
    {
        SharedFile.Delete(Old);
        File.Copy(New, Old);
    });

    [UnixFact("creating symbolic links needs a privilege on Windows")]
    public Task A_swapped_link() => AssertReloadedAsync(File.CreateSymbolicLink(At("tokens"), Old).FullName, () =>
        File.Move(File.CreateSymbolicLink(At("next"), New).FullName, At("tokens"), overwrite: true));

    [UnixFact("creating symbolic links needs a privilege on Windows")]
    public Task A_swapped_directory_link_as_in_a_Kubernetes_secret_volume()
    {
        Directory.CreateSymbolicLink(At("..data"), "old");
        return AssertReloadedAsync(File.CreateSymbolicLink(At("tokens"), "..data/tokens").FullName, () =>
        {
            Directory.Delete(At("..data"));
            Directory.CreateSymbolicLink(At("..data"), "new");
        });
    }

    [UnixFact("Windows has no Unix file modes")]
    [UnsupportedOSPlatform("windows")]
    public async Task A_rejected_file_is_loaded_once_its_permissions_are_corrected()
    {
        var rejected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TokenStore store = TokenStore.Open(Old, _ => rejected.TrySetResult());
        File.SetLastWriteTimeUtc(New, WrittenAt.AddDays(1));
        File.SetUnixFileMode(New, UnixFileMode.UserRead | UnixFileMode.GroupWrite);
        File.Move(New, Old, overwrite: true);
        await rejected.Task.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Null(store.Find(_newToken));

        File.SetUnixFileMode(Old, UnixFileMode.UserRead);

        await TestCluster.WaitUntilAsync(() => Task.FromResult(store.Find(_newToken) is not null), "the new token");
    }

    [Fact]
    public async Task A_connection_that_fails_to_close_does_not_stop_later_reloads()
    {
        await using TokenStore store = TokenStore.Open(Old, _ => { });
        Grant grant = store.Find(_oldToken)!;
        await using CancellationTokenRegistration failing = grant.Revoked.Register(() => throw new ObjectDisposedException("connection"));
        TokenFile.Remove(Old, "ana");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(grant.Revoked.IsCancellationRequested), "the revocation");

        string later = TokenFile.Add(Old, "bo", ApiRole.Read);

        await TestCluster.WaitUntilAsync(() => Task.FromResult(store.Find(later) is not null), "the later token");
    }

    private async Task AssertReloadedAsync(string path, Action replace)
    {
        await using TokenStore store = TokenStore.Open(path, _ => { });
        Grant grant = store.Find(_oldToken)!;

        replace();

        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(grant.Revoked.IsCancellationRequested && store.Find(_newToken) is not null), "the reload");
        Assert.Null(store.Find(_oldToken));
    }

    private string At(string name) => Path.Combine(_folder, name);

    private string Create(string version)
    {
        string path = Path.Combine(Directory.CreateDirectory(At(version)).FullName, "tokens");
        string token = TokenFile.Add(path, "ana", ApiRole.Write);
        File.SetLastWriteTimeUtc(path, WrittenAt);
        return token;
    }
}
