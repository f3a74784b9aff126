using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>Something to do outside of the state. What comes of it arrives as an event.</summary>
internal abstract record Effect
{
    /// <summary>Kills, stops, starts, restarts, halts or resumes a node, or hands it leadership.</summary>
    /// <param name="Command">The action.</param>
    /// <param name="Node">The node's id.</param>
    /// <param name="Resumes">Decided by the state that the user saw, so that a resume never becomes an unconfirmed suspend.</param>
    public sealed record SteerNode(MonitorCommand Command, string Node, bool Resumes = false) : Effect;

    public sealed record StartAll : Effect;

    /// <param name="Leader">Is stopped last; null if there is none.</param>
    public sealed record StopAll(string? Leader) : Effect;

    public sealed record Publish(string Topic, OutgoingMessage Message) : Effect;

    public sealed record SteerJob(MonitorCommand Command, QueueJob Job) : Effect;

    /// <summary>Loads a page of jobs. With a text, it searches the following pages for the jobs that contain it.</summary>
    public sealed record LoadJobs(int Request, string? Queue, JobFilter Filter, string? After, string Text = "") : Effect
    {
        /// <summary>The text by which the leader finds the jobs in all queues, or null.</summary>
        public string? Wanted { get; init; }
    }

    public sealed record LoadCauses(int Request, string? Queue, string? Run) : Effect;

    /// <summary>Cancels or retries the jobs that were counted for a cause, which the filter selects.</summary>
    public sealed record SteerCause(MonitorCommand Command, JobCause Cause, JobFilter Filter) : Effect;

    public sealed record LoadJob(int Request, QueueJob Job) : Effect;

    /// <summary>Replaces the job that is followed.</summary>
    public sealed record FollowJob(QueueJob Job) : Effect;

    public sealed record StopFollowingJob : Effect;

    public sealed record LoadTopics(int Request) : Effect;

    public sealed record LoadSchedules(int Request) : Effect;

    public sealed record LoadDeadLetters(int Request, bool IncludesJobs) : Effect;

    public sealed record PauseGroup(string Group, bool Resumes) : Effect;

    public sealed record PauseSchedule(string Name, bool Resumes) : Effect;

    public sealed record RunSchedule(string Name) : Effect;

    public sealed record SendBack(DeadLetter Letter) : Effect;

    /// <summary>Loads the first groups or queues whose name or status contains the filter.</summary>
    /// <param name="Request">The number of the request.</param>
    /// <param name="Filter">The text to find.</param>
    /// <param name="Opened">The group whose oldest unfinished job is read too, or null.</param>
    /// <param name="IsQueues">Whether to load queues instead of consumer groups.</param>
    public sealed record LoadGroups(int Request, string Filter, string? Opened, bool IsQueues) : Effect;

    /// <summary>Reads a page of a topic, and ends the following of another.</summary>
    /// <param name="Request">Comes back with the answer.</param>
    /// <param name="Topic">The topic.</param>
    /// <param name="Filter">Which messages; null for all.</param>
    /// <param name="Before">In front of which place; null for the end.</param>
    public sealed record LoadMessages(int Request, string Topic, MessageFilter? Filter, string? Before) : Effect;

    /// <summary>Follows a topic from a place on, in place of what was followed before.</summary>
    public sealed record FollowMessages(int Request, string Topic, MessageFilter? Filter, string Cursor) : Effect;

    /// <summary>Ends following.</summary>
    public sealed record StopFollowing : Effect;

    /// <summary>Hands a text to the terminal's clipboard.</summary>
    public sealed record Copy(string Text) : Effect;

    /// <summary>Asks all nodes for their status at once.</summary>
    public sealed record PollNow : Effect;

    public sealed record UseMouse(bool IsOn) : Effect;

    /// <summary>Draws all cells, whatever the terminal shows.</summary>
    public sealed record Redraw : Effect;

    /// <summary>Takes the next theme.</summary>
    public sealed record ChangeTheme : Effect;

    /// <summary>Stops this process and leaves the terminal to the shell until it is continued.</summary>
    public sealed record SuspendMonitor : Effect;
}
