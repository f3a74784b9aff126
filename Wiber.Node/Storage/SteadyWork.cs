namespace Wiber.Node.Storage;

/// <summary>
/// Work that one thread does step by step, such as reading a connection. Its thread may wait for the disk within a step, which
/// wakes no other one; should the disk take long, another thread goes on with the next step, and the first one ends behind its own.
/// </summary>
/// <param name="name">What its threads are called.</param>
/// <param name="step">Does a step; false if there is no other.</param>
/// <param name="end">Called behind the last step, whoever did it.</param>
internal sealed class SteadyWork(string name, Func<bool> step, Action end)
{
    /// <summary>Does the work on this thread, up to its end or until another one has it.</summary>
    public void Run()
    {
        DiskWait own = DiskWait.Begin(Continue);
        try
        {
            while (step() && !own.IsRelieved)
            {
            }
        }
        finally
        {
            DiskWait.End();
            if (!own.IsRelieved)
            {
                end();
            }
        }
    }

    private void Continue()
    {
        try
        {
            new Thread(Run) { IsBackground = true, Name = name }.Start();
        }
        catch (OutOfMemoryException)
        {
            // The system gives the process no more threads: one of the pool does it, as long as the disk is that slow.
            ThreadPool.UnsafeQueueUserWorkItem(static work => work.Run(), this, preferLocal: false);
        }
    }
}

/// <summary>Whether a thread may wait for the disk, and whether it does: then somebody else may be asked to do the rest of its work.</summary>
internal sealed class DiskWait
{
    private const int Working = 0;
    private const int Waiting = 1;
    private const int Relieved = 2;

    [ThreadStatic]
    private static DiskWait? s_ofThisThread;

    private readonly Action _continue;
    private int _state;

    private DiskWait(Action continueElsewhere) => _continue = continueElsewhere;

    /// <summary>That of the calling thread; null if it must not wait.</summary>
    public static DiskWait? OfThisThread => s_ofThisThread;

    /// <summary>
    /// Whether what the thread queues now is written by itself, but later: it is at that already, or others wait for what it does. For
    /// itself.
    /// </summary>
    public bool IsHeld { get; set; }

    /// <summary>The storage for which the thread left a write queued while <see cref="IsHeld"/>.</summary>
    public StorageThread? Deferred { private get; set; }

    /// <summary>Whether another thread has the rest of its work.</summary>
    public bool IsRelieved => Volatile.Read(ref _state) == Relieved;

    /// <summary>From now on the calling thread may wait.</summary>
    /// <param name="continueElsewhere">Has another thread do the rest of its work.</param>
    public static DiskWait Begin(Action continueElsewhere) => s_ofThisThread = new DiskWait(continueElsewhere);

    /// <summary>The calling thread has no more work of this kind.</summary>
    public static void End() => s_ofThisThread = null;

    /// <summary>Ends <see cref="IsHeld"/>, and starts the deferred write on this thread or on the storage thread.</summary>
    public void WriteDeferred(bool mayWait)
    {
        IsHeld = false;
        if (mayWait)
        {
            Deferred?.Write();
        }
        else
        {
            Deferred?.Wake();
        }

        Deferred = null;
    }

    /// <summary>The thread begins to wait.</summary>
    public void Enter() => Interlocked.CompareExchange(ref _state, Waiting, Working);

    /// <summary>The thread does not wait any more.</summary>
    public void Leave() => Interlocked.CompareExchange(ref _state, Working, Waiting);

    /// <summary>It waits too long: another thread shall do the rest of its work. Nothing happens if it waits no more.</summary>
    public void Relieve()
    {
        if (Interlocked.CompareExchange(ref _state, Relieved, Waiting) == Waiting)
        {
            _continue();
        }
    }
}
