using System.Globalization;
using Wiber.Client.Api;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Monitor.State;

/// <summary>
/// Tracks the leader, and measures a failover: from the moment that the monitor caused or noticed the loss of the leader, to the
/// election time in the next leader's status.
/// </summary>
/// <param name="Leader">Who led last; null before the first.</param>
/// <param name="Term">In which term.</param>
/// <param name="LostBy">What took the leader away, such as <c>the kill of n1</c>; null while it leads.</param>
/// <param name="LostAt">When.</param>
internal sealed record LeaderWatch(string? Leader, long Term, string? LostBy, DateTimeOffset LostAt)
{
    public static LeaderWatch Unknown { get; } = new(null, 0, null, DateTimeOffset.MinValue);

    /// <summary>A node that leads is taken away, or is seen to be gone; nothing changes if it is another one.</summary>
    public LeaderWatch Lose(string node, string cause, DateTimeOffset time) =>
        node == Leader && LostBy is null ? this with { LostBy = cause, LostAt = time } : this;

    /// <summary>Applies a leader's status. The note is null unless its term is new.</summary>
    public (LeaderWatch Watch, Note? News) Lead(NodeStatus leader, DateTimeOffset now)
    {
        if (leader.Term <= Term)
        {
            return (this, null);
        }

        // The first leader can have been elected days before the monitor started.
        bool isFirst = Leader is null;
        DateTimeOffset time = isFirst ? now : leader.ElectedAt ?? now;
        string text = string.Create(CultureInfo.InvariantCulture, $"{leader.Node} leads in term {leader.Term}");

        // The election can end before the monitor notices the failure.
        if (LostBy is not null && time >= LostAt)
        {
            string about = leader.ElectedAt is null ? "about " : "";
            text += string.Create(CultureInfo.InvariantCulture, $", {about}{(time - LostAt).TotalMilliseconds:0} ms after {LostBy}");
        }

        if (!isFirst && leader.ElectionMs is { } electionMs)
        {
            text += string.Create(CultureInfo.InvariantCulture, $" (election {electionMs} ms)");
        }

        return (new LeaderWatch(leader.Node, leader.Term, null, time), new Note(time, Tone.Good, text));
    }
}
