using Wiber.Node.Clock;
using Wiber.Node.Host.Composition;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>Only the clock drill synchronizes clocks. In other runs, every fault of a wall clock reaches the timestamps.</summary>
internal sealed class SimulatedReadings(World world, SimulatedClock machine) : NodeClocks(machine, DriftPpmMax)
{
    public const int DriftPpmMax = 50;

    private SimulatedClock Machine => (SimulatedClock)Clock.Source;

    private bool IsSynchronized => world.Load.SynchronizesClocks;

    public override bool IsConfirmed() => !IsSynchronized || base.IsConfirmed();

    public override ClockReading ReadForTimestamps() =>
        world.Mutant == Mutant.TimestampsIgnoreSleep ? new ClockReading(ReadWithoutSteps().Time.Us, 0)
        : IsSynchronized ? base.ReadForTimestamps()
        : new ClockReading(Machine.WallUs, null);

    public override ClockReading ReadForExpiry()
    {
        var settled = new SettledTime(long.MaxValue / 2, Machine.MonotonicUs);
        Clock.PeersSettled = world.Mutant == Mutant.RetentionFollowsSteps ? [settled, settled] : Clock.PeersSettled;
        return IsSynchronized ? base.ReadForExpiry() : new ClockReading(Machine.WallUs, 0);
    }

    public override ElapsedTime ReadElapsed() => world.Mutant == Mutant.TimestampsStopWhileAhead ? default : base.ReadElapsed();

    public override ElapsedTime ReadRunningTime() => new(world.Events.NowUs);

    public override CalendarReading ReadCalendar()
    {
        CalendarReading reading = IsSynchronized ? base.ReadCalendar() : new CalendarReading(new CalendarTime(Machine.TrueUs), IsAgreed: true);
        return world.Mutant switch
        {
            Mutant.DelayedDeliveredEarly => reading with { Time = reading.Time + TimeSpan.FromSeconds(1) },
            Mutant.CalendarIgnoresSteps => ReadWithoutSteps(),
            Mutant.CalendarFollowsOneClock => reading with { Time = new CalendarTime(Machine.WallUs) },
            _ => reading,
        };
    }

    private CalendarReading ReadWithoutSteps() => Clock.ReadCalendar() is { IsAgreed: true }
        ? new CalendarReading(new CalendarTime(Clock.Read().TimeUs - Clock.SteppedUs), IsAgreed: true)
        : Clock.ReadCalendar();
}
