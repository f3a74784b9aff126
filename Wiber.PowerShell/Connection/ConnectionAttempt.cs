namespace Wiber.PowerShell.Connection;

/// <summary>Reports to the <see cref="Session"/> if a cmdlet that should connect it fails or is stopped.</summary>
internal sealed class ConnectionAttempt(string cmdlet)
{
    private bool _hasRun;
    private bool _isSettled;

    /// <summary>The cluster to connect to, once it is known.</summary>
    public ClusterTarget? Wanted { get; set; }

    /// <param name="connect">Calls <see cref="Succeed"/>, or returns without it in a dry run.</param>
    public void Run(Action connect)
    {
        _hasRun = true;
        _isSettled = false;
        Wanted = null;
        try
        {
            connect();
        }
        catch when (!_isSettled)
        {
            Session.Fail($"{cmdlet} failed", Wanted);
            throw;
        }
    }

    public void Succeed(ClusterTarget target)
    {
        Session.Current = target;
        _isSettled = true;
    }

    /// <summary>If PowerShell rejects an argument, as in -Uri $null, it disposes of the cmdlet without running it.</summary>
    public void FailIfNotRun()
    {
        if (!_hasRun)
        {
            _hasRun = true;
            Session.Fail($"{cmdlet} failed", wanted: null);
        }
    }
}
