namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// The lists in <see cref="JobRows"/>. A row is in exactly one list up to <see cref="Outcomes"/>, by partition and offset. The later
/// lists are indexes. The numbers are stored: never change one.
/// </summary>
internal enum JobList
{
    Waiting = 1,
    Retrying = 2,
    Postponed = 3,
    Delayed = 4,
    Dead = 5,
    Cancelled = 6,

    /// <summary>Jobs that were sent back as a copy, and the few done jobs that need a row.</summary>
    Finished = 7,

    /// <summary>Ended jobs that keep no message. A row can cover many offsets, and is listed under the last.</summary>
    Outcomes = 8,

    /// <summary>The jobs that a worker can lease, by the timestamp from which it can.</summary>
    ByDueTime = 9,

    /// <summary>The delayed jobs, by calendar time.</summary>
    ByDelay = 10,

    /// <summary>The unfinished jobs of each key, by sequence.</summary>
    ByKey = 11,

    /// <summary>The dead jobs, newest first.</summary>
    ByDeath = 12,

    /// <summary>The <see cref="FailingJobs"/>, newest failure first.</summary>
    ByFailure = 13,

    /// <summary>The dead jobs, by the position of their letter.</summary>
    ByLetter = 14,

    /// <summary>The jobs that keep their record, by its position.</summary>
    ByRecord = 15,

    /// <summary>The rows of <see cref="Cancelled"/> and <see cref="Finished"/>, oldest first.</summary>
    ByEnd = 16,
}

/// <summary>The numbers that <see cref="JobRows"/> stores beside the sizes of its lists. They are stored: never change one.</summary>
internal enum JobMark
{
    /// <summary>For each partition, one more than the offset from which a scanned job without a row is done.</summary>
    Horizon = 100,

    /// <summary>For each partition, the number of offsets past the scan offset that have a row.</summary>
    Ahead = 101,

    /// <summary>For each topic of records, the offset before which retention has left only <see cref="JobList.ByRecord"/>.</summary>
    RecordFront = 102,

    /// <summary>
    /// For each partition of letters, the offset before which they may be of jobs that were forgotten before cluster version 8.
    /// </summary>
    OldLetters = 103,

    /// <summary>For each of those partitions, the letters of which it is not known whether their jobs are dead.</summary>
    UnclearLetters = 104,

    /// <summary>See <see cref="StartPace"/>.</summary>
    LastStart = 105,

    /// <summary>For each tick of a <see cref="WaitClock"/>, the timestamp of its entry.</summary>
    TickTime = 106,

    /// <summary>For each tick, the index of its entry.</summary>
    TickIndex = 107,

    /// <summary>For each tick and each partition that had an open transaction then, one more than its stable offset.</summary>
    TickStableOffset = 108,

    /// <summary>The latest hour since 1970 in which a job was done or died. The counts of earlier hours are entries under this number.</summary>
    Hour = 110,

    DoneInHour = 111,
    DeadInHour = 112,
}
