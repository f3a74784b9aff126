using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

// What can happen to the machine and its disk.
internal sealed partial class SimulatedNode
{
    private bool _isPowerLossDue;
    private bool _isFailureExpected;
    private long _resumeUs;
    private long _slowUntilUs;
    private long _hungUntilUs;

    /// <summary>The broker's files are gone, and it cannot have its state from its own log.</summary>
    public bool IsStateLost { get; private set; }

    /// <summary>Nothing on the disk is corrupt or lost.</summary>
    public bool IsWhole => !IsRotten && !IsStateLost && !HasCorruptArchive && !IsRefetching;

    /// <summary>The time that is added to each write of the log.</summary>
    public long WriteDelayUs { get; set; }

    /// <summary>The power will fail before the next write to a segment is synced. Each of its sectors may reach the disk.</summary>
    public bool TearsNextWrite
    {
        get => _disk.LosesPowerInLogWrite;
        set => _disk.LosesPowerInLogWrite = value;
    }

    public bool IsPaused => _world.Events.NowUs < _resumeUs;

    /// <summary>The machine loses its power, and with it what was not synced, in part or whole.</summary>
    public void LosePower()
    {
        Stop();
        Survival survival = TearsNextWrite ? Survival.Sectors(_world.Random) : _world.Random.Next(4) switch
        {
            0 => Survival.Nothing,
            1 => Survival.Everything,
            2 => Survival.Torn(_world.Random),
            _ => Survival.Sectors(_world.Random),
        };
        _disk.RestartMachine(survival);
        (_mayBeTorn, TearsNextWrite) = (true, false);
        _brokerStore.LoseUnflushed();
        _world.Trace.Line(Name, $"power lost; of what was not synced stays: {survival}");
    }

    /// <summary>The machine gets an empty disk. It must be down.</summary>
    public void Wipe()
    {
        Check.That(!IsRunning, $"{Name} is up");
        bool isFull = _disk.CapacityBytes == 0;
        _disk = NewDisk();
        ForgetData();
        SetDiskFull(isFull);
    }

    private void ForgetData()
    {
        _brokerStore = new MemoryBrokerStore { IsFull = _brokerStore.IsFull };
        Record = new DurableRecord(Name);
        _archiveRecord = new ArchiveRecord(Name);
        if (_world.Mutant != Mutant.WipedDiskKeepsNumber)
        {
            Id = new NodeId(Name);
        }

        (_isDamaged, _refetchesThrough) = (_disk.IsUnreadable is not null, LogIndex.Zero);
        IsStateLost = false;
        _world.Trace.Line(Name, $"has an empty disk");
    }

    /// <summary>The broker's files go. It must be down.</summary>
    public void LoseState()
    {
        Check.That(!IsRunning, $"{Name} is up");
        _brokerStore = new MemoryBrokerStore { IsFull = _brokerStore.IsFull };
        Record.AwaitsState = true;
        IsStateLost = true;
        _world.Trace.Line(Name, $"lost the broker's files");
    }

    /// <summary>The power will go in the middle of the next write.</summary>
    public void LosePowerInWrite() => _isPowerLossDue = true;

    public bool TakePowerLoss()
    {
        bool isDue = _isPowerLossDue && !_world.IsHealed;
        _isPowerLossDue = false;
        return isDue;
    }

    /// <summary>The process stands still, and so does all that it does.</summary>
    public void Pause(long durationUs) => _resumeUs = _world.Events.NowUs + durationUs;

    public void Resume() => _resumeUs = 0;

    public void SlowDisk(long durationUs) => _slowUntilUs = _world.Events.NowUs + durationUs;

    /// <summary>No write that is begun meanwhile ends before that time.</summary>
    public void HangDisk(long durationUs) => _hungUntilUs = _world.Events.NowUs + durationUs;

    public void SetDiskFull(bool isFull)
    {
        _disk.CapacityBytes = isFull ? 0 : long.MaxValue;
        _brokerStore.IsFull = isFull;
        _archiveRecord.NoteDisk(isFull);
    }

    public void FailNextSync(bool isWrite)
    {
        _isFailureExpected = true;
        _disk.FailsNextSync = !isWrite;
        _disk.FailsNextWrite = isWrite;
    }

    public void HealDisk()
    {
        WriteDelayUs = 0;
        _slowUntilUs = 0;
        _hungUntilUs = 0;
        _isFailureExpected = false;
        SetDiskFull(false);
        _disk.FailsNextSync = false;
        _disk.FailsNextWrite = false;
        _disk.IsUnreadable = null;
    }

    public long DiskDelayUs()
    {
        long delay = 50 + _world.Random.Next(_world.Plan.DiskDelayUsMax) + Math.Max(0, _hungUntilUs - _world.Events.NowUs);
        return _world.Events.NowUs < _slowUntilUs ? delay + _world.Random.Next(1_500_000) : delay;
    }
}
