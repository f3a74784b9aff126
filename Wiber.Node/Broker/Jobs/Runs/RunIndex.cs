namespace Wiber.Node.Broker.Jobs.Runs;

/// <summary>
/// The lists of the <see cref="RunTable"/>, each with the scope, order and tie of its keys. Those up to <see cref="Releasable"/>
/// have owner 0. The others are owned by their root, so that removing it drops them at once.
/// The numbers are stored: never change one.
/// </summary>
internal enum RunIndex
{
    /// <summary>One entry: the last number, the number of roots, and the checksum.</summary>
    Totals = 1,

    /// <summary>The members: the owner of the queue's rows, position.</summary>
    Members = 2,

    /// <summary>The runs, newest first: hash of the id, negated number, root.</summary>
    ById = 3,

    /// <summary>The unfinished runs of schedules: hash of name and topic, number.</summary>
    Open = 4,

    /// <summary>The runs of <see cref="Model.RunKind.Prefixed"/>: principal, number.</summary>
    Prefixed = 5,

    /// <summary>The roots that may be removable: 0, <see cref="Model.StoredRun.CheckUs"/>, number.</summary>
    ByCheck = 6,

    /// <summary>The <see cref="JobStretch"/>es whose members are not up to date: 0, a number.</summary>
    Stale = 7,

    /// <summary>The runs that <see cref="Model.StoredRun.CanRelease"/>, and that a later entry releases: 0, root, number.</summary>
    Releasable = 8,

    /// <summary>The runs: 0, number.</summary>
    Runs = 10,

    /// <summary>The messages of the children that a parent has started: its run, two halves of a hash.</summary>
    Children = 11,

    /// <summary>The <see cref="SiblingCount"/>s, newest first: run, lane, complement of the entry's index.</summary>
    Siblings = 12,

    /// <summary>The members that wait for a run: run, owner, position.</summary>
    Held = 13,

    /// <summary>Plus a <see cref="Model.RunOutcome"/>, the members with it at any depth: run, owner, position.</summary>
    ByOutcome = 20,
}
