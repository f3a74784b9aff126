using Wiber.Node.Clock;
using Wiber.Node.Storage;

namespace Wiber.Node.Jobs;

/// <summary>
/// Keeps retention from counting the time that cluster time skips when a restart of all nodes resets it to the wall clocks.
/// A node saves how far cluster time lags calendar time. The part of that lag that is gone after its restart was skipped.
/// </summary>
/// <remarks>If the clocks were corrected instead, the earlier messages expire late, by at most their retention time.</remarks>
internal sealed class ClockResets
{
    private const int ResetsMax = 16;

    private readonly NumbersFile _file;
    private readonly List<(Timestamp At, long SkippedUs)> _resets = [];
    private Timestamp _earliest = new(long.MaxValue);
    private long _lagUs;
    private bool _isMeasured;
    private bool _isSaved = true;

    public ClockResets(IDisk disk)
    {
        _file = new NumbersFile(disk, StorageLayout.ClockResets);
        if (_file.Read() is [var lagUs, .. var pairs])
        {
            _lagUs = lagUs;
            _resets = [.. pairs.Chunk(2).Select(pair => (new Timestamp(pair[0]), pair[^1]))];
        }
    }

    /// <summary>Null if there is nothing to discount.</summary>
    public ResetHistory? History => _lagUs == 0 && _resets.Count == 0
        ? null
        : new ResetHistory(_isMeasured ? 0 : _lagUs, [.. _resets.Select(reset => new ClockReset(Math.Min(reset.At.Us, _earliest.Us), reset.SkippedUs))]);

    /// <param name="now">Cluster time.</param>
    /// <param name="stepUs">Calendar time minus cluster time.</param>
    public void Note(Timestamp now, long stepUs)
    {
        long lagUs = Math.Max(0, stepUs);
        if (Math.Abs(lagUs - _lagUs) >= CalendarRule.StepUsMin)
        {
            if (!_isMeasured && lagUs < _lagUs)
            {
                Add(now, _lagUs - lagUs);
            }

            (_lagUs, _isSaved) = (lagUs, false);
        }

        // A reset can also set cluster time back, and an earlier one must not stop retention until that time returns. The file
        // keeps the original times, because this start may be the one with the wrong clock.
        _earliest = now < _earliest ? now : _earliest;
        _isMeasured = true;
        _isSaved = _isSaved || _file.TryWrite([_lagUs, .. _resets.SelectMany(reset => new[] { reset.At.Us, reset.SkippedUs })]);
    }

    private void Add(Timestamp now, long skippedUs)
    {
        _resets.Add((now, skippedUs));
        if (_resets.Count > ResetsMax)
        {
            // Merging into the later reset can only make messages younger.
            _resets[1] = (_resets[1].At, _resets[0].SkippedUs + _resets[1].SkippedUs);
            _resets.RemoveAt(0);
        }
    }
}
