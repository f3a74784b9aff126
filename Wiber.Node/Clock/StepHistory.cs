namespace Wiber.Node.Clock;

/// <summary>The steps of calendar time that this process has seen. One thread writes, and any thread can read.</summary>
internal sealed class StepHistory
{
    private const int StepsMax = 256;

    /// <summary>The leader may act on a step this long before another node notices it.</summary>
    private const long NoticeUs = 1_000_000;

    private volatile (Timestamp From, long StepUs)[] _steps = [];

    public void Note(Timestamp now, long stepUs)
    {
        if (_steps is not [.., var last] || Math.Abs(stepUs - last.StepUs) >= CalendarRule.StepUsMin)
        {
            _steps = [.. _steps.TakeLast(StepsMax - 1), (new Timestamp(now.Us - NoticeUs), stepUs)];
        }
    }

    /// <summary>Converts the timestamp of a past event for display, with the step that applied then.</summary>
    public CalendarTime FindDate(Timestamp past) =>
        new(past.Us + _steps.LastOrDefault(step => step.From <= past, _steps.FirstOrDefault()).StepUs);
}
