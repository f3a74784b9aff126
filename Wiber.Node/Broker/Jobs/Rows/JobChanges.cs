using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// Notes the jobs that change until the next checkpoint. Most jobs are added and finished in between, and never reach the store.
/// </summary>
internal sealed class JobChanges
{
    // The value is true if the store has no row for the job.
    private readonly Dictionary<(string Group, JobId Id), bool> _isNew = [];

    public int Count => _isNew.Count;

    public IReadOnlyCollection<(string Group, JobId Id)> Keys => _isNew.Keys;

    public void NoteAdded(string group, JobId id) => _isNew.TryAdd((group, id), true);

    public void NoteChanged(string group, JobId id) => _isNew.TryAdd((group, id), false);

    public void NoteRemoved(string group, JobId id)
    {
        if (!_isNew.Remove((group, id), out bool isNew) || !isNew)
        {
            _isNew.Add((group, id), false);
        }
    }
}
