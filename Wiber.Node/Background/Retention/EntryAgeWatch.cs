using System.Globalization;
using System.Text;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Retention;

/// <summary>
/// Keeps an eye on entries whose times are ahead of the clock, and tells retention how old entries are. Every node does, for any
/// may be the next leader, which decides what goes.
/// </summary>
internal sealed class EntryAgeWatch : IBackgroundTask
{
    /// <summary>Where times are ahead by less, as they are for a moment under much load, the clock is exact enough.</summary>
    private const long AheadUsMin = 1_000_000;

    private const long SaveIntervalUs = 30_000_000;

    /// <summary>The older the last entry is that was noted, the less its age changes.</summary>
    private const int SavePrecision = 32;

    private readonly IDisk _disk;
    private readonly MessageBroker _broker;
    private readonly LogStore _log;
    private readonly HybridClock _times;
    private readonly Func<ClockReading> _clusterTime;
    private readonly EntryAges _ages;
    private long _savedUs;

    public EntryAgeWatch(IDisk disk, MessageBroker broker, LogStore log, HybridClock times, ExpiryClock clock, Func<ClockReading> clusterTime)
    {
        _disk = disk;
        _broker = broker;
        _log = log;
        _times = times;
        _clusterTime = clusterTime;
        Clock = clock;
        _savedUs = clock.Read().RunningUs;
        _ages = new EntryAges(EntryAgesFile.Read(disk, _savedUs));
    }

    public ExpiryClock Clock { get; }

    public string Name => "entry_ages";

    /// <inheritdoc cref="EntryAges.Seen"/>
    public IReadOnlyList<SeenTime> Seen => _ages.Seen;

    /// <inheritdoc cref="EntryAges.FindExpired"/>
    public Timestamp FindExpired(long ageMs)
    {
        ExpiryReading now = Clock.Read(ageMs);
        return new Timestamp(_ages.FindExpired(ageMs, now.TimeUs, now.RunningUs, _broker.Rewinds));
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        long nowUs = Clock.Read().RunningUs;
        long aheadUs = _broker.Rewinds.ToExpired(_clusterTime().TimeUs + AheadUsMin);
        if (_times.LatestUs > aheadUs && TimeOf(_broker.AppliedIndex) is { } latestUs && latestUs > aheadUs)
        {
            _ages.Note(latestUs, nowUs);
        }

        if (_ages.Seen is [.., var last] && nowUs - _savedUs >= Math.Max(SaveIntervalUs, (nowUs - last.SeenUs) / SavePrecision))
        {
            Save();
        }

        return [];
    }

    /// <summary>Writes down what is known, for the next start.</summary>
    public void Save()
    {
        if (_ages.Seen.Count == 0)
        {
            return;
        }

        _savedUs = Clock.Read().RunningUs;
        try
        {
            // Archived messages are older than the log, and retention may still need their ages.
            bool hasArchived = _broker.FindDead() < _log.PreviousIndex;
            _ages.Forget(hasArchived ? long.MinValue : TimeOf(_log.PreviousIndex.Next) ?? long.MinValue);
            EntryAgesFile.Save(_disk, _ages.Seen, _savedUs);
        }
        catch (StorageException)
        {
            // The next start then knows less, and lets go later.
        }
    }

    private long? TimeOf(LogIndex index) => _broker.FindEntry(index)?.TimestampUs;
}

/// <summary>
/// The file in which a node keeps over a restart how old the entries are whose times are ahead of the clock, with a CRC-32C of all
/// in front of it:
/// <code>
/// wiber-ages 1
/// 1795275777818213 61000000
/// 1795275777818733 1000000
/// 5f3a09c1
/// </code>
/// Each line is a time, and how long the node had run since it saw it. A node can do without: then ages begin at its start.
/// </summary>
internal static class EntryAgesFile
{
    private const string FirstLine = "wiber-ages 1";

    /// <summary>What is in the file; nothing if there is none that this build can use.</summary>
    /// <param name="disk">The node's folder.</param>
    /// <param name="nowUs">The monotonic clock.</param>
    public static IReadOnlyList<SeenTime> Read(IDisk disk, long nowUs)
    {
        string text;
        try
        {
            text = disk.Exists(StorageLayout.Ages) ? Encoding.UTF8.GetString(SmallFile.Read(disk, StorageLayout.Ages)) : "";
        }
        catch (StorageException)
        {
            return [];
        }

        var seen = new List<SeenTime>();
        foreach (string line in text.Split('\n').Skip(1).SkipLast(2))
        {
            if (line.Split(' ') is not [var timeText, var ageText]
                || !long.TryParse(timeText, NumberStyles.None, CultureInfo.InvariantCulture, out long timeUs)
                || !long.TryParse(ageText, NumberStyles.None, CultureInfo.InvariantCulture, out long ageUs))
            {
                return [];
            }

            seen.Add(new SeenTime(timeUs, nowUs - ageUs));
        }

        return text == Write(seen, nowUs) ? seen : [];
    }

    /// <summary>Writes what is known in the place of what was there.</summary>
    public static void Save(IDisk disk, IReadOnlyList<SeenTime> seen, long nowUs)
    {
        if (seen.Count > 0)
        {
            SmallFile.Create(disk, StorageLayout.Ages, Encoding.UTF8.GetBytes(Write(seen, nowUs)));
        }
        else if (disk.Exists(StorageLayout.Ages))
        {
            disk.Delete(StorageLayout.Ages);
        }
    }

    private static string Write(IEnumerable<SeenTime> seen, long nowUs)
    {
        var text = new StringBuilder(FirstLine).Append('\n');
        foreach (SeenTime each in seen)
        {
            text.Append(CultureInfo.InvariantCulture, $"{each.TimestampUs} {nowUs - each.SeenUs}\n");
        }

        uint checksum = Crc32C.Compute(Encoding.UTF8.GetBytes(text.ToString()));
        return text.Append(CultureInfo.InvariantCulture, $"{checksum:x8}\n").ToString();
    }
}
