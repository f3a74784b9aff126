using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Jobs;

/// <summary>Finds a job by any name that a front end shows.</summary>
internal static class JobSearch
{
    /// <summary>Whether a name can be something other than an ID: a handle, QUEUE/ID, or a shortened name.</summary>
    public static bool IsIndirect(string name) => name.AsSpan().ContainsAny('@', '/', JobNames.Ellipsis);

    public static string[] ListQueues(ClusterCommand cmdlet)
    {
        WiberClient client = cmdlet.Connect().Client;
        return cmdlet.Await(token => JobLookup.ListQueuesAsync(client, token));
    }

    /// <summary>Finds a job that was named without its queue.</summary>
    /// <exception cref="CommandException">No queue has the job.</exception>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request failed.</exception>
    public static QueueJob FindInAnyQueue(ClusterCommand cmdlet, string name)
    {
        WiberClient client = cmdlet.Connect().Client;
        return cmdlet.Await(token => JobLookup.FindInAnyQueueAsync(client, name, token))
            ?? throw new CommandException(JobCommand.NoMatch, $"no queue has a job \"{name}\"", name);
    }

    /// <summary>Finds a job of a queue. Returns null if there is none.</summary>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request failed.</exception>
    public static QueueJob? Find(ClusterCommand cmdlet, string queue, string name)
    {
        var lookup = new JobLookup(cmdlet.Connect().Client, queue);
        return cmdlet.Await(token => lookup.TryReadAsync(name, token));
    }

    /// <summary>Returns the name of a run in the form that a node takes.</summary>
    /// <exception cref="WiberApiException">The name selects no run or several, or a request failed.</exception>
    public static string ResolveRun(ClusterCommand cmdlet, string name)
    {
        WiberClient client = cmdlet.ConnectToLeader().Client;
        return cmdlet.Await(token => RunLookup.ResolveAsync(client, name, token));
    }

    /// <summary>Like <see cref="Find"/>, for a name that is not the ID of a job.</summary>
    public static QueueJob? FindIndirect(ClusterCommand cmdlet, string queue, string name) => IsIndirect(name) ? Find(cmdlet, queue, name) : null;
}
