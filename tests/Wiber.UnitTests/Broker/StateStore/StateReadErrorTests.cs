using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Win32.SafeHandles;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Testing;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>An unreadable state store is set aside only if it can be rebuilt. Reads fail because the descriptors are write-only.</summary>
public sealed class StateReadErrorTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-unreadable-");
    private readonly SqliteBrokerStore _store;
    private bool _canRebuild;

    public StateReadErrorTests()
    {
        Open().Dispose();
        _store = Open();
        _store.Load();
    }

    private string FilePath => Path.Combine(_folder.FullName, "broker.db");

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [LinuxFact]
    public void The_only_copy_is_kept()
    {
        Reopen(FileAccess.Write);
        FailScrubs(2 * ReadRetries.FailuresMax);

        // Two periods without a write empty the cache.
        _store.ExpireCache();
        _store.ExpireCache();
        Assert.True(Assert.Throws<BrokerStoreException>(_store.Load).IsCorrupt);
        _store.Dispose();

        using SqliteBrokerStore restarted = Open();
        Assert.False(restarted.IsNew);
    }

    [LinuxFact]
    public void Only_a_lasting_error_causes_a_rebuild()
    {
        _canRebuild = true;
        Reopen(FileAccess.Write);
        FailScrubs(ReadRetries.FailuresMax - 1);
        Reopen(FileAccess.ReadWrite);
        _store.Scrub(int.MaxValue);

        Reopen(FileAccess.Write);
        FailScrubs(ReadRetries.FailuresMax - 1);
        Assert.True(Assert.Throws<BrokerStoreException>(() => _store.Scrub(int.MaxValue)).IsCorrupt);
        _store.Dispose();

        using SqliteBrokerStore restarted = Open();
        Assert.True(restarted.IsNew);
    }

    [DllImport("libc", EntryPoint = "dup2")]
    private static extern int Duplicate(SafeFileHandle source, int target);

    private SqliteBrokerStore Open() =>
        SqliteBrokerStore.Open(FilePath, new("wiber", "n1"), LogIndex.Zero, NullLogger.Instance, canRebuild: () => _canRebuild);

    private void FailScrubs(int count) =>
        Assert.All(Enumerable.Range(0, count), _ => Assert.Throws<FileAccessException>(() => _store.Scrub(int.MaxValue)));

    private void Reopen(FileAccess access)
    {
        using FileStream file = LiveFile.Open(FilePath, access);
        foreach (string link in Directory.GetFiles("/proc/self/fd").Where(link => new FileInfo(link).LinkTarget == FilePath))
        {
            Assert.NotEqual(-1, Duplicate(file.SafeFileHandle, int.Parse(Path.GetFileName(link), CultureInfo.InvariantCulture)));
        }
    }
}
