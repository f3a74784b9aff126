namespace Wiber.Tui.Monitor.Keys;

/// <summary>Where a key means something: which page is on top.</summary>
[Flags]
internal enum KeyScope
{
    None = 0,

    /// <summary>The logs of the nodes.</summary>
    Logs = 1,

    /// <summary>A list of topics, of groups, or of a group's partitions.</summary>
    List = 2,

    /// <summary>The messages of a topic.</summary>
    Topic = 4,

    /// <summary>A text that is read: a message, the help.</summary>
    Text = 8,

    /// <summary>The input line of a filter or a search.</summary>
    Line = 16,

    /// <summary>A question that waits for its answer.</summary>
    Question = 32,

    /// <summary>The list of all commands, with a line in which their names are written.</summary>
    Commands = 64,

    /// <summary>The list of events. Its rows cannot be opened.</summary>
    Events = 128,

    /// <summary>The publish form.</summary>
    Form = 256,

    /// <summary>A <see cref="List"/> in which a group is selected.</summary>
    Groups = 512,

    /// <summary>A <see cref="List"/> of jobs.</summary>
    Jobs = 1024,

    /// <summary>A <see cref="List"/> of schedules.</summary>
    Schedules = 2048,

    /// <summary>A <see cref="List"/> of dead letters.</summary>
    DeadLetters = 4096,

    /// <summary>The <see cref="Text"/> that lists the problems.</summary>
    Problems = 8192,

    /// <summary>A <see cref="List"/> of queues.</summary>
    Queues = 16384,

    /// <summary>A <see cref="List"/> that omits the topics or letters of queues until they are requested.</summary>
    Folded = 32768,

    /// <summary>A <see cref="List"/> of the causes of failed jobs.</summary>
    Causes = 1 << 20,

    /// <summary>Wherever characters are text instead of commands.</summary>
    Input = Line | Form | Commands,

    /// <summary>Wherever nothing is written and nothing asked.</summary>
    Anywhere = Logs | List | Events | Topic | Text,
}

/// <summary>A row of the key table.</summary>
/// <param name="Section">The heading it stands under in the help, and the menu it is in.</param>
/// <param name="Scope">Where it holds.</param>
/// <param name="Command">What it does.</param>
/// <param name="Name">Its name in menus and in the list of commands; null for what is not there.</param>
/// <param name="Help">What it does, for people.</param>
/// <param name="Hint">A word for the line of keys; null to leave it out there.</param>
/// <param name="Keys">The keys, the best known first.</param>
internal sealed record MonitorKey(
    string Section, KeyScope Scope, MonitorCommand Command, string? Name, string Help, string? Hint, params KeyStroke[] Keys)
{
    /// <summary>The keys as the help names them; a run of digits as its ends.</summary>
    public string KeyText => Keys.Length > 2 && Keys.All(key => key.Character.Value is >= '0' and <= '9')
        ? $"{Keys[0]}-{Keys[^1]}"
        : string.Join(" ", Keys);

    /// <summary>False for a command that changes the cluster while the monitor is read-only.</summary>
    public bool IsEnabled(bool isReadOnly) => !isReadOnly || !Command.ChangesCluster();
}

/// <summary>All keys of the monitor. Keys, menus, the list of commands, hints, the help and the documentation come from here.</summary>
internal static class KeyTable
{
    private const string Node = "Node";
    private const string Cluster = "Cluster";
    private const string Logs = "Logs";
    private const string Lists = "Lists";
    private const string View = "View";
    private const string Writing = "Prompts and forms";

    private const KeyScope Always = KeyScope.Anywhere | KeyScope.Input | KeyScope.Question;

    /// <summary>The rows in the order of the help. Only the log view shows a selected node, so node keys are bound only there.</summary>
    public static IReadOnlyList<MonitorKey> All { get; } =
    [
        new(Node, KeyScope.Logs, MonitorCommand.FocusNode, null, "select a node", null,
            '1', '2', '3', '4', '5', '6', '7', '8', '9'),
        new(Node, KeyScope.Logs, MonitorCommand.FocusNext, "Next node", "select the next node", "node", KeyCode.Tab),
        new(Node, KeyScope.Logs, MonitorCommand.FocusPrevious, "Previous node", "select the previous node", null, KeyCode.BackTab),
        new(Node, KeyScope.Logs, MonitorCommand.KillNode, "Kill", "kill the node (SIGKILL)", "kill", 'K'),
        new(Node, KeyScope.Logs, MonitorCommand.StopNode, "Stop", "stop the node gracefully", "stop", 'S'),
        new(Node, KeyScope.Logs, MonitorCommand.StartNode, "Start", "start the node", "start", 's'),
        new(Node, KeyScope.Logs, MonitorCommand.RestartNode, "Restart", "restart the node", "restart", 'R'),
        new(Node, KeyScope.Logs, MonitorCommand.SuspendOrResumeNode, "Suspend or resume",
            "suspend (SIGSTOP) or resume the node", "suspend", 'z'),
        new(Node, KeyScope.Logs, MonitorCommand.CutNode, "Isolate", "cut the node's links to its peers", "isolate", 'x'),
        new(Node, KeyScope.Logs, MonitorCommand.SlowNode, "Slow", "delay and limit the node's links", "slow", 'd'),
        new(Node, KeyScope.Logs, MonitorCommand.SkewNode, "Skew clock", "set the node's wall clock ahead", null, 'W'),
        new(Node, KeyScope.Logs, MonitorCommand.HealNode, "Heal", "end an isolation, slowdown or skew", "heal", 'h'),
        new(Node, KeyScope.Logs, MonitorCommand.TransferLeader, "Make leader", "transfer leadership to the node", "lead", 'L'),

        new(Cluster, KeyScope.Anywhere, MonitorCommand.ShowProblems, "Problems", "list problems and their remedies", "problems", '!'),
        new(Cluster, KeyScope.Logs, MonitorCommand.ToggleRaft, "Replicated log", "show Raft's logs, votes and timers", "raft", 'r'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseQueues, "Queues", "list queues and their jobs", "queues", 'Q'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseCauses, "Causes", "count failed jobs by their errors", null, 'E'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.FindJob, "Find job", "find a job by its ID, key or error", null, 'F'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseTopics, "Topics", "list topics and their messages", "topics", 't'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseGroups, "Groups", "list consumer groups and their lag", "groups", 'g'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseDeadLetters, "Dead letters", "list dead letters", "dead", 'l'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.Publish, "Publish", "publish a message", "publish", 'p'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.BrowseSchedules, "Schedules", "list schedules", "schedules", 'a'),
        new(Cluster, KeyScope.Anywhere, MonitorCommand.ShowEvents, "Events", "list elections, actions and failures", "events", 'e'),
        new(Cluster, KeyScope.Logs, MonitorCommand.StartAll, "Start all nodes", "start all nodes (log view only)", null, 'U'),
        new(Cluster, KeyScope.Logs, MonitorCommand.StopAll, "Stop all nodes", "stop all nodes (log view only)", null, 'D'),

        new(Logs, KeyScope.Logs, MonitorCommand.ToggleDetails, "Details", "show whole lines or only the story", "details", 'i'),
        new(Logs, KeyScope.Logs, MonitorCommand.ToggleFollow, "Follow", "pause or follow the selected log", "follow", ' '),
        new(Logs, KeyScope.Logs, MonitorCommand.Filter, "Filter", "show only matching lines", "filter", 'f'),
        new(Logs, KeyScope.Logs, MonitorCommand.Search, "Search", "highlight and count matches", "search", '/'),
        new(Logs, KeyScope.Logs, MonitorCommand.SearchOlder, "Older match", "go to the next older match", null, 'n'),
        new(Logs, KeyScope.Logs, MonitorCommand.SearchNewer, "Newer match", "go to the next newer match", null, 'N'),
        new(Logs, KeyScope.Logs, MonitorCommand.ToggleZoom, "Zoom", "show the selected log or all logs", "zoom", KeyCode.Enter),
        new(Logs, KeyScope.Logs, MonitorCommand.ToggleWrap, "Wrap lines", "wrap or truncate long lines", "wrap", 'w'),
        new(Logs, KeyScope.Logs, MonitorCommand.ToggleTimestamps, "Timestamps", "show short, full or no timestamps", "times", 'T'),
        new(Logs, KeyScope.Logs, MonitorCommand.ScrollLeft, "Scroll left", "scroll truncated lines left", null, KeyCode.Left),
        new(Logs, KeyScope.Logs, MonitorCommand.ScrollRight, "Scroll right", "scroll truncated lines right", null, KeyCode.Right),

        new(Lists, KeyScope.Queues | KeyScope.Schedules | KeyScope.Problems, MonitorCommand.BrowseJobs, null,
            "list jobs, or a schedule's runs", "jobs", 'J'),
        new(Lists, KeyScope.Jobs | KeyScope.Causes, MonitorCommand.CancelJob, null, "cancel the selected job or cause", "cancel",
            'x'),
        new(Lists, KeyScope.Jobs | KeyScope.Causes, MonitorCommand.RetryJob, null, "retry the selected job or cause now", "retry",
            'r'),
        new(Lists, KeyScope.Jobs, MonitorCommand.NextJobState, null, "list the jobs of the next state", "state", KeyCode.Tab),
        new(Lists, KeyScope.Jobs, MonitorCommand.PreviousJobState, null, "list the jobs of the previous state", null, KeyCode.BackTab),
        new(Lists, KeyScope.Jobs, MonitorCommand.NextJobs, null, "show the next page of jobs", null, 'n'),
        new(Lists, KeyScope.Jobs, MonitorCommand.FirstJobs, null, "show the first page of jobs", null, 'N'),
        new(Lists, KeyScope.Queues | KeyScope.Groups | KeyScope.Schedules, MonitorCommand.PauseOrResume, null,
            "pause or resume the selected row", "pause", 'P'),
        new(Lists, KeyScope.Schedules, MonitorCommand.RunSchedule, null, "run the selected schedule now", "run", 'r'),
        new(Lists, KeyScope.DeadLetters, MonitorCommand.SendBack, null, "send the selected dead letter back", "send back", 'r'),
        new(Lists, KeyScope.List | KeyScope.Topic, MonitorCommand.OpenSelected, null,
            "open the selected row", "open", KeyCode.Enter),
        new(Lists, KeyScope.List | KeyScope.Events | KeyScope.Topic, MonitorCommand.Filter, null,
            "filter the list", "filter", '/', 'f'),
        new(Lists, KeyScope.List, MonitorCommand.Sort, null, "change the sort order", "sort", 'o'),
        new(Lists, KeyScope.Queues | KeyScope.Folded, MonitorCommand.ShowInternals, null,
            "show the topics or letters of queues", null, 'i'),
        new(Lists, KeyScope.Topic, MonitorCommand.ToggleFollow, null, "pause or follow a topic's messages", "follow", ' '),

        new(View, KeyScope.Anywhere, MonitorCommand.Commands, "Commands", "find a command by name", "commands", ':'),
        new(View, KeyScope.Anywhere, MonitorCommand.Help, "Help", "show or close the help", "help", '?', KeyCode.F1),
        new(View, KeyScope.Anywhere, MonitorCommand.NextTheme, "Next theme", "switch to the next theme", null, 'v'),
        new(View, KeyScope.Anywhere | KeyScope.Commands, MonitorCommand.ScrollUp, null, "scroll up", null, KeyCode.Up, 'k'),
        new(View, KeyScope.Anywhere | KeyScope.Commands, MonitorCommand.ScrollDown, null, "scroll down", null, KeyCode.Down, 'j'),
        new(View, KeyScope.Anywhere | KeyScope.Commands, MonitorCommand.PageUp, null,
            "page up", null, KeyCode.PageUp, KeyStroke.Control('b')),
        new(View, KeyScope.Anywhere | KeyScope.Commands, MonitorCommand.PageDown, null,
            "page down", null, KeyCode.PageDown, KeyStroke.Control('f')),
        new(View, KeyScope.Anywhere, MonitorCommand.ScrollToStart, null, "go to the start", null, KeyCode.Home),
        new(View, KeyScope.Anywhere, MonitorCommand.ScrollToEnd, null, "go to the end and follow", null, KeyCode.End, 'G'),
        new(View, KeyScope.Anywhere | KeyScope.Question, MonitorCommand.CopyShellLine, "Copy CLI command",
            "copy the last action as a CLI command", "copy", 'c'),
        new(View, KeyScope.Anywhere | KeyScope.Question, MonitorCommand.CopyCmdlet, "Copy cmdlet",
            "copy the last action as PowerShell", null, 'C'),
        new(View, KeyScope.Anywhere, MonitorCommand.ToggleMouse, "Mouse", "release or capture the mouse", null, 'm'),
        new(View, KeyScope.Anywhere, MonitorCommand.Redraw, "Redraw", "redraw the screen", null, KeyStroke.Control('l')),
        new(View, KeyScope.Anywhere, MonitorCommand.Back, null, "clear search, filter or zoom; go back", null, KeyCode.Escape),
        new(View, Always, MonitorCommand.SuspendMonitor, "Go to the shell",
            "go to the shell; fg returns", null, KeyStroke.Control('z')),
        new(View, KeyScope.Anywhere, MonitorCommand.Leave, null, "go back; in the log view, quit", "quit", 'q'),
        new(View, Always, MonitorCommand.Quit, "Quit", "quit; the nodes keep running", null, KeyStroke.Control('c')),

        new(Writing, KeyScope.Question, MonitorCommand.Accept, null, "confirm", "yes", 'y', 'Y'),
        new(Writing, KeyScope.Question, MonitorCommand.Decline, null, "decline", "no", 'n', 'N', KeyCode.Escape, 'q'),
        new(Writing, KeyScope.Input, MonitorCommand.Confirm, null, "publish, filter, search or run", "submit", KeyCode.Enter),
        new(Writing, KeyScope.Input, MonitorCommand.Cancel, null, "cancel", "cancel", KeyCode.Escape),
        new(Writing, KeyScope.Form, MonitorCommand.NextField, null, "go to the next field", "field", KeyCode.Tab),
        new(Writing, KeyScope.Form, MonitorCommand.PreviousField, null, "go to the previous field", null, KeyCode.BackTab),
        new(Writing, KeyScope.Input, MonitorCommand.EraseField, null, "clear the field", null, KeyStroke.Control('u')),
    ];

    /// <summary>The heading of a section in the help, which states where its keys work.</summary>
    public static string Heading(string section) => section is Node or Logs ? $"{section} (log view only)" : section;

    /// <summary>
    /// What a key means where; null if nothing. In an input field, characters are text. At a prompt, an unbound character declines,
    /// so that the y of a word such as "Stay" does not confirm.
    /// </summary>
    public static MonitorKey? Find(KeyScope scope, KeyStroke key)
    {
        bool isCharacter = key is { Code: KeyCode.Character, IsControl: false };
        if (isCharacter && (scope & KeyScope.Input) != 0)
        {
            return null;
        }

        MonitorKey? bound = All.FirstOrDefault(binding => (binding.Scope & scope) != 0 && binding.Keys.Contains(key));
        return bound is null && isCharacter && scope == KeyScope.Question ? Find(scope, KeyCode.Escape) : bound;
    }

    public static bool IsBound(KeyScope scope, MonitorCommand command) =>
        All.Any(binding => binding.Command == command && (binding.Scope & scope) != 0);

    /// <summary>The commands whose name, section or help has all words of a text.</summary>
    public static IReadOnlyList<MonitorKey> Search(string text)
    {
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return [.. All
            .Where(binding => binding.Name is not null && words.All(word =>
                $"{binding.Name} {binding.Section} {binding.Help}".Contains(word, StringComparison.OrdinalIgnoreCase)))
            .OrderBy(binding => text.Length > 0 && !binding.Name!.StartsWith(text, StringComparison.OrdinalIgnoreCase))];
    }

    /// <summary>
    /// The keys worth a hint where: the way to all others and the way out, then those of this place, then those of all places.
    /// </summary>
    public static IEnumerable<MonitorKey> Hints(KeyScope scope, bool isReadOnly, bool showsRaft = false) => All
        .Where(binding => binding.Hint is not null && (binding.Scope & scope) != 0 && binding.IsEnabled(isReadOnly))
        .OrderBy(binding => binding.Command switch
        {
            MonitorCommand.Commands or MonitorCommand.Help => 0,
            MonitorCommand.Leave => 1,
            MonitorCommand.Accept or MonitorCommand.Decline => 2,

            // Views come before faults, except where the faults are studied.
            MonitorCommand.KillNode or MonitorCommand.StartNode or MonitorCommand.CutNode or MonitorCommand.HealNode
                or MonitorCommand.TransferLeader when showsRaft => 2,
            _ when scope == KeyScope.Logs && binding.Section == Cluster => 2,
            _ => scope == KeyScope.Logs || (binding.Scope & KeyScope.Logs) == 0 ? 3 : 4,
        });
}
