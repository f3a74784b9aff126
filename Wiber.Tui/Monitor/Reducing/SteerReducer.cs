using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>
/// What is done to nodes: asked first where something would be lost, and never two things to one node at a time.
/// </summary>
internal static class SteerReducer
{
    /// <summary>A key that arrives sooner than this after the screen changed was typed before the user could read the change.</summary>
    public static readonly TimeSpan ReactionTime = TimeSpan.FromMilliseconds(500);

    public static Step Ask(MonitorState state, MonitorCommand command)
    {
        NodeState node = state.Focused;
        if (IsTooSoon(state, state.FocusLostAt))
        {
            return state.Tell(Tone.Warning, $"key ignored: the selection has just moved to {node.Id}");
        }

        if (FindProblem(state, command, node) is { } problem)
        {
            return state.Tell(Tone.Warning, problem);
        }

        return state.Cluster.AsksFirst && Prompt(state, command, node) is { } prompt ? state.Open(prompt) : Carry(state, command, node);
    }

    public static Step Accept(MonitorState state)
    {
        if (state.Top is not QuestionPage question)
        {
            return state;
        }

        NodeState? node = state.Find(question.Node);
        if (node is null && question.RowEffect is null)
        {
            return state.Close().Tell(Tone.Warning, $"{question.Node} is no longer in the cluster");
        }

        if (question.ShownAt is not { } shownAt || IsTooSoon(state, shownAt))
        {
            return state.Tell(Tone.Warning, "y was typed too early; read the prompt and press y again");
        }

        if (node is null)
        {
            return Step.Of(state.Close().Tell(question.Text), question.RowEffect!);
        }

        // The cluster may have changed while the prompt was open. The user has confirmed only what the prompt stated.
        MonitorState closed = state.Close();
        if (FindProblem(closed, question.Command, node) is { } problem)
        {
            return closed.Tell(Tone.Warning, problem);
        }

        if (Prompt(closed, question.Command, node) is not { } current)
        {
            return closed.Tell(Tone.Warning, $"{node.Id} is already suspended");
        }

        bool isWorse = (node.IsLeader && current.Question != question.Question)
            || (question.Outlook.IsEnough && !current.Outlook.IsEnough);
        return isWorse
            ? closed.Open(current).Tell(Tone.Warning, "the cluster changed while the prompt was open; confirm again")
            : Carry(closed, question.Command, node);
    }

    /// <summary>The absolute value keeps a wall clock that was set back from blocking keys.</summary>
    private static bool IsTooSoon(MonitorState state, DateTimeOffset changedAt) => (state.Now - changedAt).Duration() < ReactionTime;

    private static QuestionPage? Prompt(MonitorState state, MonitorCommand command, NodeState node)
    {
        if (Question(command, node) is not { } question)
        {
            return null;
        }

        Outlook outlook = state.Without(command is MonitorCommand.SlowNode or MonitorCommand.SkewNode ? null : node.Id);
        return command == MonitorCommand.StopAll
            ? new QuestionPage(question, Outlook.AllDown, command, node.Id, CommandTexts.StopAll(state.Cluster))
            : new QuestionPage(question, outlook, command, node.Id, CommandTexts.Steer(state.Cluster, command, node));
    }

    private static string? FindProblem(MonitorState state, MonitorCommand command, NodeState node) => command switch
    {
        MonitorCommand.StartAll or MonitorCommand.StopAll => state.Nodes.Any(each => each.Activity != NodeActivity.None)
            ? "another action is in progress; retry when it has finished"
            : null,
        MonitorCommand.TransferLeader when node.IsLeader => $"{node.Id} is already the leader",
        MonitorCommand.TransferLeader when node.Run == NodeRunState.Down && state.Leader is not null => $"{node.Id} is down; s starts it",
        MonitorCommand.TransferLeader => state.Leader is null ? "leadership cannot be transferred: the cluster has no leader" : null,
        _ when !node.IsConfigured => $"{node.Id} is not in cluster.toml; control it from its own host",
        _ when node.Activity != NodeActivity.None => $"{node.Id} is busy: {node.Activity.ToString().ToLowerInvariant()}",
        MonitorCommand.StartNode when node.Run == NodeRunState.Up => $"{node.Id} is already running",
        MonitorCommand.StartNode when node.Run == NodeRunState.Suspended => $"{node.Id} is suspended; z resumes it",
        MonitorCommand.CutNode or MonitorCommand.SlowNode or MonitorCommand.SkewNode or MonitorCommand.HealNode when !node.Answers =>
            $"{node.Id} is not responding",
        MonitorCommand.HealNode when node is { IsolatedFrom: "", Slowdown: null, ClockSkewMs: 0 } =>
            $"{node.Id} is not isolated, slowed or skewed, so there is nothing to heal",
        MonitorCommand.KillNode or MonitorCommand.StopNode or MonitorCommand.SuspendOrResumeNode
            when node.Run == NodeRunState.Down => $"{node.Id} is down; s starts it",
        MonitorCommand.KillNode or MonitorCommand.SuspendOrResumeNode
            when node is { Run: NodeRunState.Up, Pid: null } => $"{node.Id} runs on another host; kill or suspend it from there",
        _ => null,
    };

    private static string? Question(MonitorCommand command, NodeState node)
    {
        string name = node.IsLeader ? $"{node.Id}, the leader" : node.Id;
        return command switch
        {
            MonitorCommand.KillNode => $"Kill {name}?",
            MonitorCommand.StopNode => $"Stop {name}?",
            MonitorCommand.RestartNode => $"Restart {name}?",
            MonitorCommand.SuspendOrResumeNode when node.Run != NodeRunState.Suspended => $"Suspend {name}?",
            MonitorCommand.CutNode => $"Isolate {name}?",
            MonitorCommand.SlowNode => $"Slow {name}?",
            MonitorCommand.SkewNode => $"Skew the clock of {name}?",
            MonitorCommand.StopAll => "Stop all nodes?",
            _ => null,
        };
    }

    private static Step Carry(MonitorState state, MonitorCommand command, NodeState node)
    {
        CommandText text = command is MonitorCommand.StartAll or MonitorCommand.StopAll
            ? CommandTexts.Of(state, command)!
            : CommandTexts.Steer(state.Cluster, command, node);
        MonitorState begun = state.Tell(text);
        if (command is MonitorCommand.StartAll or MonitorCommand.StopAll)
        {
            return Step.Of(
                begun, command == MonitorCommand.StartAll ? new Effect.StartAll() : new Effect.StopAll(state.Leader?.Id));
        }

        if (command == MonitorCommand.TransferLeader)
        {
            return Step.Of(
                NoteLoss(begun, state.Leader, $"the transfer from {state.Leader?.Id}"), new Effect.SteerNode(command, node.Id));
        }

        (NodeActivity activity, string? cause) = command switch
        {
            MonitorCommand.KillNode => (NodeActivity.Killing, "the kill"),
            MonitorCommand.StopNode => (NodeActivity.Stopping, "the stop"),
            MonitorCommand.StartNode => (NodeActivity.Starting, null),
            MonitorCommand.RestartNode => (NodeActivity.Restarting, "the restart"),
            MonitorCommand.CutNode => (NodeActivity.Isolating, "the isolation"),
            MonitorCommand.SlowNode => (NodeActivity.Slowing, null),
            MonitorCommand.SkewNode => (NodeActivity.Skewing, null),
            MonitorCommand.HealNode => (NodeActivity.Healing, null),
            _ when node.Run == NodeRunState.Suspended => (NodeActivity.Resuming, null),
            _ => (NodeActivity.Suspending, "the suspension"),
        };
        MonitorState next = begun.With(node.Id, each => each with { Activity = activity });
        next = cause is null ? next : NoteLoss(next, node, $"{cause} of {node.Id}");

        // If the leader has survived the fault, the next election has another cause.
        next = activity is NodeActivity.Healing or NodeActivity.Resuming && node.Role == "leader" ? next with { LeaderLoss = null } : next;
        return Step.Of(next, new Effect.SteerNode(command, node.Id, activity == NodeActivity.Resuming));
    }

    /// <summary>Starts to measure a failover if the node is the leader.</summary>
    private static MonitorState NoteLoss(MonitorState state, NodeState? node, string cause) =>
        node is { Term: { } term } && node.Id == state.Leader?.Id ? state with { LeaderLoss = new LeaderLoss(node.Id, term, cause, state.Now) } : state;
}
